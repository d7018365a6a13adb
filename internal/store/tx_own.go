package store

import "slices"

// A unit of work can read and cancel its own puts before it is submitted.

// putIndex finds the puts of a Tx. It is built on demand.
type putIndex struct {
	at      map[messageKey]int
	indexed int // entries of Tx.ops
}

func (t *Tx) findPut(q QID, s Seq) *op {
	if t.puts == nil {
		t.puts = &putIndex{at: map[messageKey]int{}}
	}
	x := t.puts
	for ; x.indexed < len(t.ops); x.indexed++ {
		if o := &t.ops[x.indexed]; o.kind == opPut {
			x.at[messageKey{o.q, o.s}] = x.indexed
		}
	}
	if i, ok := x.at[messageKey{q, s}]; ok {
		return &t.ops[i]
	}
	return nil
}

// ReadPut returns a copy of a message that the unit puts, or ErrNotFound.
func (t *Tx) ReadPut(q QID, s Seq) (Rec, error) {
	o := t.findPut(q, s)
	if o == nil {
		return Rec{}, ErrNotFound
	}
	body, err := o.body()
	if o.spilled == nil {
		body = slices.Clone(body)
	}
	return Rec{Head: slices.Clone(o.a), Body: body, Persistent: o.persistent}, err
}

// CancelPut takes a put back. DropCancelled must be called before the unit is submitted, split or prepared. A spilled
// body, which other puts may share, is freed when it is garbage collected.
func (t *Tx) CancelPut(q QID, s Seq) {
	if o := t.findPut(q, s); o != nil {
		*o = op{}
		delete(t.puts.at, messageKey{q, s})
	}
}

// DropCancelled removes the gaps that CancelPut has left.
func (t *Tx) DropCancelled() {
	all := t.ops
	*t = Tx{ops: all[:0]}
	for _, o := range all {
		if o.kind != 0 {
			t.add(o)
		}
	}
	clear(all[len(t.ops):])
}
