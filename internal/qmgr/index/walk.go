package index

import "github.com/qmgrd/qmgrd/internal/store"

// Walk is Each in parts, between which the Index may change. It calls visit for up to n messages after the reader's cursor, and
// moves the cursor to the last of them. It leaves out the numbers from end on. The caller must end with Forget.
func (x *Index) Walk(r *Reader, end store.Seq, n int, visit func(slot uint32, e Entry)) {
	top, from := Priorities-1, r.cur
	if from.at.set {
		top = int(from.at.prio)
	}
	for p := top; p >= 0; p-- {
		slot := x.lists[p].head
		if p == top && from.slot != 0 {
			slot = x.Next(from.slot)
		}
		for ; slot != 0 && x.slab.at(slot).Seq < end; slot = x.Next(slot) {
			visit(slot, x.At(slot))
			if n--; n == 0 {
				x.MoveCursor(r, slot)
				return
			}
		}
	}
}
