package fap

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/pacing"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// A flow follows the queue whose getter was handed a message, or the one that gets all messages.
func TestFlow(t *testing.T) {
	var f flow
	f.put(1, 1, &conv{})
	for range maxStrays - 1 {
		if f.put(2, 1, nil) {
			t.Fatal("waits for the getter of another queue")
		}
	}
	if !f.put(1, 100, nil) {
		t.Error("does not wait for the getter that it has overtaken")
	}
	other := &conv{}
	if f.put(2, 1, other); f.hobj != 2 || f.taker != other || f.put(2, 1, nil) {
		t.Errorf("after a handoff on another queue: %+v", f)
	}
	if f.put(3, maxStrays, nil); f.hobj != 3 || f.taker != nil {
		t.Errorf("after many puts on another queue: %+v", f)
	}
}

// passes is a queue of which the test says what passes it.
type passes struct {
	put, got uint64
	depth    int
}

func (p *passes) Passed(int32) (put, got uint64, depth int) { return p.put, p.got, p.depth }

// The reader waits for getters that drain a backlog, whether or not it knows one of them.
func TestReaderWaitsForABacklog(t *testing.T) {
	for name, taker := range map[string]*conv{"no taker": nil, "a taker that has ended": {ended: true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := &passes{depth: 100_000}
				k, c := producer(t, clock.Real(), q)
				c.taker = taker
				c.overtaken(1, 1)
				c.taker = nil
				for range 1000 {
					time.Sleep(time.Millisecond)
					q.put, q.got = q.put+100, q.got+100
					before := time.Now()
					if c.overtaken(1, 100); k.turn.ahead != nil {
						k.catchUp()
					}
					if time.Since(before) == pacing.MaxWait {
						return
					}
				}
				t.Error("the reader never waited")
			})
		})
	}
}

func producer(t *testing.T, clk clock.Clock, q *passes) (*socket, *conv) {
	k := &socket{s: &Server{opt: Options{Clock: clk}}, ctx: t.Context()}
	k.out.init(pieces{list: make(chan string, 10)}, &k.wg, func(error) {}, func() {})
	k.turn.home = k
	c := &conv{k: k, turn: &k.turn}
	c.setConn(passingConn{passes: q})
	return k, c
}

// A connection may end while the reader waits for a getter, without being the conversation's owner: what it then looks at is the
// reader's own. The race detector tells.
func TestConnectionEndsWhileReaderWaits(t *testing.T) {
	synctest.Test(t, connectionEndsWhileReaderWaits)
}

func connectionEndsWhileReaderWaits(t *testing.T) {
	clk := clock.NewFake(time.Unix(1000, 0))
	k, c := producer(t, clk, &passes{put: 1, got: 1})
	getter := &conv{k: k, ctx: t.Context(), owned: true}
	for c.taker = getter; k.turn.ahead == nil; c.taker = nil {
		c.overtaken(1, 1)
	}
	over := make(chan struct{}, 2)
	go func() { k.catchUp(); over <- struct{}{} }()
	synctest.Wait()
	go func() { c.setConn(nil); over <- struct{}{} }()
	synctest.Wait()
	clk.Advance(pacing.MaxWait)
	<-over
	<-over
	if !c.flow.put(1, 1, nil) {
		t.Error("it did not look at what had passed the queue")
	}
}

// What a turn gathers for others counts with its data: it is bounded by what it takes in memory.
func TestTurnCountsData(t *testing.T) {
	s := &Server{opt: Options{Clock: clock.NewFake(time.Unix(1000, 0))}}
	home, other := &socket{s: s}, &socket{s: s}
	other.out.init(pieces{list: make(chan string, 10)}, &other.wg, func(error) {}, func() {})
	other.link.Store(&link{transmission: wire.DefaultTransmission, maxMsg: 1 << 20})
	home.turn.home = home
	c := &conv{k: other, turn: &home.turn}
	st := &stream{req: wire.Request{Hobj: 1, Requested: 100_000, MaxMsg: -1}, h: wire.Header{Order: wire.Big, CCSID: 819}}
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	md.Version, md.Persistence = 2, mqi.MQPER_NOT_PERSISTENT
	body := make([]byte, 20_000)
	if rc, err := c.send(st, &md, &gmo, body, len(body), nil); rc != 0 || err != nil {
		t.Fatal(rc, err)
	}
	if n := home.turn.bytes; n != sizeMD2+len(body) {
		t.Errorf("%d bytes", n)
	}
}

// passingConn is a connection that only counts what passes its queues.
type passingConn struct {
	Conn
	passes *passes
}

func (c passingConn) Passed(hobj int32) (put, got uint64, depth int) { return c.passes.Passed(hobj) }
