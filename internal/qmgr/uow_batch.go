package qmgr

import (
	"cmp"
	"slices"
)

// batch is what a unit did on one queue.
type batch struct {
	q          *Queue
	puts, gets []int

	shown, removed int // how many of them are done: who goes on after a panic does not do one twice
	tries          int
}

// again reports whether what a panic has kept from its end is worth another try.
func (b *batch) again() bool {
	b.tries++
	return b.tries < 10 && b.shown+b.removed < len(b.puts)+len(b.gets)
}

var onlyOne = []int{0}

// batches groups a unit's work by queue, in QID order (LOCKS.md).
func (u *uow) batches() []batch {
	switch { // most units are one put or one get
	case len(u.puts) == 1 && len(u.gets) == 0:
		u.only[0] = batch{q: u.puts[0].q, puts: onlyOne}
		return u.only[:]
	case len(u.gets) == 1 && len(u.puts) == 0:
		u.only[0] = batch{q: u.gets[0].q, gets: onlyOne}
		return u.only[:]
	}
	// Positions below len(u.puts) stand for puts, and the others for gets.
	queueAt := func(i int) *Queue {
		if i < len(u.puts) {
			return u.puts[i].q
		}
		return u.gets[i-len(u.puts)].q
	}
	order := make([]int, len(u.puts)+len(u.gets))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(queueAt(a).qid, queueAt(b).qid), a-b) })
	queues := 0
	for i := range order {
		if i == 0 || queueAt(order[i]) != queueAt(order[i-1]) {
			queues++
		}
	}
	out := make([]batch, 0, queues)
	for len(order) > 0 {
		q, puts, n := queueAt(order[0]), 0, 0
		for ; n < len(order) && queueAt(order[n]) == q; n++ {
			if order[n] < len(u.puts) {
				puts++
			} else {
				order[n] -= len(u.puts)
			}
		}
		out, order = append(out, batch{q: q, puts: order[:puts], gets: order[puts:n]}), order[n:]
	}
	return out
}
