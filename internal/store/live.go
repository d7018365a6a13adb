package store

import (
	"slices"

	bolt "go.etcd.io/bbolt"
)

// used reports whether the state file holds anything at all.
func (s *state) used() (used bool, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		k, _ := tx.Cursor().First()
		used = k != nil
		return nil
	})
	return used, err
}

// walkLive merges the state file, the log's index and the nonpersistent messages. Nothing may change the state
// file meanwhile.
func (s *logStore) walkLive(src *liveView, fn func(Live) error) error {
	qs, err := s.state.queues()
	if err != nil {
		return err
	}
	if err := s.view.load(); err != nil {
		return err
	}
	qs = append(qs, slices.DeleteFunc(append(s.vol.qids(), s.view.qids()...), func(q QID) bool { return q == StashQID })...)
	qs = append(qs, s.delta.qids()...)
	slices.Sort(qs)
	defer s.state.forget()
	heads, err := s.state.walkHeads()
	if err != nil {
		return err
	}
	defer heads.close()
	for _, q := range slices.Compact(qs) {
		if err := s.walkQueue(q, heads, src, fn); err != nil {
			return err
		}
	}
	return nil
}

// cursor steps through one origin of a queue's messages.
type cursor struct {
	fill func(Seq) ([]Live, error)
	buf  []Live
	next Seq
	end  bool
}

func (c *cursor) peek() (*Live, error) {
	if len(c.buf) == 0 && !c.end {
		var err error
		if c.buf, err = c.fill(c.next); err != nil {
			return nil, err
		}
		if len(c.buf) == 0 {
			c.end = true
		} else {
			c.next = c.buf[len(c.buf)-1].S + 1
			c.end = c.next == 0
		}
	}
	if len(c.buf) == 0 {
		return nil, nil
	}
	return &c.buf[0], nil
}

func (s *logStore) walkQueue(q QID, heads *headWalk, src *liveView, fn func(Live) error) error {
	r, err := heads.read(q)
	if err != nil {
		return err
	}
	if r != nil {
		defer r.stop()
	}
	src.selectQueue(q)
	st := &storedLive{s: s.state, r: r, q: q, src: src, expander: &heads.expander}
	logged := func(Seq) ([]Live, error) { return src.next() }
	nonpersistent := s.vol.cursor(q)
	if s.view != nil {
		nonpersistent = s.view.cursor(q)
	}
	return mergeLive([]*cursor{{fill: st.from}, nonpersistent, {fill: logged}}, fn)
}

// mergeLive calls fn for the messages of all cursors, in order.
func mergeLive(cs []*cursor, fn func(Live) error) error {
	for {
		var first *cursor
		var at Live
		for _, c := range cs {
			l, err := c.peek()
			if err != nil {
				return err
			}
			if l != nil && (first == nil || l.S < at.S) {
				first, at = c, *l
			}
		}
		if first == nil {
			return nil
		}
		first.buf = first.buf[1:]
		if err := fn(at); err != nil {
			return err
		}
	}
}

// storedLive reads the messages of a queue in the state file that still count.
type storedLive struct {
	s   *state
	r   *headReader // nil for a queue with a few messages, which are read through bbolt
	q   QID
	src *liveView
	out []Live

	expander *headExpander
}

func (l *storedLive) from(from Seq) ([]Live, error) {
	l.out = l.out[:0]
	for len(l.out) == 0 {
		var heads []storedHead
		var err error
		if l.r != nil {
			heads, err = l.r.next()
		} else {
			heads, err = l.s.heads(l.q, from)
		}
		if err == nil {
			err = l.expander.expand(l.s, l.q, heads)
		}
		if err != nil || len(heads) == 0 {
			return nil, err
		}
		for i := range heads {
			if err := l.add(&heads[i]); err != nil {
				return nil, err
			}
		}
		if from = heads[len(heads)-1].s + 1; from == 0 {
			break
		}
	}
	return l.out, nil
}

func (l *storedLive) add(h *storedHead) error {
	gone, head, err := l.src.hidden(h.s)
	if err != nil || gone {
		return err
	}
	if head != nil {
		h.head = head
	}
	l.out = append(l.out, Live{Q: l.q, S: h.s, Head: h.head, BodyLen: h.bodyLen, Persistent: true})
	return nil
}

// volatileLive reads the nonpersistent messages of a queue, without their bodies.
type volatileLive struct {
	v     *volatile
	q     QID
	seqs  []Seq // still to be read
	out   []Live
	heads []byte // of the spilled ones in out
}

func (v *volatile) cursor(q QID) *cursor {
	l := &volatileLive{v: v, q: q, seqs: v.seqs(q)}
	return &cursor{fill: l.next}
}

// next returns messages that are valid until it is called again.
func (l *volatileLive) next(Seq) ([]Live, error) {
	l.v.mu.RLock()
	defer l.v.mu.RUnlock()
	l.out, l.heads = l.out[:0], l.heads[:0]
	m := l.v.queues[l.q]
	for ; m != nil && len(l.seqs) > 0 && len(l.out) < chunkKeys && len(l.heads) < chunkBytes; l.seqs = l.seqs[1:] {
		if err := l.add(m, l.seqs[0]); err != nil {
			return nil, err
		}
	}
	return l.out, nil
}

func (l *volatileLive) add(m *vqueue, s Seq) error {
	if r, ok := m.mem.get(s); ok {
		l.out = append(l.out, Live{Q: l.q, S: s, Head: r.head, BodyLen: uint32(len(r.body))})
		return nil
	}
	at, ok := m.file.get(s)
	if !ok {
		return nil
	}
	head, replaced := m.heads[s]
	if !replaced {
		l.heads = append(l.heads, make([]byte, at.head)...)
		head = slices.Clip(l.heads[len(l.heads)-int(at.head):])
		if err := l.v.spill.readInto(head, at); err != nil {
			return err
		}
	}
	l.out = append(l.out, Live{Q: l.q, S: s, Head: head, BodyLen: at.body})
	return nil
}
