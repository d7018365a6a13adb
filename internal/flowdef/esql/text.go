package esql

import (
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"
	"unsafe"
)

// Long strings. A CHARACTER knows its length, and a run remembers its latest positions and concatenations, so that a
// loop that cuts or builds a string takes linear time.

const (
	longString = 256 // bytes
	maxCached  = 8
)

type stringCache struct {
	places  []textPlace
	buffers []textBuffer
}

// textPlace is a position in a string that has multibyte characters.
type textPlace struct {
	s             string
	index, offset int64
}

// stringOf makes a CHARACTER, BLOB or BIT.
func stringOf(kind Kind, s string) Value {
	if kind == Character {
		return char(s)
	}
	return Value{kind: kind, s: s}
}

func length(v Value) int64 { return int64(len(v.s)) - v.n }

// slice cuts at byte offsets. A much shorter part is copied, so that it does not keep the whole in memory.
func (v Value) slice(from, to int) Value {
	part := v.s[from:to]
	if bits.Len(uint(len(part))) < bits.Len(uint(len(v.s))) {
		return stringOf(v.kind, strings.Clone(part))
	}
	if v.n > 0 {
		v.n -= char(v.s[:from]).n + char(v.s[to:]).n
	}
	v.s = part
	return v
}

// cut is v from singleton from up to but not including to, counted from 0 and limited to the string.
func (m *machine) cut(v Value, from, to int64) Value {
	if from >= to {
		return Value{kind: v.kind}
	}
	return v.slice(m.offsetOf(v, from), m.offsetOf(v, to))
}

// offsetOf is the byte at which a singleton begins.
func (m *machine) offsetOf(v Value, index int64) int {
	if index = max(0, min(index, length(v))); v.n == 0 {
		return int(index)
	}
	p := &textPlace{s: v.s}
	if index > length(v)/2 {
		p.index, p.offset = length(v), int64(len(v.s))
	}
	if abs64(p.index-index) > longString {
		p = m.nearestPlace(*p, index)
	}
	for ; p.index < index; p.index++ {
		_, width := utf8.DecodeRuneInString(p.s[p.offset:])
		p.offset += int64(width)
	}
	for ; p.index > index; p.index-- {
		_, width := utf8.DecodeLastRuneInString(p.s[:p.offset])
		p.offset -= int64(width)
	}
	return int(p.offset)
}

// nearestPlace returns a remembered place that is closer to index than edge is, or else remembers edge.
func (m *machine) nearestPlace(edge textPlace, index int64) *textPlace {
	c := &m.strings
	for i := range slices.Backward(c.places) {
		if p := &c.places[i]; abs64(p.index-index) <= abs64(edge.index-index) && p.s == edge.s {
			return p
		}
	}
	c.places = append(evict(c.places, m.memory.total, func(p textPlace) int { return len(p.s) }), edge)
	return &c.places[len(c.places)-1]
}

// evict drops the oldest entries of a cache, so that it keeps no more bytes alive than the message is charged for.
func evict[T any](cache []T, room int64, size func(T) int) []T {
	for i, entry := range slices.Backward(cache) {
		if room -= int64(size(entry)); room < 0 || len(cache)-i == maxCached {
			return slices.Delete(cache, 0, i+1)
		}
	}
	return cache
}

// textBuffer holds a string with free space at both ends. The used part only grows, so its bytes never change.
type textBuffer struct {
	bytes    []byte
	from, to int
}

func newTextBuffer(s string, before, after int) textBuffer {
	b := textBuffer{make([]byte, before+len(s)+after), before, before + len(s)}
	copy(b.bytes[before:], s)
	return b
}

func (b textBuffer) length() int { return b.to - b.from }

func (b textBuffer) text() string { return unsafe.String(&b.bytes[b.from], b.length()) }

// takeBuffer removes the buffer that holds s from the cache, or makes one. It has at least the given free space.
func (m *machine) takeBuffer(s string, before, after int) (textBuffer, error) {
	c, size := &m.strings, before+len(s)+after
	front, back := min(size/8, longString), min(size/8, longString)
	if i := slices.IndexFunc(c.buffers, func(b textBuffer) bool { return b.text() == s }); i >= 0 {
		b := c.buffers[i]
		c.buffers = slices.Delete(c.buffers, i, i+1)
		switch front, back = b.from, len(b.bytes)-b.to; {
		case front < before:
			front = size / 4
		case back < after:
			back = size / 4
		case int64(size) <= m.lim.String:
			return b, m.memory.Reserve(int64(before + after))
		}
	}
	c.buffers = evict(c.buffers, m.memory.total, textBuffer.length)
	if err := m.reserveValue(int64(size)); err != nil {
		return textBuffer{}, err
	}
	return newTextBuffer(s, front+before, after+back), nil
}

// join concatenates two strings of one kind. If the longer is the result of a recent join, it is extended in place.
func (m *machine) join(l, r Value) (Value, error) {
	head, body, tail := "", l.s, r.s
	if len(r.s) > len(l.s) {
		head, body, tail = l.s, r.s, ""
	}
	if l.n += r.n; len(body) < longString {
		l.s += r.s
		return l, m.reserveValue(l.size())
	}
	b, err := m.takeBuffer(body, len(head), len(tail))
	if err != nil {
		return Value{}, err
	}
	b.from -= copy(b.bytes[b.from-len(head):], head)
	b.to += copy(b.bytes[b.to:], tail)
	m.strings.buffers, l.s = append(m.strings.buffers, b), b.text()
	return l, nil
}
