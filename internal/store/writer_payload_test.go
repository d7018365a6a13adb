package store

import (
	"slices"
	"testing"
)

func TestLargeAndSmallUnitsShareTheirPayloads(t *testing.T) {
	r := &spillRig{T: t, opt: Options{Dir: t.TempDir()}}
	r.open()
	defer func() { r.s.Close(Preempt, nil) }()
	m, copies := r.queue(1, 1), r.queue(2, 1)
	for _, n := range []int{700, 1, 900, 2500, 300, 1, 700} {
		r.ok(r.commit(func(tx *Tx) {
			for range n {
				m.last++
				m.want[m.last] = Rec{Head: m.bytes(200), Body: m.bytes(2000), Persistent: true}
				tx.Put(m.q, m.last, m.want[m.last])
				similar := m.want[m.last] // it refers to earlier parts of the payload
				similar.Head = slices.Clone(similar.Head)
				similar.Head[50]++
				copies.want[m.last] = similar
				tx.Put(copies.q, m.last, similar)
			}
		}))
		if kept := cap(r.s.w.encoder.payload); kept > payloadKept {
			t.Errorf("after %d messages, the encoder keeps %d bytes", n, kept)
		}
	}
	r.ok(r.s.Close(Preempt, nil))
	r.open()
	for s := range m.want {
		m.check(s)
		copies.check(s)
	}
}
