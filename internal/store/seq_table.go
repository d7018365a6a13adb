package store

import (
	"maps"
	"math/bits"
	"slices"
)

// seqTable maps the messages of a queue to values. Neighbouring messages share a page, so a deep queue that is used in order
// stays in the CPU's cache, as a map would not. A page holds only the values that exist. The zero value is empty.
type seqTable[V any] struct {
	pages map[Seq]*seqPage[V] // by Seq / pageValues
	most  int                 // the largest size of pages; see shrink
	n     int
	spare *seqPage[V] // an emptied small page, so that a shallow queue rarely allocates
}

const (
	pageValues   = 64
	spareValues  = 16 // the largest capacity of a spare page
	shallowPages = 2  // up to this many pages, small ones are not shrunk
)

type seqPage[V any] struct {
	present uint64 // one bit for each message
	values  []V    // in their order, from first on
	first   int
}

// find returns the index that a message has in values, or would have.
func (p *seqPage[V]) find(s Seq) (i int, bit uint64) {
	bit = 1 << (s % pageValues)
	return p.first + bits.OnesCount64(p.present&(bit-1)), bit
}

func (p *seqPage[V]) len() int { return len(p.values) - p.first }

func (p *seqPage[V]) resize(capacity int) {
	p.values, p.first = append(make([]V, 0, capacity), p.values[p.first:]...), 0
}

// grow ensures that values has capacity for one more.
func (p *seqPage[V]) grow() {
	switch {
	case len(p.values) < cap(p.values):
	case p.first > 0:
		p.values, p.first = slices.Delete(p.values, 0, p.first), 0
	default:
		p.resize(min(max(2*p.len(), 1), pageValues))
	}
}

func (t *seqTable[V]) get(s Seq) (v V, ok bool) {
	if p := t.pages[s/pageValues]; p != nil {
		if i, bit := p.find(s); p.present&bit != 0 {
			return p.values[i], true
		}
	}
	return v, false
}

func (t *seqTable[V]) set(s Seq, v V) {
	p := t.pages[s/pageValues]
	if p == nil {
		p = t.addPage(s / pageValues)
	}
	if i, bit := p.find(s); p.present&bit != 0 {
		p.values[i] = v
		return
	}
	p.grow()
	i, bit := p.find(s)
	p.present, p.values = p.present|bit, slices.Insert(p.values, i, v)
	t.n++
}

func (t *seqTable[V]) addPage(key Seq) *seqPage[V] {
	if t.pages == nil {
		t.pages = map[Seq]*seqPage[V]{}
	}
	p := t.spare
	if p == nil {
		p = &seqPage[V]{}
	}
	if before := t.pages[key-1]; before != nil && before.len() == pageValues { // this one is likely to fill too
		p.resize(pageValues)
	}
	t.pages[key], t.spare = p, nil
	t.most = max(t.most, len(t.pages))
	return p
}

// remove takes out a message that is in the table.
func (t *seqTable[V]) remove(s Seq) {
	p := t.pages[s/pageValues]
	i, bit := p.find(s)
	p.present &^= bit
	t.n--
	if i == p.first {
		clear(p.values[i : i+1])
		p.first++
	} else {
		p.values = slices.Delete(p.values, i, i+1)
	}
	switch {
	case p.present == 0:
		delete(t.pages, s/pageValues)
		t.pages = shrink(t.pages, &t.most)
		if cap(p.values) <= spareValues {
			p.values, p.first, t.spare = p.values[:0], 0, p
		}
	case p.len() < cap(p.values)/4 && (t.most > shallowPages || cap(p.values) > spareValues):
		p.resize(p.len())
	}
}

// all yields the messages in order. The table must not change meanwhile.
func (t *seqTable[V]) all(yield func(Seq, V) bool) {
	for _, key := range slices.Sorted(maps.Keys(t.pages)) {
		p := t.pages[key]
		left := p.present
		for _, v := range p.values[p.first:] {
			if !yield(key*pageValues+Seq(bits.TrailingZeros64(left)), v) {
				return
			}
			left &= left - 1
		}
	}
}
