package mq

import (
	"bytes"
	"errors"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/memory/buffers"
	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// pushed holds the messages that the server sent ahead, by handle, and who waits for them.
type pushed struct {
	fields fields // belongs to the reader of the link

	mu      sync.Mutex
	ahead   map[int32]*ahead
	partial map[int32]*waiting // messages of which more parts come
}

// ahead is one handle that reads ahead.
type ahead struct {
	q     []waiting // messages read while nobody asked for them, from head on
	head  int
	notes []int32 // values of Q_STATE replies
	shut  bool    // the server sends no more: the next message is for who asks for it
}

type waiting struct {
	arrival
	m *Message

	borrowed bool // m.Body is the memory of the get that is waiting for it
}

// windowBytes bounds the messages of a handle that may be under way; the server keeps to it, and counts a descriptor for each.
const (
	windowBytes    = 1 << 20
	sizeDescriptor = 364
	windowMessages = windowBytes/sizeDescriptor + 2
)

func newPushed() *pushed { return &pushed{ahead: map[int32]*ahead{}, partial: map[int32]*waiting{}} }

func (p *pushed) register(hobj int32, a *ahead) {
	p.mu.Lock()
	defer p.mu.Unlock()
	a.notes, a.shut = a.notes[:0], false
	p.ahead[hobj] = a
}

func (p *pushed) forget(hobj int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.ahead, hobj)
	delete(p.partial, hobj)
}

var (
	errWindow = errors.New("the server sent more than was asked for")
	errPart   = errors.New("the server sent a later part of a message before the first")
)

// Message takes a message, or a part of one, for the get that will ask for it.
func (p *pushed) Message(s *client.Segment) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var head Message
	part, err := head.aheadFrom(&p.fields, s)
	if err != nil {
		return err
	}
	w := p.partial[part.hobj]
	if part.segment == 0 {
		w = &waiting{arrival: part, m: new(head)}
	} else if w == nil {
		return errPart
	}
	if w.m.Body = append(w.m.Body, part.data...); len(w.m.Body) > client.MaxMessage+client.Room {
		return errWindow
	}
	w.data = nil
	if s.Header.Flags&wire.FlagLast == 0 {
		p.partial[w.hobj] = w
		return nil
	}
	delete(p.partial, w.hobj)
	a := p.ahead[w.hobj]
	if a == nil {
		return nil // the handle was closed meanwhile
	}
	if len(a.q)-a.head >= windowMessages {
		return errWindow
	}
	a.q = append(a.q, *w)
	return nil
}

// lend has the rest of the message that has begun on a handle arrive in the waiting get's own buffer.
func (p *pushed) lend(a *ahead, hobj int32, buffer []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w := p.partial[hobj]; w != nil && !w.borrowed && a.head == len(a.q) {
		if n := min(int(w.length), buffers.Max); cap(buffer) < n {
			buffer = make([]byte, n)
		}
		w.m.Body, w.borrowed = append(buffer[:0], w.m.Body...), true
	}
}

// reclaim undoes lend for a get that ends before the message is complete.
func (p *pushed) reclaim(hobj int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w := p.partial[hobj]; w != nil && w.borrowed {
		w.m.Body, w.borrowed = bytes.Clone(w.m.Body), false
	}
}

// moveTo gives the message to the caller of a get, in m's own buffer if that is large enough.
func (w *waiting) moveTo(m *Message) {
	if !w.borrowed && cap(m.Body) >= len(w.m.Body) {
		w.m.Body = append(m.Body[:0], w.m.Body...)
	}
	*m = *w.m
}

// pop takes the oldest message of a handle that waits, if there is one. shut says that none comes until it is asked for.
func (p *pushed) pop(a *ahead) (w waiting, ok, shut bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if a.head == len(a.q) {
		return waiting{}, false, a.shut
	}
	w = a.q[a.head]
	a.q[a.head] = waiting{}
	if a.head++; a.head == len(a.q) {
		a.q, a.head = a.q[:0], 0
	}
	return w, true, false
}

// Notify takes the answer to a request that wanted to know whether there is a message, and the end of a window.
func (p *pushed) Notify(n *wire.Notify) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch a := p.ahead[n.Hobj]; {
	case a == nil:
	case n.Code == wire.NoteTxnPaused:
		a.shut = true
	case n.Code == wire.NoteQStateReply && len(a.notes) == 0:
		a.notes = append(a.notes, n.Value)
	}
}

// unshut forgets that the window is shut.
func (p *pushed) unshut(a *ahead) {
	p.mu.Lock()
	defer p.mu.Unlock()
	a.shut = false
}

// noted takes it out again.
func (p *pushed) noted(a *ahead) (int32, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(a.notes) == 0 {
		return 0, false
	}
	v := a.notes[0]
	a.notes = a.notes[:0]
	return v, true
}
