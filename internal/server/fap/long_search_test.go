package fap_test

import (
	"context"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/tests/faptest"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// blockingConn is a connection whose gets search for long, and whose MQCLOSE waits.
type blockingConn struct {
	fap.Conn
	closes chan struct{}
}

func (c blockingConn) Close(ctx context.Context, hobj, options int32) error {
	<-c.closes
	return c.Conn.Close(ctx, hobj, options)
}

func (c blockingConn) NewWait(w fap.Waker) fap.Wait { return &blockingWait{Wait: c.Conn.NewWait(w)} }

// blockingWait starts each get only in the third call of Finish.
type blockingWait struct {
	fap.Wait
	steps int
	start func() ([]byte, int, fap.WaitState, error)
}

func (w *blockingWait) Get(hobj int32, md *mqi.MD, gmo *mqi.GMO, max int) ([]byte, int, fap.WaitState, error) {
	w.steps, w.start = 0, func() ([]byte, int, fap.WaitState, error) { return w.Wait.Get(hobj, md, gmo, max) }
	return nil, 0, fap.Blocks, nil
}

func (w *blockingWait) Finish() ([]byte, int, fap.WaitState, error) {
	switch w.steps++; {
	case w.steps < 3:
		return nil, 0, fap.Blocks, nil
	case w.steps == 3:
		return w.start()
	}
	return w.Wait.Finish()
}

// The conversation's goroutine, and not the reader, is the first to see the request, since it is still at the call before.
func TestRequestWhoseGetTakesSeveralSteps(t *testing.T) {
	m, closes := faptest.New(t, "Q1"), make(chan struct{})
	p := start(t, m, wrapped{m, func(c fap.Conn) fap.Conn { return blockingConn{c, closes} }}, nil).client(t)
	p.startConv(3)
	p.connect(3)
	q, beside, other := p.open(1, "Q1"), p.open(1, "Q1"), p.open(3, "Q1")
	p.send(wire.MQCLOSE, 1, beside, &wire.Close{})
	p.note(1, q, wire.NoteQState, 16, false)
	p.note(1, -1, wire.NoteConnState, 2, false)
	p.request(1, q, wire.ReqSelection|wire.ReqCallback, mqi.MQGMO_NO_SYNCPOINT, 1, 0, false)
	p.open(3, "Q1") // when it is answered the request has been read
	closes <- struct{}{}
	p.want(wire.MQCLOSE.Reply())
	p.quiet()
	p.send(wire.MQPUT, 3, other, newPut("m", 0))
	got := map[wire.Type]int{}
	for range 2 {
		h, _, _ := p.recv()
		got[h.Type]++
	}
	if got[wire.AsyncMsg] != 1 || got[wire.MQPUT.Reply()] != 1 {
		t.Fatalf("received %v", got)
	}
}

// endlessConn is a connection whose gets never finish their search, as when messages arrive faster than a selector rejects them.
type endlessConn struct{ fap.Conn }

func (endlessConn) NewWait(fap.Waker) fap.Wait { return endlessWait{} }

type endlessWait struct{ fap.Wait }

func (w endlessWait) Get(int32, *mqi.MD, *mqi.GMO, int) ([]byte, int, fap.WaitState, error) {
	return w.Finish()
}

func (endlessWait) Finish() ([]byte, int, fap.WaitState, error) { return nil, 0, fap.Blocks, nil }

func (endlessWait) Cancel() {}

func TestCallsAreServedDuringAListenersSearch(t *testing.T) {
	m := faptest.New(t, "Q1")
	p := start(t, m, wrapped{m, func(c fap.Conn) fap.Conn { return endlessConn{c} }}, nil).client(t)
	q := p.open(1, "Q1")
	p.note(1, q, wire.NoteQState, 16, false)
	p.note(1, -1, wire.NoteConnState, 2, false)
	p.request(1, q, wire.ReqSelection|wire.ReqCallback, mqi.MQGMO_NO_SYNCPOINT, 1, 0, false)
	p.open(1, "Q1")
	p.send(wire.MQCLOSE, 1, q, &wire.Close{})
	p.want(wire.MQCLOSE.Reply())
	p.quiet()
}
