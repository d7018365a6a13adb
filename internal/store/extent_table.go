package store

import (
	"maps"
	"math/bits"
	"slices"
)

// extentTable maps the messages of a queue to their extents. Neighbouring messages share a page, so a deep queue that is used in order
// stays in the CPU's cache, as a map would not. A page holds only the extents that exist. The zero value is empty.
type extentTable struct {
	pages map[Seq]extentPage // by Seq / pageExtents
	most  int                // the largest size of pages; see shrink
	n     int
}

const pageExtents = 64

type extentPage struct {
	present uint64   // one bit for each message
	extents []extent // in their order
}

// find returns the position that a message has in its page, or would have.
func (p extentPage) find(s Seq) (i int, bit uint64) {
	bit = 1 << (s % pageExtents)
	return bits.OnesCount64(p.present & (bit - 1)), bit
}

func (t *extentTable) get(s Seq) (e extent, ok bool) {
	p := t.pages[s/pageExtents]
	if i, bit := p.find(s); p.present&bit != 0 {
		return p.extents[i], true
	}
	return e, false
}

func (t *extentTable) set(s Seq, e extent) {
	p := t.pages[s/pageExtents]
	i, bit := p.find(s)
	if p.present&bit != 0 {
		p.extents[i] = e
		return
	}
	if t.pages == nil {
		t.pages = map[Seq]extentPage{}
	}
	if len(p.extents) == cap(p.extents) {
		p.extents = append(make([]extent, 0, min(max(4*len(p.extents), 1), pageExtents)), p.extents...)
	}
	t.pages[s/pageExtents] = extentPage{p.present | bit, slices.Insert(p.extents, i, e)}
	t.n, t.most = t.n+1, max(t.most, len(t.pages))
}

// remove takes out a message that is in the table.
func (t *extentTable) remove(s Seq) {
	p := t.pages[s/pageExtents]
	i, bit := p.find(s)
	t.n--
	if p.present == bit {
		delete(t.pages, s/pageExtents)
		t.pages = shrink(t.pages, &t.most)
		return
	}
	p.present, p.extents = p.present&^bit, slices.Delete(p.extents, i, i+1)
	if len(p.extents) < cap(p.extents)/4 {
		p.extents = slices.Clone(p.extents)
	}
	t.pages[s/pageExtents] = p
}

// all yields the messages in order. The table must not change meanwhile.
func (t *extentTable) all(yield func(Seq, extent) bool) {
	for _, key := range slices.Sorted(maps.Keys(t.pages)) {
		p := t.pages[key]
		for _, e := range p.extents {
			if !yield(key*pageExtents+Seq(bits.TrailingZeros64(p.present)), e) {
				return
			}
			p.present &= p.present - 1
		}
	}
}
