package qmgr

import (
	"hash/crc32"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// Members with many getters would all claim the same first messages, and most claims would fail. After such a failure a
// member briefly prefers the messages whose identifier hashes to it. A member with one getter takes the first. Only after a
// get has waited in vain for several blocks that other members claimed ahead does it pass over such blocks.
const (
	designationTicks    = int64(250 * time.Millisecond)
	blocksBeforePassing = 2
	competitionTicks    = int64(time.Second)
	designationWindow   = 256 // messages that a get may pass over
)

// designation is a member's share of a contended queue. Queue.mu guards it.
type designation struct {
	claiming         int // gets that are waiting for a claim
	rank, readers    int
	until, competing int64 // clock.Ticks
}

// claimLost starts or extends the preference. It is called during the claim that failed.
func (s *sharedIndex) claimLost(blocksLost int) {
	q := s.q
	rank, readers := q.m.opt.Sharing.ReaderRank(q.obj.Name)
	q.under(func() {
		if blocksLost >= blocksBeforePassing {
			s.competing = clock.Ticks(q.m.opt.Clock.Now()) + competitionTicks
		}
		if s.claiming > 1 {
			s.rank, s.readers, s.until = rank, readers, clock.Ticks(q.m.opt.Clock.Now())+designationTicks
		}
	})
}

// designated returns the message that a get should claim instead of first, which may be first itself.
func (g *getting) designated(s *index.Search, first uint32) uint32 {
	q, shared := g.q, g.q.shared
	if shared == nil || s.Ticks >= max(shared.until, shared.competing) || !g.takesAny() {
		return first
	}
	anyShare := s.Ticks >= shared.until || g.batching()
	last := first
	for slot, n := first, 0; slot != 0 && n < designationWindow; slot, n = q.msgs.Next(slot), n+1 {
		if q.msgs.At(slot).Reserved() {
			shared.competing = s.Ticks + competitionTicks
		} else if q.msgs.Available(s, slot) {
			if anyShare || crc32.ChecksumIEEE([]byte(shared.ids[slot]))%uint32(shared.readers) == uint32(shared.rank) {
				return slot
			}
			last = slot
		}
	}
	return last // this member's share is empty, and the others take theirs from the front
}
