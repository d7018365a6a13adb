package store

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestExtentTableIsAnOrderedMap(t *testing.T) {
	var table extentTable
	want, rnd := map[Seq]extent{}, rand.New(rand.NewPCG(1, 2))
	for i := range 20_000 {
		s := Seq(rnd.IntN(300)) - 100 // also the highest numbers
		old, had := want[s]
		if got, has := table.get(s); has != had || got != old {
			t.Fatalf("step %d: message %d is at %v, %v; want %v, %v", i, s, got, has, old, had)
		}
		if rnd.IntN(100) < []int{98, 50, 1}[i/2000%3] {
			want[s] = extent{off: int64(i)}
			table.set(s, want[s])
		} else if had {
			delete(want, s)
			table.remove(s)
		}
		if i%100 != 0 {
			continue
		}
		var order []Seq
		for s := range table.all {
			order = append(order, s)
		}
		if !slices.IsSorted(order) || table.n != len(want) || !maps.Equal(maps.Collect(table.all), want) {
			t.Fatalf("step %d: the table has %v", i, order)
		}
	}
}
