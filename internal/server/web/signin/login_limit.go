package signin

import (
	"context"
	"errors"
	"hash/maphash"
	"net/netip"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Limits on failed logins from one address within failureWindow.
const (
	failureWindow      = time.Minute
	maxUserFailures    = 10
	maxAddressFailures = 50
)

// loginLimiter limits password guesses. Addresses are hashed into a fixed table, which bounds its memory.
type loginLimiter struct {
	clock   clock.Clock
	seed    maphash.Seed
	buckets [1024]loginFailures
}

type loginFailures struct {
	mu     invariants.Mutex
	until  time.Time
	total  int
	byUser map[string]int

	running [checkers]int // checks in progress, which count as failures so that parallel guesses cannot exceed a user's limit
	ended   chan struct{} // closed when one of them ends
}

// checker is what checks a user's password. A login waits only for those with the same one, so that an outage delays nobody else.
type checker int

const (
	fileOrDirectory checker = iota
	passwordService
	checkers
)

func newLoginLimiter(c clock.Clock) *loginLimiter {
	return &loginLimiter{clock: c, seed: maphash.MakeSeed()}
}

// attempt returns the result of check, or how long the caller must wait before check is run again.
func (l *loginLimiter) attempt(ctx context.Context, remoteAddr, user string, by checker,
	check func() error) (wait time.Duration, err error) {
	b := &l.buckets[maphash.Comparable(l.seed, sourceOf(remoteAddr))%uint64(len(l.buckets))]
	for {
		wait, busy := b.begin(user, by, l.clock.Now())
		if wait > 0 {
			return wait, nil
		}
		if busy == nil {
			break
		}
		select {
		case <-busy:
		case <-ctx.Done():
			return 0, errors.New("earlier logins from this address are still being checked")
		}
	}
	defer func() { b.end(user, by, l.clock.Now(), isFailure(err)) }()
	return 0, check()
}

// isFailure includes a login that was abandoned: a right password is often cached, so the delay alone tells that a guess is wrong.
func isFailure(err error) bool {
	return err != nil && (!errors.Is(err, auth.ErrUnavailable) || errors.Is(err, auth.ErrNotChecked))
}

// begin starts a check, unless it returns a time or a channel to wait for.
func (b *loginFailures) begin(user string, by checker, now time.Time) (wait time.Duration, busy <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !now.Before(b.until) {
		b.total, b.byUser = 0, nil
	}
	switch left := min(maxAddressFailures-b.total, maxUserFailures-b.byUser[user]); {
	case left <= 0:
		return b.until.Sub(now), nil
	case left > b.running[by]:
		b.running[by]++
		return 0, nil
	case b.ended == nil:
		b.ended = make(chan struct{})
	}
	return 0, b.ended
}

func (b *loginFailures) end(user string, by checker, now time.Time, failed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.running[by]--; b.ended != nil {
		close(b.ended)
		b.ended = nil
	}
	if !failed {
		return
	}
	if b.total == 0 {
		b.until, b.byUser = now.Add(failureWindow), map[string]int{}
	}
	b.total++
	b.byUser[user]++
}

// sourceOf is the IPv4 address or IPv6 /64 network of a peer. Peers on the local socket share the zero value.
func sourceOf(remoteAddr string) netip.Prefix {
	peer, _ := netip.ParseAddrPort(remoteAddr)
	addr := peer.Addr().Unmap()
	source, _ := addr.Prefix(min(64, addr.BitLen()))
	return source
}
