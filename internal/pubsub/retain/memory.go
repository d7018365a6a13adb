package retain

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Nonpersistent retained publications in memory. There may be a million, most of them small, so those with neighboring numbers
// share a page without pointers, and a head is stored as its difference from the page's first. Large bodies stay where they are,
// since the copies on subscribers' queues share them.

// InlineBody is the longest body that is kept in a page.
const InlineBody = 512

const (
	wordSize    = 4             // the unit in which heads are compared
	maxCompared = 64 * wordSize // one word for each bit of a mask
	maxPageRoom = 32 << 10      // that a new page has in advance
)

type memory struct {
	pages   map[uint64]*page                      // by number, without its lowest byte
	newest  uint64                                // the page that was added last
	large   map[pubsub.RetainedRef][]byte         // bodies only
	spilled map[pubsub.RetainedRef]*store.Spilled // bodies on disk
}

// page has the first head and then the entries.
// An entry has the lengths of head and body, a mask of the words that differ, these words, the rest of the head, and the body.
type page struct {
	data    []byte
	like    int      // length of the first head
	dead    int      // bytes of removed entries
	numbers []uint8  // the lowest byte of each
	offsets []uint32 // beside numbers
}

func (r *memory) init() {
	r.pages = map[uint64]*page{}
	r.spilled = map[pubsub.RetainedRef]*store.Spilled{}
	r.large = map[pubsub.RetainedRef][]byte{}
}

func comparedBytes(head, like int) int { return min(head, like, maxCompared) / wordSize * wordSize }

func (r *memory) put(ref pubsub.RetainedRef, head, body []byte, spilled *store.Spilled) {
	if len(body) > InlineBody {
		if spilled != nil {
			r.spilled[ref] = spilled
		} else {
			r.large[ref] = body
		}
		body = nil
	}
	key := Number(ref) >> 8
	p := r.pages[key]
	if p == nil {
		p = r.newPage(key, head)
	}
	p.numbers, p.offsets = append(p.numbers, uint8(Number(ref))), append(p.offsets, uint32(len(p.data)))
	b := binary.AppendUvarint(binary.AppendUvarint(p.data, uint64(len(head))), uint64(len(body)))
	at, compared, mask := len(b), comparedBytes(len(head), p.like), uint64(0)
	b = append(b, make([]byte, 8)...)
	for i := 0; i < compared; i += wordSize {
		if [wordSize]byte(head[i:]) != [wordSize]byte(b[i:]) {
			b, mask = append(b, head[i:i+wordSize]...), mask|1<<(i/wordSize)
		}
	}
	binary.LittleEndian.PutUint64(b[at:], mask)
	p.data = append(append(b, head[compared:]...), body...)
}

// newPage expects a page to become as large as the one before it, whose spare room it frees.
func (r *memory) newPage(key uint64, head []byte) *page {
	p := &page{like: min(len(head), maxCompared)}
	room := p.like
	if before := r.pages[r.newest]; before != nil {
		room = max(room, min(len(before.data)-before.dead, maxPageRoom))
		if cap(before.data) > len(before.data)*9/8 {
			before.compact()
		}
	}
	p.data = append(make([]byte, 0, room), head[:p.like]...)
	r.pages[key], r.newest = p, key
	return p
}

// packedEntry is a parsed entry of a page.
type packedEntry struct {
	mask              uint64
	like              []byte // the compared part of the first head
	words, rest, body []byte
	size              int
}

func (p *page) entry(off uint32) (e packedEntry) {
	b := p.data[off:]
	head, n := binary.Uvarint(b)
	body, m := binary.Uvarint(b[n:])
	e.mask, e.like = binary.LittleEndian.Uint64(b[n+m:]), p.data[:comparedBytes(int(head), p.like)]
	e.size = n + m + 8
	take := func(n int) []byte { e.size += n; return b[e.size-n : e.size : e.size] }
	e.words = take(bits.OnesCount64(e.mask) * wordSize)
	e.rest = take(int(head) - len(e.like))
	e.body = take(int(body))
	return e
}

// head returns the entry's head, which may be in buf.
func (e packedEntry) head(buf []byte) []byte {
	head := append(append(slices.Grow(buf[:0], 1+len(e.like)+len(e.rest)), e.like...), e.rest...)
	for mask, words := e.mask, e.words; mask != 0; mask, words = mask&(mask-1), words[wordSize:] {
		copy(head[bits.TrailingZeros64(mask)*wordSize:], words[:wordSize])
	}
	return head
}

// compact leaves out removed entries and spare room.
func (p *page) compact() {
	data := append(make([]byte, 0, len(p.data)-p.dead), p.data[:p.like]...)
	offsets := make([]uint32, len(p.offsets))
	for i, off := range p.offsets {
		offsets[i] = uint32(len(data))
		data = append(data, p.data[off:][:p.entry(off).size]...)
	}
	p.data, p.dead, p.offsets, p.numbers = data, 0, offsets, slices.Clone(p.numbers)
}

func (r *memory) find(ref pubsub.RetainedRef) (*page, int) {
	if p := r.pages[Number(ref)>>8]; p != nil && !Persistent(ref) {
		if i := bytes.IndexByte(p.numbers, uint8(Number(ref))); i >= 0 {
			return p, i
		}
	}
	return nil, 0
}

func (r *memory) remove(ref pubsub.RetainedRef) {
	p, i := r.find(ref)
	if p == nil {
		return
	}
	delete(r.large, ref)
	r.spilled[ref].Free()
	delete(r.spilled, ref)
	last := len(p.numbers) - 1
	p.dead += p.entry(p.offsets[i]).size
	p.numbers[i], p.offsets[i] = p.numbers[last], p.offsets[last]
	p.numbers, p.offsets = p.numbers[:last], p.offsets[:last]
	if last == 0 {
		delete(r.pages, Number(ref)>>8)
	} else if p.dead > len(p.data)/2 {
		p.compact()
	}
}

// get returns a nil head if there is no such publication. The head may be in buf. The body must not be changed.
func (r *memory) get(buf []byte, ref pubsub.RetainedRef) (head, body []byte, err error) {
	p, i := r.find(ref)
	if p == nil {
		return nil, nil, nil
	}
	e := p.entry(p.offsets[i])
	head, body = e.head(buf), bytes.Clone(e.body) // a queued copy must not keep the page in memory
	if big, is := r.large[ref]; is {
		body = big
	}
	if s := r.spilled[ref]; s != nil {
		body, err = s.Read()
	}
	return head, body, err
}
