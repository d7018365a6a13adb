package index

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

func TestSlabShrinksAfterABacklog(t *testing.T) {
	for _, c := range []struct{ backlog, stays, entries uint32 }{
		{1, 1, minChunk}, {900, 0, 0}, {900, 2, minChunk}, {9000, 2, minChunk}, {9000, 5000, chunkSize},
	} {
		var s slab
		for i := range c.backlog {
			s.at(s.alloc()).Seq = store.Seq(i + 1)
		}
		for slot := uint32(1); slot <= c.backlog; slot++ {
			if slot != c.stays {
				s.release(slot)
			}
		}
		s.trim()
		entries := 0
		for _, chunk := range s.chunks {
			entries += len(chunk.entries)
		}
		if entries != int(c.entries) {
			t.Errorf("%+v: %d entries are left", c, entries)
		}
		for slot := uint32(1); slot <= c.backlog; slot++ {
			if s.valid(slot, store.Seq(slot)) != (slot == c.stays) {
				t.Fatalf("%+v: slot %d is wrong", c, slot)
			}
		}
		for range 2 * c.backlog {
			slot := s.alloc()
			if slot == 0 || s.at(slot).Seq != 0 {
				t.Fatalf("%+v: slot %d was not free", c, slot)
			}
			s.at(slot).Seq = 1
		}
	}
}
