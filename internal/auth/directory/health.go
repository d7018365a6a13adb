package directory

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
)

const (
	probeInterval    = 5 * time.Second
	minProbeInterval = 250 * time.Millisecond // while refused requests ask for probes
	demotion         = 30 * time.Second       // how long a server's failure or slow lookup counts against it
)

// purpose is why a server is called.
type purpose int

const (
	forLogin  purpose = iota // may be slow on a healthy server, which can delay the check of a password on purpose
	forLookup                // of a user's groups
	forProbe                 // cheaper than a lookup, so it cannot show that lookups are fast again
)

// health is what the requests to one server have shown.
type health struct {
	reached bool  // by the last request
	late    bool  // a request has failed or is overdue, and none has been answered in time since
	dead    error // why the server serves nobody, or nil

	failedAt, slowAt time.Time
}

func (h health) responsive(now time.Time) bool { return !h.late && now.Sub(h.slowAt) >= demotion }

// rank orders servers from the most to the least promising.
func (h health) rank(now time.Time) (rank int) {
	if !h.responsive(now) {
		rank += 2
	}
	if now.Sub(h.failedAt) < demotion {
		rank++
	}
	return rank
}

func (d *Directory) healthOfServers() map[string]health {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.health)
}

func (d *Directory) updateHealth(server string, change func(*health)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	h := d.health[server]
	change(&h)
	d.health[server] = h
}

func (d *Directory) anyServer(is func(health) bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.cfg.servers, func(server string) bool { return is(d.health[server]) })
}

// Responsive implements auth.UserDirectory.
func (d *Directory) Responsive() bool {
	now := d.opt.Clock.Now()
	return !d.isStalled() && d.anyServer(func(h health) bool { return h.responsive(now) })
}

func (d *Directory) isStalled() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stalled
}

// Status implements auth.UserDirectory.
func (d *Directory) Status() string {
	if d.anyServer(func(h health) bool { return h.reached }) {
		return "CONNECTED"
	}
	return "ERROR"
}

// Warnings implements auth.UserDirectory.
func (d *Directory) Warnings() (warnings []string) {
	of := d.healthOfServers()
	for _, server := range d.cfg.servers {
		if err := of[server].dead; err != nil {
			warnings = append(warnings, fmt.Sprintf("LDAP server %s cannot be used: %v", server, err))
		}
	}
	return warnings
}

// down reports that not even a slow answer can be expected.
func (d *Directory) down() bool {
	return !d.anyServer(func(h health) bool { return h.reached || h.failedAt.IsZero() })
}

// outage refuses a request while every server is known to be dead, and has them probed early.
func (d *Directory) outage() error {
	var failures []string
	of := d.healthOfServers()
	for _, server := range d.cfg.servers {
		if of[server].dead == nil {
			return nil
		}
		failures = append(failures, server+": "+of[server].dead.Error())
	}
	for _, wake := range d.probeNow {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
	return fmt.Errorf("%w: %s", auth.ErrUnavailable, strings.Join(failures, "; "))
}

func (d *Directory) serverOrder() []string {
	now, of := d.opt.Clock.Now(), d.healthOfServers()
	return slices.SortedStableFunc(slices.Values(d.cfg.servers), func(a, b string) int { return of[a].rank(now) - of[b].rank(now) })
}

// call is tryServer, and records what it shows of the server. A request counts as late while it is still running.
func (d *Directory) call(ctx context.Context, server string, why purpose, use func(*session) error) error {
	start, ended := d.opt.Clock.Now(), false
	overdue := d.opt.Clock.AfterFunc(auth.LookupWait, func() {
		d.updateHealth(server, func(h *health) { h.late = h.late || !ended && why != forLogin })
	})
	defer overdue.Stop()
	err := d.tryServer(ctx, server, use)
	failure, failed := errors.AsType[serverError](err)
	now := d.opt.Clock.Now()
	d.updateHealth(server, func(h *health) {
		if ended = true; failed && errors.Is(ctx.Err(), context.Canceled) {
			return
		}
		h.reached = !failed
		if !failed {
			h.dead = nil
		} else if why == forProbe || errors.As(failure.error, &connectError{}) { // one user's request cannot lock the others out
			h.dead = failure
		}
		switch timely := now.Sub(start) < auth.LookupWait; {
		case failed:
			h.late, h.failedAt = true, now
		case timely && why == forLookup:
			h.late, h.slowAt, d.stalled = false, time.Time{}, false
		case timely:
			h.late, d.stalled = false, false
		case why == forLookup:
			h.slowAt = now
		}
	})
	return err
}

// Watch probes each server and renews the names in use until Close, so that an application is rarely the first to meet a slow
// or dead server.
func (d *Directory) Watch(ctx context.Context) {
	var servers sync.WaitGroup
	defer servers.Wait()
	for _, server := range d.cfg.servers {
		servers.Go(func() { d.repeat(ctx, d.probeNow[server], func() { d.probe(ctx, server) }) })
	}
	d.repeat(ctx, nil, d.renewUsed)
}

func (d *Directory) repeat(ctx context.Context, early <-chan struct{}, step func()) {
	var last time.Time
	for due := d.opt.Clock.After(probeInterval); ; {
		select {
		case <-due:
			step()
			last, due = d.opt.Clock.Now(), d.opt.Clock.After(probeInterval)
		case <-early:
			if d.opt.Clock.Now().Sub(last) >= minProbeInterval {
				step()
				last = d.opt.Clock.Now()
			}
		case <-d.closed:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (d *Directory) probe(ctx context.Context, server string) {
	ctx, cancel := context.WithTimeout(ctx, auth.LoginTimeout)
	defer cancel()
	wasDown := d.down()
	err := d.call(ctx, server, forProbe, (*session).checkBase)
	if !wasDown && d.down() {
		d.opt.Log.Warn().Msgf("LDAP logins will fail: %v: %s: %v", auth.ErrUnavailable, server, err)
	}
}

// Close implements auth.UserDirectory.
func (d *Directory) Close() { close(d.closed) }
