package web

import (
	"hash/maphash"
	"net/netip"
	"time"

	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/invariants"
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
	mu     invariants.Turn // held during the check, so that parallel guesses cannot exceed the limit
	until  time.Time
	total  int
	byUser map[string]int
}

func newLoginLimiter(c clock.Clock) *loginLimiter {
	return &loginLimiter{clock: c, seed: maphash.MakeSeed()}
}

// attempt returns the result of check, or how long the caller must wait before check is run again.
func (l *loginLimiter) attempt(remoteAddr, user string, check func() bool) (ok bool, wait time.Duration) {
	b := &l.buckets[maphash.Comparable(l.seed, sourceOf(remoteAddr))%uint64(len(l.buckets))]
	b.mu.Lock()
	defer b.mu.Unlock()
	now := l.clock.Now()
	if !now.Before(b.until) {
		b.total, b.byUser = 0, nil
	}
	if b.total >= maxAddressFailures || b.byUser[user] >= maxUserFailures {
		return false, b.until.Sub(now)
	}
	if check() {
		return true, 0
	}
	if b.total == 0 {
		b.until, b.byUser = now.Add(failureWindow), map[string]int{}
	}
	b.total++
	b.byUser[user]++
	return false, 0
}

// sourceOf is the IPv4 address or IPv6 /64 network of a peer. Peers on the local socket share the zero value.
func sourceOf(remoteAddr string) netip.Prefix {
	peer, _ := netip.ParseAddrPort(remoteAddr)
	addr := peer.Addr().Unmap()
	source, _ := addr.Prefix(min(64, addr.BitLen()))
	return source
}
