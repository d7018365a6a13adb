package directory

import (
	"context"
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	cacheLifetime = 5 * time.Minute
	recheckAfter  = 10 * time.Second // for a user with an HTTP session
	maxCached     = 16384
	maxBackground = 8
	maxPending    = 1024

	gracePeriod     = time.Minute // in which an expired entry is used while it is renewed
	failureLifetime = 5 * time.Second
)

// cached is an answer of the directory. An outage is never cached.
type cached struct {
	entry   auth.Entry
	err     error
	expires time.Time
	used    time.Time // when established work last asked for it
}

func isFailure(err error) bool { return err != nil && !errors.Is(err, auth.ErrNoEntry) }

// recall returns auth.ErrUnavailable in c.err for a user that is not cached.
func (d *Directory) recall(user string) (c cached, fresh bool) {
	now := d.opt.Clock.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	c, ok := d.cache[user]
	if !ok {
		c.err = auth.ErrUnavailable
	}
	return c, now.Before(c.expires)
}

func (d *Directory) remember(user string, entry auth.Entry, err error) {
	expires := d.opt.Clock.Now().Add(cacheLifetime)
	if isFailure(err) {
		expires = d.opt.Clock.Now().Add(failureLifetime)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.announceChange(user, entry, err)
	used := d.cache[user].used
	delete(d.cache, user)
	for other := range d.cache {
		if len(d.cache) < maxCached {
			break
		}
		delete(d.cache, other)
	}
	d.cache[user] = cached{entry, err, expires, used}
}

// Find implements auth.UserDirectory.
func (d *Directory) Find(ctx context.Context, user string) (auth.Entry, error) {
	if c, fresh := d.recall(user); fresh && !isFailure(c.err) {
		return c.entry, c.err
	}
	return d.read(ctx, user, d.slots)
}

// read asks the directory, and caches its answer.
func (d *Directory) read(ctx context.Context, user string, slots chan struct{}) (entry auth.Entry, err error) {
	err = d.withSession(ctx, forLookup, slots, func(s *session) error {
		found, err := s.findUser(equals(s.shortField, user))
		if err != nil {
			return err
		}
		name, err := s.shortName(found)
		if err == nil {
			entry, err = s.describe(found, name)
		}
		return err
	})
	if !errors.Is(err, auth.ErrUnavailable) {
		d.remember(user, entry, err)
	}
	return entry, err
}

// pendingLookup is a lookup in the background.
type pendingLookup struct {
	done    chan struct{}
	overdue time.Time // nobody waits beyond it, so that several checks of one name share one wait
}

// Cached implements auth.UserDirectory.
func (d *Directory) Cached(user string) (entry auth.Entry, lookup <-chan struct{}, err error) {
	d.noteUse(user)
	c, pending := d.renew(user, d.background)
	if pending == nil {
		return c.entry, nil, c.err
	}
	return c.entry, pending.done, c.err
}

// FindQuickly implements auth.UserDirectory.
func (d *Directory) FindQuickly(user string) (auth.Entry, error) {
	invariants.Blocking("a directory lookup")
	_, pending := d.renew(user, d.background)
	d.await(user, pending)
	d.noteUse(user)
	c, _ := d.recall(user)
	return c.entry, c.err
}

// Recheck implements auth.UserDirectory.
func (d *Directory) Recheck(user string, wait bool) (lookup <-chan struct{}) {
	c, _ := d.recall(user)
	now := d.opt.Clock.Now()
	if c.err != nil || now.Sub(c.expires.Add(-cacheLifetime)) < recheckAfter || d.down() {
		return nil
	}
	pending, first := d.claimLookup(user, now, false)
	if first {
		d.opt.Go(func(ctx context.Context) { d.lookUp(ctx, user, d.background) })
	}
	if wait {
		invariants.Blocking("a directory lookup")
		d.await(user, pending)
	}
	if pending == nil {
		return nil
	}
	return pending.done
}

// await waits for a lookup, which may be nil, until it is overdue. It does not wait for a directory that is known to be slow.
func (d *Directory) await(user string, pending *pendingLookup) {
	if pending == nil || !d.Responsive() {
		return
	}
	if left := pending.overdue.Sub(d.opt.Clock.Now()); left > 0 {
		select {
		case <-pending.done:
		case <-d.opt.Clock.After(left):
			d.giveUp(user, pending)
		}
	}
}

// giveUp keeps later callers from waiting, whichever server their lookups would try.
func (d *Directory) giveUp(user string, overdue *pendingLookup) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stalled = d.stalled || d.pending[user] == overdue
}

// renew returns what is cached. If that has expired it starts a lookup, which it returns if it is worth waiting for.
func (d *Directory) renew(user string, slots chan struct{}) (cached, *pendingLookup) {
	c, fresh := d.recall(user)
	if fresh {
		return c, nil
	}
	now, down := d.opt.Clock.Now(), d.down()
	pending, first := d.claimLookup(user, now, down)
	if first {
		d.opt.Go(func(ctx context.Context) { d.lookUp(ctx, user, slots) })
	}
	if down || !isFailure(c.err) && now.Sub(c.expires) < gracePeriod {
		return c, nil
	}
	return c, pending
}

// claimLookup returns nil if too many lookups are waiting. The first caller must start the lookup.
func (d *Directory) claimLookup(user string, now time.Time, down bool) (pending *pendingLookup, first bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if pending = d.pending[user]; pending != nil || len(d.pending) >= maxPending || down && len(d.pending) >= maxBackground {
		return pending, false
	}
	d.pending[user] = &pendingLookup{make(chan struct{}), now.Add(auth.LookupWait)}
	return d.pending[user], true
}

func (d *Directory) lookUp(ctx context.Context, user string, slots chan struct{}) {
	defer d.endLookup(user)
	reported := d.down()
	if _, err := d.read(ctx, user, slots); isFailure(err) && !reported {
		d.opt.Log.Warn().Msgf("the groups of user %q cannot be read: %v", user, err)
	}
}

func (d *Directory) endLookup(user string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.pending[user].done)
	delete(d.pending, user)
}
