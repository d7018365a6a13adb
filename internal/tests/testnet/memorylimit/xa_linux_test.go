//go:build !race

package memorylimit

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"

	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/mq"
)

// xaSocket adds XA calls to a connection of package mq, which has none. It keeps their replies from the client.
type xaSocket struct {
	net.Conn
	header  wire.Header // of the client's last segment
	unread  []byte
	replies chan [4]byte // return values
}

func (s *xaSocket) Write(p []byte) (int, error) {
	if h, _, err := wire.ReadSegment(bytes.NewReader(p), 1<<20); err == nil && h.Type == wire.MQOPEN {
		s.header = h
	}
	return s.Conn.Write(p)
}

func (s *xaSocket) Read(p []byte) (int, error) {
	for len(s.unread) == 0 {
		h, body, err := wire.ReadSegment(s.Conn, 1<<20)
		if err != nil {
			return 0, err
		}
		if verb := h.Type - wire.ReplyOffset; verb.IsXA() {
			s.replies <- [4]byte(body[4:8])
		} else {
			s.unread = append(h.Append(nil, len(body)), body...)
		}
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

func (s *xaSocket) call(verb wire.Type, flags int32, body wire.Body) error {
	h := s.header
	h.Type = verb
	codec, _ := h.Codec()
	if _, err := s.Conn.Write(wire.AppendMessage(nil, h, wire.API{Reason: flags, Hobj: 1}, body, codec, 32<<10)); err != nil {
		return err
	}
	if result := <-s.replies; result != [4]byte{} {
		return fmt.Errorf("%v has returned %x", verb, result)
	}
	return nil
}

func (r *rig) openXA() (*xaSocket, *mq.Conn, *mq.Queue, error) {
	s, o := &xaSocket{replies: make(chan [4]byte, 1)}, r.ClientOptions("APP")
	o.Dial = func(_ context.Context, network, addr string) (_ net.Conn, err error) {
		s.Conn, err = net.Dial(network, addr)
		return s, err
	}
	c, err := mq.Connect(r.ctx, o)
	if err != nil {
		return nil, nil, nil, err
	}
	r.hold(c)
	q, err := c.Open(r.ctx, "BACKLOG", mq.Output)
	if err == nil {
		err = s.call(wire.XAOpen, 0, &wire.XAInfo{Info: "QM1"})
	}
	return s, c, q, err
}

func branch(i int) *wire.XABranch {
	return &wire.XABranch{XID: wire.XID{Format: 1, Global: fmt.Append(nil, "global", i), Branch: []byte("b")}}
}

// putsPerBranch fills the memory before the limit on branches is reached.
const putsPerBranch = 2000

// growBranches is a transaction manager that prepares, and never decides. Only a put may be refused.
func growBranches(r *rig, name string) error {
	const success = 0x04000000
	s, c, q, err := r.openXA()
	for err == nil {
		b := branch(r.add(name, 0))
		if err := s.call(wire.XAStart, 0, b); err != nil {
			return err
		}
		for i := 0; i < putsPerBranch && err == nil; i++ {
			err = q.Put(r.ctx, message("twenty bytes of text", mq.Persistent), mq.PutOptions{Syncpoint: true, Async: true})
		}
		last := wire.XAPrepare
		if err = cmp.Or(err, c.Flush(r.ctx)); err != nil {
			last = wire.XARollback
		} else {
			r.add(name, 1)
		}
		if err := cmp.Or(s.call(wire.XAEnd, success, b), s.call(last, 0, b)); err != nil {
			return err
		}
	}
	return err
}

// rollBackBranches commits the first branch, and backs out the others.
func rollBackBranches(r *rig, added int) {
	s, _, _, err := r.openXA()
	check(r.t, err)
	check(r.t, s.call(wire.XACommit, 0, branch(0)))
	for i := 1; i < added; i++ {
		check(r.t, s.call(wire.XARollback, 0, branch(i)))
	}
	r.WaitDepth("BACKLOG", putsPerBranch)
}
