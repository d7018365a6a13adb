package directory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-ldap/ldap/v3"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	// refusalPause exceeds the 30 minutes after which Active Directory forgets a failure by default, so retries do not add up.
	refusalPause = time.Hour
	// maxRefusals is how many servers may refuse LDAPPWD in a row. One alone may be a replica that is out of date.
	maxRefusals = 2
	// maxBinds limits the binds in progress, which all fail if the password has just been changed.
	maxBinds = 3
	// bindPatience is how long an unanswered bind holds up those to other servers.
	bindPatience = 250 * time.Millisecond
)

// bindGuard keeps a wrong LDAPPWD from locking LDAPUSER out. Every bind as LDAPUSER passes through it.
type bindGuard struct {
	clock clock.Clock

	mu       invariants.Mutex
	accepted bool // the last answer accepted the password; until then, binds take turns
	refusals int  // since the password was last accepted
	last     refusal
	refused  map[string]refusal // by server
	running  []*bindAttempt
	changed  chan struct{} // closed and replaced when running changes
}

type refusal struct {
	at  time.Time
	err error
}

type bindAttempt struct {
	server  string
	overdue bool
	err     error
}

func newBindGuard(clk clock.Clock) *bindGuard {
	return &bindGuard{clock: clk, refused: map[string]refusal{}, changed: make(chan struct{})}
}

// resume ends the pauses after a refresh. If the guard had given up, it allows one more attempt.
func (g *bindGuard) resume() {
	g.update(func() {
		clear(g.refused)
		g.refusals = min(g.refusals, maxRefusals-1)
	})
}

// paused says why the password must not be sent to a server now.
func (g *bindGuard) paused(server string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.pausedLocked(server)
}

func (g *bindGuard) pausedLocked(server string) error {
	r := g.refused[server]
	if g.refusals >= maxRefusals {
		r = g.last
	}
	if r.err == nil || g.clock.Now().Sub(r.at) >= refusalPause {
		return nil
	}
	return r.err
}

// run calls bind when it is the caller's turn.
func (g *bindGuard) run(ctx context.Context, server string, bind func() error) (err error) {
	attempt := &bindAttempt{server: server}
	if err := g.awaitTurn(ctx, attempt); err != nil {
		return err
	}
	patience, cancel := context.WithTimeout(context.Background(), bindPatience) // in real time, like the socket's timeouts
	defer cancel()
	defer context.AfterFunc(patience, func() { g.update(func() { attempt.overdue = true }) })()
	defer func() { g.update(func() { g.end(attempt, err, ctx.Err() != nil) }) }()

	err = errors.New("its reply cannot be read") // the result if bind panics
	err = bind()
	if ldap.IsErrorWithCode(err, ldap.LDAPResultInvalidCredentials) {
		return fmt.Errorf("%w; LDAPPWD is tried again after REFRESH SECURITY or in an hour, so that the account is not locked out", err)
	}
	return err
}

func (g *bindGuard) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	close(g.changed)
	g.changed = make(chan struct{})
}

// end records the result of a bind. The failure of a cancelled one says nothing about the server.
func (g *bindGuard) end(attempt *bindAttempt, err error, cancelled bool) {
	g.running = slices.DeleteFunc(g.running, func(a *bindAttempt) bool { return a == attempt })
	switch {
	case err == nil:
		g.accepted, g.refusals = true, 0
	case ldap.IsErrorWithCode(err, ldap.LDAPResultInvalidCredentials):
		g.accepted, g.last = false, refusal{g.clock.Now(), err}
		g.refused[attempt.server] = g.last
		g.refusals++
	case !cancelled:
		attempt.err = err
	}
}

func (g *bindGuard) awaitTurn(ctx context.Context, attempt *bindAttempt) error {
	var ahead []*bindAttempt
	for {
		changed, err := g.tryTurn(attempt, &ahead)
		if changed == nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// tryTurn starts the attempt, fails it, or returns a channel to wait on. ahead keeps the binds to the same server that it waits
// for. It shares their failure, so that a silent server costs one timeout and not one for each turn.
func (g *bindGuard) tryTurn(attempt *bindAttempt, ahead *[]*bindAttempt) (wait <-chan struct{}, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.pausedLocked(attempt.server); err != nil {
		return nil, err
	}
	for _, other := range *ahead {
		if other.err != nil {
			return nil, other.err
		}
	}
	*ahead = nil
	elsewhere := 0
	for _, other := range g.running {
		if other.server == attempt.server {
			*ahead = append(*ahead, other)
		} else if !other.overdue {
			elsewhere++
		}
	}
	if busy := len(*ahead) + elsewhere; busy >= maxBinds || busy > 0 && !g.accepted {
		return g.changed, nil
	}
	g.running = append(g.running, attempt)
	return nil, nil
}
