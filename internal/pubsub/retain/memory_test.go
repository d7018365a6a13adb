package retain

import (
	"bytes"
	"encoding/binary"
	"testing"

	"pgregory.net/rapid"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

func (r *memory) len() (n int) {
	for _, p := range r.pages {
		n += len(p.numbers)
	}
	return n
}

// What is kept in memory comes back as it was, whatever its zeros and its length.
func TestRetainedMemory(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var r memory
		r.init()
		data := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 0, 0, 1, 255}), 0, 700)
		want := map[pubsub.RetainedRef][2][]byte{}
		for range rapid.IntRange(1, 6).Draw(rt, "puts") {
			ref := pubsub.RetainedRef(2 * rapid.IntRange(254, 258).Draw(rt, "ref"))
			r.remove(ref)
			delete(want, ref)
			if rapid.Bool().Draw(rt, "put") {
				w := [2][]byte{data.Draw(rt, "head"), data.Draw(rt, "body")}
				want[ref] = w
				r.put(ref, w[0], w[1], nil)
			}
		}
		if r.len() != len(want) || len(r.large) > len(want) {
			rt.Fatalf("%d and %d kept, want %d", r.len(), len(r.large), len(want))
		}
		for ref, w := range want {
			head, body, err := r.get(nil, ref)
			if err != nil || !bytes.Equal(head, w[0]) || !bytes.Equal(body, w[1]) {
				rt.Fatalf("%d: %v %v %v, want %v", ref, head, body, err, w)
			}
		}
	})
}

func TestPagesWithFewSurvivorsStaySmall(t *testing.T) {
	const n, headSize, bodySize = 20_000, 200, 100
	message := func(i int) (head, body []byte) {
		head = bytes.Repeat([]byte{1}, headSize)
		binary.LittleEndian.PutUint64(head[i%100:], uint64(i))
		return head, bytes.Repeat([]byte{byte(i)}, bodySize)
	}
	for _, every := range []int{3, 50, 256, 1000} {
		for _, lag := range []int{0, 1, 300, n} { // between a publication and its removal
			var r memory
			r.init()
			for i := range n + lag {
				if i < n {
					head, body := message(i)
					r.put(pubsub.RetainedRef(2*i), head, body, nil)
				}
				if old := i - lag; old >= 0 && old%every != 0 {
					r.remove(pubsub.RetainedRef(2 * old))
				}
			}
			size := -maxPageRoom
			for _, p := range r.pages {
				size += cap(p.data) + cap(p.numbers) + 4*cap(p.offsets)
			}
			if limit := 3 * r.len() * (headSize + bodySize); size > limit {
				t.Errorf("one in %d after %d: %d bytes, want at most %d", every, lag, size, limit)
			}
			for i := range n {
				wantHead, wantBody := message(i)
				if i%every != 0 {
					wantHead, wantBody = nil, nil
				}
				if head, body, _ := r.get(nil, pubsub.RetainedRef(2*i)); !bytes.Equal(head, wantHead) || !bytes.Equal(body, wantBody) {
					t.Fatalf("one in %d after %d: publication %d differs", every, lag, i)
				}
			}
		}
	}
}
