package qmgr

import (
	"hash/crc32"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Members with many getters would all claim the same first messages, and most claims would fail. After such a failure a
// member briefly prefers the messages whose identifier hashes to it. A member with one getter always takes the first.
const (
	designationMillis = 250
	designationWindow = 256 // messages that a get may pass over
)

// designation is a member's share of a contended queue. Queue.mu guards it.
type designation struct {
	claiming      int // gets that are waiting for a claim
	rank, readers int
	until         int64 // Unix milliseconds
}

// claimLost starts or extends the preference. It is called during the claim that failed.
func (s *sharedIndex) claimLost() {
	q := s.q
	rank, readers := q.m.opt.Sharing.ReaderRank(q.obj.Name)
	q.under(func() {
		if s.claiming > 1 {
			s.rank, s.readers, s.until = rank, readers, q.m.opt.Clock.Now().UnixMilli()+designationMillis
		}
	})
}

// designated returns the message that a get should claim instead of first, which may be first itself.
func (g *getting) designated(s *search, first uint32) uint32 {
	q, index := g.q, g.q.shared
	if index == nil || s.now >= index.until || g.waitKind() != waitAny || g.spare != spareNone || g.gmo.Options&mqi.MQGMO_MSG_UNDER_CURSOR != 0 {
		return first
	}
	for slot, n := first, 0; slot != 0 && n < designationWindow; slot, n = q.slab.at(slot).next, n+1 {
		if q.available(s, slot) && crc32.ChecksumIEEE([]byte(index.ids[slot]))%uint32(index.readers) == uint32(index.rank) {
			return slot
		}
	}
	return first
}
