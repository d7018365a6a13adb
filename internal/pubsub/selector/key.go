package selector

import (
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// The terms that a selector joins with AND must all be true. Some of them can be tested without evaluating the selector,
// which rules most messages out. The selector still decides about the others.

// HashBits is the length of a hash.
const HashBits = 28

const (
	maxKeyNames    = 16   // further terms are left to the selector
	maxHashedBytes = 1024 // of a value
)

// Names is a set of property names, sorted and separated by spaces.
type Names string

// Key stands for a selector's terms of the form name = literal. The selector rejects every message for which
// Names.Hash differs from Hash. Names is empty if there are no such terms.
type Key struct {
	Names Names
	Hash  uint32
}

// Key returns the selector's key. A nil selector has none.
func (s *Selector) Key() Key {
	if s == nil {
		return Key{}
	}
	return s.key
}

// Stable reports whether the selector's value for a message stays the same while the message is queued.
func (s *Selector) Stable() bool { return s.stable }

var (
	changingFields = lazy.Regexp(`DeliveryCount|BackoutCount`)
	keySeed        = maphash.MakeSeed()
)

// Hash hashes the values of the named properties. Values that compare equal hash alike.
func (names Names) Hash(p Properties) uint32 {
	if names == "" {
		return 0
	}
	var sum uint64
	for name := range strings.SplitSeq(string(names), " ") {
		sum = (sum ^ p.Property(name).hash()) * 0x9E3779B97F4A7C15
	}
	return uint32(sum >> (64 - HashBits))
}

func (v Value) hash() uint64 {
	switch {
	case v.number():
		if math.IsNaN(v.float()) { // maphash would give it another hash each time
			return 0
		}
		return maphash.Comparable(keySeed, v.float())
	case v.text():
		v.str = strings.TrimRight(v.str, " ") // a field equals a string that differs in its padding
	case v.kind != KindBytes:
		return uint64(v.kind) + uint64(v.num)<<8
	}
	return maphash.String(keySeed, v.str[:min(len(v.str), maxHashedBytes)])
}

// interval is a closed range of numbers. The selector rejects every message whose property is not in it.
type interval struct {
	name      string // empty if the selector has no such term
	low, high float64
}

// terms collects the key and the interval of a selector.
type terms struct {
	equal    Map
	interval interval
}

func (s *Selector) analyze(idents []string) {
	t := terms{equal: Map{}}
	t.add(s.root)
	names := Names(strings.Join(slices.Sorted(maps.Keys(t.equal)), " "))
	s.key, s.interval = Key{names, names.Hash(t.equal)}, t.interval
	s.stable = !slices.ContainsFunc(idents, changingFields().MatchString)
}

var mirrored = [...]op{opEQ: opEQ, opNE: opNE, opLT: opGT, opLE: opGE, opGT: opLT, opGE: opLE}

func (t *terms) add(n node) {
	switch n := n.(type) {
	case *logicNode:
		if n.and {
			for _, term := range n.list {
				t.add(term)
			}
		}
	case *identNode:
		t.compare(n, opEQ, &litNode{Bool(true)})
	case *cmpNode:
		t.compare(n.a, n.op, n.b)
		t.compare(n.b, mirrored[n.op], n.a)
	case *betweenNode:
		if !n.not {
			t.compare(n.n, opGE, n.low)
			t.compare(n.n, opLE, n.high)
		}
	case *inNode:
		if !n.not && len(n.list) == 1 {
			t.compare(n.n, opEQ, &litNode{n.list[0]})
		}
	}
}

// compare records a term if it compares a property with a constant.
func (t *terms) compare(left node, o op, right node) {
	property, ok := left.(*identNode)
	if !ok || !constant(right) || changingFields().MatchString(property.name) {
		return
	}
	v, r := right.eval(None), &t.interval
	if o == opEQ && len(t.equal) < maxKeyNames {
		t.equal[property.name] = v
	}
	if o <= opNE || !v.number() {
		return
	}
	if r.name == "" {
		*r = interval{property.name, math.Inf(-1), math.Inf(1)}
	}
	switch {
	case r.name != property.name:
	case o == opGT || o == opGE:
		r.low = max(r.low, v.float())
	default:
		r.high = min(r.high, v.float())
	}
}

func constant(n node) bool {
	switch n := n.(type) {
	case *negNode:
		return constant(n.n)
	case *arithNode:
		return constant(n.a) && constant(n.b)
	}
	_, literal := n.(*litNode)
	return literal
}
