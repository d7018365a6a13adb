package fap_test

import (
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/faptest"
	"github.com/qmgrd/qmgrd/internal/wire"
)

func TestQuiescedStopDisconnectsAClientThatStays(t *testing.T) {
	clk := clock.NewFake(time.Now())
	m := faptest.New(t, "Q1")
	s := start(t, m, m, clk)
	p := s.client(t)
	s.Stop(onChannel("DEV.APP.SVRCONN"), false)
	p.want(wire.SocketAction)
	for range 5 { // a busy client can finish its work
		clk.Advance(400 * time.Millisecond)
		p.call(wire.MQCMIT, 1, 0, &wire.Empty{})
	}
	if all := s.Status(); len(all) != 1 || !all[0].Stopping {
		t.Fatalf("%+v", all)
	}
	eventually(t, "the instance has ended", func() bool {
		clk.Advance(100 * time.Millisecond)
		return len(s.Status()) == 0
	})
	p.status(wire.CodeUserClosed)
	p.closed()
}

func TestQuiescedStopLetsASlowClientReadItsMessage(t *testing.T) {
	stopBesideSlowReader(t, func(s *server) { s.Stop(onChannel("DEV.APP.SVRCONN"), false) })
}

func TestQuiesceWithReconnectionLetsASlowClientReadItsMessage(t *testing.T) {
	stopBesideSlowReader(t, func(s *server) {
		s.Dismiss()
		go s.Reconnect()
	})
}

func stopBesideSlowReader(t *testing.T, stop func(*server)) {
	clk := clock.NewFake(time.Now())
	m := faptest.New(t, "Q1")
	s := start(t, m, m, clk)
	p := s.dial(t)
	p.negotiate(firstID())
	p.call(wire.MQCONN, 1, 0, &wire.Conn{QMgr: "QM1", ApplName: "test", ApplType: 28, Version: 4, XOptions: mqi.MQCNO_RECONNECT})
	q, text := p.open(1, "Q1"), strings.Repeat("x", 400<<10) // more than the client's buffer takes, less than the server's
	p.put(1, q, text, 0)
	get := newGet(0, 0)
	get.MaxLength = int32(len(text))
	p.send(wire.MQGET, 1, q, get)
	eventually(t, "the message has left the queue", func() bool { return m.Depth("Q1") == 0 })
	stop(s)
	for range 100 {
		clk.Advance(100 * time.Millisecond)
		time.Sleep(time.Millisecond)
	}
	p.send(wire.MQCMIT, 1, 0, &wire.Empty{})
	for {
		if _, _, body := p.recv(); body != nil {
			if reply, ok := body.(*wire.GetReply); ok && string(reply.Data) == text {
				return
			}
		}
	}
}

func TestDismissedClientMayFinishItsUnitOfWork(t *testing.T) {
	for _, commits := range []bool{true, false} {
		clk := clock.NewFake(time.Now())
		m := faptest.New(t, "Q1")
		s := start(t, m, m, clk)
		p := s.client(t)
		p.put(1, p.open(1, "Q1"), "x", mqi.MQPMO_SYNCPOINT)
		s.Dismiss()
		for range 90 {
			clk.Advance(100 * time.Millisecond)
			time.Sleep(time.Millisecond)
		}
		want := 0
		if commits {
			p.call(wire.MQCMIT, 1, 0, &wire.Empty{})
			want = 1
		}
		eventually(t, "the client is disconnected", func() bool {
			clk.Advance(100 * time.Millisecond)
			return s.Sockets() == 0
		})
		p.status(wire.CodeUserClosed)
		if depth := m.Depth("Q1"); depth != want {
			t.Errorf("commits %v: the queue has %d messages", commits, depth)
		}
	}
}

func TestClientThatConnectsAfterADismissalIsDisconnected(t *testing.T) {
	clk := clock.NewFake(time.Now())
	m := faptest.New(t, "Q1")
	s := start(t, m, m, clk)
	s.Dismiss()
	p := s.client(t)
	eventually(t, "the client is disconnected", func() bool {
		clk.Advance(100 * time.Millisecond)
		return s.Sockets() == 0
	})
	p.status(wire.CodeUserClosed)
}
