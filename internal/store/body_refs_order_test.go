package store

import (
	"math/rand/v2"
	"testing"
)

// A checkpoint that is repeated after an interruption finds its own records, among them copies of bodies that it now pins.
func TestPinnedMessageReplacesWhatItFindsInAnyOrder(t *testing.T) {
	r, rnd := newSpillRig(t, Options{}), rand.New(rand.NewPCG(1, 2))
	r.s.ck.run.Lock()
	defer r.s.ck.run.Unlock()
	pinned := map[messageKey]bool{}
	for round := range 30 {
		r.ok(r.s.state.update(func(tx *stateTx) error {
			for range 12 {
				q, s := QID(1+rnd.IntN(6)/5), Seq(1+4*round+rnd.IntN(6))
				heads, bodies, key := queueBucket(bucketHead, q), queueBucket(bucketBody, q), seqKey(s)
				head, pins := plainHead(heads, key, 1, []byte("head")), rnd.IntN(3) > 0
				pinned[messageKey{q, s}] = pins
				if pins {
					r.ok(tx.putPinned(pinnedBody{q, s, extents{{seg: 99, off: uint64(s), n: 1}}}, head))
				} else {
					r.ok(tx.putSealed(heads, bodies, s, head, sealRecord(bodies, key, []byte("b"))))
				}
				if copied := storedRecord(tx.tx, bodies, key) != nil; copied == pins {
					t.Errorf("message %d of queue %d: pinned is %t, and copied is %t", s, q, pins, copied)
				}
			}
			return nil
		}))
	}
	want := int64(0)
	for _, is := range pinned {
		if is {
			want++
		}
	}
	if got := r.s.state.pins.file(fileID{seg: 99}).bytes; got != want {
		t.Errorf("%d bytes are pinned, want %d", got, want)
	}
}
