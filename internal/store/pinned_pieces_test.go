package store

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPinnedPiecesMatchAMap(t *testing.T) {
	for seed := range uint64(40) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		first := []uint64{0, pieceBlockSize - 11, 1 << 40}[seed%3]
		gap := []uint64{1, 10, 3000, pieceBlockSize / 2, pieceBlockSize}[seed%5]
		var pieces pinnedPieces
		model, lengths, stored := map[uint64]uint32{}, map[uint64]uint32{}, int64(0)
		change := func(off uint64, added bool) {
			length := 1 + rnd.Uint32N(1<<rnd.IntN(20))
			stored += pieces.change(off, length, added)
			switch {
			case added:
				model[off]++
				lengths[off] = max(lengths[off], length)
			case model[off] > 1:
				model[off]--
			default:
				delete(model, off)
				delete(lengths, off)
			}
			var want []byteRange
			for _, off := range slices.Sorted(maps.Keys(model)) {
				want = append(want, byteRange{int64(off), int64(lengths[off])})
			}
			if got := pieces.references(off); got != model[off] {
				t.Fatalf("seed %d: offset %d has %d references, want %d", seed, off, got, model[off])
			}
			if got := pieces.ranges(); !slices.Equal(got, want) || pieces.count != len(want) || stored != totalSize(want) {
				t.Fatalf("seed %d: %d bytes in %d pieces %v, want %v", seed, stored, pieces.count, got, want)
			}
		}
		for step := range uint64(300) {
			change(first+gap*rnd.Uint64N(step/8+1), rnd.IntN(2) == 0)
		}
		for _, off := range slices.Sorted(maps.Keys(model)) {
			for model[off] > 0 {
				change(off, false)
			}
		}
		if len(pieces.blocks) > 0 {
			t.Fatalf("seed %d: %d blocks remain without references", seed, len(pieces.blocks))
		}
	}
}
