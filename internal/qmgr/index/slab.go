package index

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	chunkBits = 10
	chunkSize = 1 << chunkBits

	minChunk      = 4   // entries with which the first chunk starts
	maxTrimChunks = 256 // occupied chunks that trim may read, which bounds its time under the queue's lock
)

// slab stores entries in chunks. A message keeps its slot number until it is removed, and slot 0 is never used.
// The first chunk starts small and is copied as it grows, so alloc and trim invalidate pointers to entries.
type slab struct {
	chunks []chunk
	free   uint32 // the first free slot; Entry.next links the others
	used   int
}

type chunk struct {
	entries []Entry // nil if trim has freed them
	used    int
}

func (s *slab) at(slot uint32) *Entry { return &s.chunks[slot>>chunkBits].entries[slot&(chunkSize-1)] }

func (s *slab) alloc() uint32 {
	if s.free == 0 {
		s.grow()
	}
	slot := s.free
	s.free = s.at(slot).next
	s.chunks[slot>>chunkBits].used++
	s.used++
	return slot
}

// grow adds free slots to a slab that has none.
func (s *slab) grow() {
	i := slices.IndexFunc(s.chunks, func(c chunk) bool { return len(c.entries) < chunkSize })
	if i < 0 {
		i, s.chunks = len(s.chunks), append(s.chunks, chunk{})
	}
	size := chunkSize
	if i == 0 {
		size = min(max(minChunk, 4*len(s.chunks[0].entries)), chunkSize)
	}
	s.chunks[i].resize(size)
	s.linkFree(i)
}

func (c *chunk) resize(size int) {
	entries := make([]Entry, size)
	n := copy(entries, c.entries)
	clear(entries[n:]) // a new page that is read before it is written takes two faults
	c.entries = entries
}

// linkFree puts the unused slots of chunk i at the front of the free list, the lowest first.
func (s *slab) linkFree(i int) {
	entries := s.chunks[i].entries
	for j := len(entries) - 1; j >= 0; j-- {
		if slot := uint32(i<<chunkBits + j); slot != 0 && entries[j].Seq == 0 {
			entries[j].next, s.free = s.free, slot
		}
	}
}

// release frees a slot. An emptied slab keeps a single chunk until the next trim, so that a busy queue does not allocate.
func (s *slab) release(slot uint32) {
	*s.at(slot) = Entry{next: s.free}
	s.free = slot
	s.chunks[slot>>chunkBits].used--
	if s.used--; s.used == 0 && len(s.chunks) > 1 {
		*s = slab{}
	}
}

// trim frees the empty chunks and the unused end of the first one, if that halves the slab. When memory is short, a
// sixteenth suffices, however long it takes. It reports whether it did.
func (s *slab) trim() bool {
	have, need, last := 0, 0, -1
	for i, c := range s.chunks {
		have += len(c.entries)
		if c.used > 0 {
			need, last = need+s.needed(i), i
		}
	}
	urgent := membudget.Short() && have-need >= max(have/16, chunkSize)
	if !urgent && (have <= minChunk || need > have/2 || need > maxTrimChunks*chunkSize) {
		return false
	}
	s.chunks, s.free = append([]chunk(nil), s.chunks[:last+1]...), 0
	for i := last; i >= 0; i-- {
		if c := &s.chunks[i]; c.used == 0 {
			c.entries = nil
		} else if size := s.needed(i); size < len(c.entries) {
			c.resize(size)
		}
		s.linkFree(i)
	}
	return true
}

// needed returns how many entries the occupied chunk i must keep.
func (s *slab) needed(i int) int {
	entries := s.chunks[i].entries
	n := len(entries)
	for i == 0 && n > minChunk && entries[n-1].Seq == 0 {
		n--
	}
	return n
}

// slots returns an upper bound of the slot numbers.
func (s *slab) slots() int {
	if len(s.chunks) == 1 {
		return len(s.chunks[0].entries)
	}
	return len(s.chunks) << chunkBits
}

// exists reports whether at may be called for the slot.
func (s *slab) exists(slot uint32) bool {
	i := int(slot >> chunkBits)
	return i < len(s.chunks) && int(slot&(chunkSize-1)) < len(s.chunks[i].entries)
}

// valid reports whether the slot holds the message with this number.
func (s *slab) valid(slot uint32, seq store.Seq) bool {
	return seq != 0 && s.exists(slot) && s.at(slot).Seq == seq
}
