package store

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSeqTableIsAnOrderedMap(t *testing.T) {
	var table seqTable[extent]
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

func TestSeqTableOfAQueueThatKeepsUpAllocatesNothing(t *testing.T) {
	var table seqTable[vrec]
	allocations := testing.AllocsPerRun(10, func() {
		for s := range Seq(1000) {
			table.set(s, vrec{})
			table.remove(s)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations for 1,000 messages", allocations)
	}
}

func TestSeqTableKeepsNothingOfRemovedMessages(t *testing.T) {
	var table seqTable[int]
	const n = 100 * pageValues
	for s := range Seq(n) {
		table.set(s, 1)
	}
	for s := range Seq(n) {
		if s%50 != 0 {
			table.remove(s)
		}
	}
	held, capacity := 0, 0
	for _, p := range table.pages {
		for _, v := range p.values[:cap(p.values)] {
			held, capacity = held+v, capacity+1
		}
	}
	if held != table.n || capacity > 4*table.n {
		t.Errorf("%d messages are left; the table holds %d values, with room for %d", table.n, held, capacity)
	}
}
