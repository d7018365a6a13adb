package store

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// The references of several queues are interleaved in their files. Some are shared, and some have a piece in the next file too.
func TestPinsMatchTheStoredReferences(t *testing.T) {
	const queues, perFile = 5, 2000
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	rnd := rand.New(rand.NewPCG(1, 0))
	var bodies []pinnedBody
	for i := range uint64(2 * pinBatchLen) {
		body := extents{{seg: 1 + uint32(i/perFile), off: i % perFile * 2000, n: 1 + rnd.Uint32N(900), crc: rnd.Uint32()}}
		if rnd.IntN(10) == 0 {
			body = append(body, ref{seg: body[0].seg + 1, off: body[0].off + 1000, n: 500})
		}
		for _, q := range rnd.Perm(queues)[:1+rnd.IntN(2)] {
			bodies = append(bodies, pinnedBody{QID(q), Seq(i), body})
		}
	}
	last := bodies[len(bodies)-1].body[:1] // the queue changes here, but the file does not
	bodies = append(bodies, pinnedBody{queues, 0, last}, pinnedBody{queues + 1, 0, last})
	slices.SortStableFunc(bodies, func(a, b pinnedBody) int { return int(a.q) - int(b.q) })

	o := Options{FS: vfs.OS(), Dir: t.TempDir()}
	created, err := Start(o)
	must(err)
	must(created.Close(Immediate, nil))
	s, err := openState(o)
	must(err)
	defer s.close()
	compare := func(when string) {
		t.Helper()
		messages, used := map[fileID][]pinnedBody{}, map[fileID][]byteRange{}
		for _, b := range bodies {
			for _, piece := range b.body {
				id := piece.file()
				messages[id] = append(messages[id], b)
				used[id] = append(used[id], byteRange{int64(piece.off), int64(piece.n)})
			}
		}
		var stored int64
		for id := range messages {
			want := mergeRanges(used[id])
			stored += totalSize(want)
			if got := s.pins.pieces(id); !slices.Equal(got, want) {
				t.Fatalf("%s: the %d ranges of file %v differ from the %d stored", when, len(got), id, len(want))
			}
			if got, err := s.bodiesIn(id); err != nil || !reflect.DeepEqual(got, messages[id]) {
				t.Fatalf("%s: the %d messages of file %v differ from the %d stored: %v", when, len(got), id, len(messages[id]), err)
			}
		}
		if s.pins.bytes() != stored {
			t.Fatalf("%s: %d bytes are pinned, want %d", when, s.pins.bytes(), stored)
		}
	}

	must(s.update(func(tx *stateTx) error {
		for _, b := range bodies {
			must(tx.putPinned(b, plainHead(queueBucket(bucketHead, b.q), seqKey(b.s), uint32(b.body.size()), nil)))
		}
		return nil
	}))
	compare("after the puts")
	s.pins = pins{}
	must(s.loadPins())
	compare("after loading")

	removed := func(b pinnedBody) bool { return b.s%3 == Seq(b.q) }
	must(s.update(func(tx *stateTx) error {
		for _, b := range bodies {
			if removed(b) {
				must(tx.remove(b.q, b.s))
			}
		}
		return tx.dropQueue(1)
	}))
	bodies = slices.DeleteFunc(bodies, func(b pinnedBody) bool { return removed(b) || b.q == 1 })
	compare("after the removals")
}
