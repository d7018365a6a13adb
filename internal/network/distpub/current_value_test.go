package distpub_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/freshness"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// These tests run in virtual time, so the durations are exact.

// reading is an application's MQSUB, and what it then gets without waiting.
type reading struct {
	done  chan struct{}
	took  time.Duration
	texts []string
	conn  *qmgr.Conn
	queue qmgr.Handle
}

func (s *site) startReading(topic string, options int32) *reading {
	r := &reading{done: make(chan struct{})}
	var err error
	r.conn, err = s.m.Connect(s.sim.Context(), auth.System("admin"), qmgr.ConnectOptions{})
	must(s.sim, err)
	go func() {
		defer close(r.done)
		sd, began := mqi.DefaultSD(), time.Now()
		sd.Options, sd.ObjectString = mqi.MQSO_CREATE|mqi.MQSO_MANAGED|options, topic
		var err error
		if r.queue, _, err = r.conn.Subscribe(s.sim.Context(), &sd, 0); err != nil {
			s.sim.Error(err)
		}
		r.took = time.Since(began)
		r.drain()
	}()
	return r
}

func (r *reading) drain() {
	for {
		m, err := mover.Get(context.Background(), r.conn, r.queue, mover.Request{})
		if err != nil {
			return
		}
		if bytes.HasPrefix(m.Data, []byte("RFH ")) {
			m.Data = m.Data[binary.LittleEndian.Uint32(m.Data[8:]):]
		}
		r.texts = append(r.texts, string(m.Data))
	}
}

// finish runs the channels until MQSUB has returned.
func (w *simulation) finish(r *reading) *reading {
	for {
		w.pass(time.Millisecond)
		select {
		case <-r.done:
			return r
		default:
			w.exchange()
		}
	}
}

// readAtOnce subscribes, requires these values at once and no others later, and ends the subscription. It returns the time of MQSUB.
func (s *site) readAtOnce(topic string, want ...string) time.Duration {
	w := s.sim
	w.Helper()
	r := w.finish(s.startReading(topic, 0))
	slices.Sort(r.texts)
	w.equal("at once", r.texts, want...)
	w.settle()
	r.drain()
	w.equal("in the end", r.texts, want...)
	r.conn.Break()
	w.settle()
	return r.took
}

// leaveCopy gives a site a copy of a publication, which the publisher then replaces.
func (s *site) leaveCopy(publisher *site, topic string) {
	publisher.retain(topic, "old", persistently)
	s.subscribe("BRIEF", topic)
	s.sim.settle()
	s.mqsc("DELETE SUB(BRIEF)")
	s.sim.settle()
	s.sim.equal("the first reader", s.received(), "old")
	publisher.retain(topic, "new", persistently)
	s.sim.settle()
}

func (w *simulation) waited(what string, took, least, most time.Duration) {
	w.Helper()
	if took < least || took > most {
		w.Fatalf("%s: MQSUB took %v, want %v to %v", what, took, least, most)
	}
}

func TestNewSubscriptionGetsTheCurrentValueFirst(t *testing.T) {
	const roundTrips = freshness.MaxWait / 4
	members := []string{"A", "B", "C"}
	for name, shape := range map[string]topology{
		"hierarchy":  tree,
		"direct":     {members: members, parents: map[string]string{"D": "C"}},
		"topic host": {members: members, hosts: []string{"B"}, parents: map[string]string{"D": "C"}},
	} {
		for _, route := range []string{"AB", "BA", "AC", "AD", "DA", "CD"} {
			t.Run(name+" "+route, func(t *testing.T) {
				simulate(t, shape, 0, func(w *simulation) {
					publisher, reader := w.sites[route[:1]], w.sites[route[1:]]
					reader.leaveCopy(publisher, "N/1")
					w.waited("a replaced copy", reader.readAtOnce("N/1", "new"), 0, roundTrips)
					w.waited("an unchanged copy", reader.readAtOnce("N/#", "new"), 0, roundTrips)
					publisher.retain("N/1", "newer", persistently)
					w.settle()
					reader.crash()
					w.settle()
					w.waited("after a restart", reader.readAtOnce("N/+", "newer"), 0, roundTrips)
					w.waited("the publisher", publisher.readAtOnce("N/#", "newer"), 0, 0)
				})
			})
		}
	}
}

func TestWhenANewSubscriptionWaits(t *testing.T) {
	inTree(t, "not for a copy that is kept current", func(w *simulation, a, _, c *site) {
		c.leaveCopy(a, "N/1")
		c.subscribe("S", "N/+")
		w.settle()
		w.waited("another pattern", c.readAtOnce("N/1", "new"), 0, 0)
		c.mqsc("DELETE SUB(S)", "DEFINE TOPIC(FORCED) TOPICSTR('N') PROXYSUB(FORCE)")
		w.settle()
		w.waited("PROXYSUB(FORCE)", c.readAtOnce("N/1", "new"), 0, 0)
	})
	inTree(t, "not if it gets no such copy", func(w *simulation, a, _, c *site) {
		c.leaveCopy(a, "N/1")
		w.waited("another topic", c.readAtOnce("N/2"), 0, 0)
		for _, option := range []int32{mqi.MQSO_NEW_PUBLICATIONS_ONLY, mqi.MQSO_SCOPE_QMGR} {
			r := w.finish(c.startReading("N/1", option))
			w.waited(fmt.Sprint("option ", option), r.took, 0, 0)
			r.conn.Break()
		}
	})
	inTree(t, "briefly if the application subscribes again at once", func(w *simulation, a, _, c *site) {
		c.leaveCopy(a, "N/1")
		for i := range 60 {
			r := w.finish(c.startReading("N/1", 0))
			w.equal("reader", r.texts, "new")
			w.waited(fmt.Sprint("round ", i), r.took, 0, freshness.MaxWait/4)
			r.conn.Break()
			time.Sleep(time.Duration(i) * time.Millisecond)
		}
	})
	inTree(t, "once for a silent neighbor, and alone", func(w *simulation, a, _, c *site) {
		c.leaveCopy(a, "N/1")
		w.stopped[[2]string{"B", "C"}] = true
		first := c.startReading("N/1", 0)
		w.pass(time.Millisecond)
		other := w.finish(c.startReading("N/2", 0))
		defer other.conn.Break()
		w.waited("another subscription", other.took, 0, 0)
		w.waited("the first", w.finish(first).took, freshness.MaxWait, freshness.MaxWait)
		w.equal("the first", first.texts, "old")
		w.pass(time.Second)
		w.waited("the next", c.readAtOnce("N/#", "old"), 0, 0)
		clear(w.stopped)
		w.settle()
		first.drain()
		w.equal("when the link is back", first.texts, "old", "new")
		first.conn.Break()
	})
	inTree(t, "not if the link has not come up since the start", func(w *simulation, a, _, c *site) {
		c.leaveCopy(a, "N/1")
		w.stopped[[2]string{"B", "C"}], w.stopped[[2]string{"C", "B"}] = true, true
		c.crash()
		w.waited("a start without the link", c.readAtOnce("N/1", "old"), 0, 0)
	})
	inTree(t, "a hub that waits holds up no other replay", func(w *simulation, a, b, c *site) {
		b.leaveCopy(a, "N/1")
		b.retain("N/2", "local", persistently)
		w.stopped[[2]string{"A", "B"}] = true
		for i, topic := range []string{"N/1", "N/2"} {
			c.subscribe(fmt.Sprint("S", i), topic)
			for range 10 {
				w.pass(10 * time.Millisecond)
				w.exchange()
			}
		}
		w.equal("during the wait", c.received(), "local")
		w.settle()
		w.equal("after it", c.received(), "old")
	})
}

func TestRepetitionAfterLateCopies(t *testing.T) {
	inTree(t, "one follows a run, except for new publications only", func(w *simulation, a, _, c *site) {
		c.subscribe("S", "N/#")
		newOnly := w.finish(c.startReading("N/#", mqi.MQSO_NEW_PUBLICATIONS_ONLY))
		defer newOnly.conn.Break()
		w.settle()
		late := w.intercept("A", "B", func() {
			a.retain("N/1", "100", persistently)
			a.retain("N/1", "101", persistently)
		})
		a.retain("N/1", "102", persistently)
		w.settle()
		c.mqsc("ALTER QLOCAL(" + pubs + ") GET(DISABLED)")
		w.transit = late
		w.settle()
		c.mqsc("ALTER QLOCAL(" + pubs + ") GET(ENABLED)")
		w.settle()
		w.equal("subscriber", c.received(), "102", "100", "101", "102")
		newOnly.drain()
		w.equal("new publications only", newOnly.texts, "102", "100", "101")
	})
	for _, order := range [][]string{{"1", "0", "2"}, {"2", "0", "1", "2"}} {
		inTree(t, fmt.Sprint("in one batch ", order), func(w *simulation, a, b, _ *site) {
			b.subscribe("S", "N/#")
			w.settle()
			sent := w.intercept("A", "B", func() {
				for i := range 3 {
					a.retain("N/1", fmt.Sprint(i), persistently)
				}
			})
			b.mqsc("ALTER QLOCAL(" + pubs + ") GET(DISABLED)")
			for _, text := range order[:3] {
				w.deliver(sent[text[0]-'0'])
			}
			b.mqsc("ALTER QLOCAL(" + pubs + ") GET(ENABLED)")
			w.settle()
			w.equal("subscriber", b.received(), order...)
		})
	}
	inTree(t, "a full queue dead-letters it, and doubles nothing", func(w *simulation, a, b, _ *site) {
		b.subscribe("S", "N/#")
		b.mqsc("DEFINE QLOCAL(DLQ)", "ALTER QMGR DEADQ(DLQ)", "ALTER QLOCAL(LQ) MAXDEPTH(2)")
		w.settle()
		late := w.intercept("A", "B", func() { a.retain("N/1", "old", persistently) })
		a.retain("N/1", "new", persistently)
		w.settle()
		w.deliver(late[0])
		w.settle()
		w.equal("subscriber", b.received(), "new", "old")
		if letters := b.take("DLQ", everything); len(letters) != 1 || string(letters[0].Data[len(letters[0].Data)-3:]) != "new" {
			w.Fatalf("dead letters: %v", letters)
		}
	})
}

func TestReplayAfterACleanStopDeliversOnlyWhatWasMissed(t *testing.T) {
	simulate(t, tree, 0, func(w *simulation) {
		a, b := w.sites["A"], w.sites["B"]
		b.subscribe("S", "N/#")
		w.settle()
		a.retain("N/1", "old", nonpersistently)
		a.retain("N/2", "unchanged", nonpersistently)
		w.settle()
		w.equal("before the stop", b.received(), "old", "unchanged")
		w.intercept("A", "B", func() { a.retain("N/1", "new", nonpersistently) })
		must(w, b.m.Subscriptions().Retained().CloseRecords()) // as a clean stop does
		b.crash()
		w.settle()
		w.equal("after it", b.received(), "new")
	})
}

func TestTopicHostGetsAPublicationThatIsCommittedAfterTheJoin(t *testing.T) {
	for _, shape := range topologies[2:] {
		t.Run(shape.name, func(t *testing.T) {
			simulate(t, shape, 0, func(w *simulation) {
				a, c := w.sites["A"], w.sites["C"]
				c.subscribe("S", "N/#")
				a.setOutside(true)
				w.settle()
				publisher, err := a.m.Connect(w.Context(), auth.System("admin"), qmgr.ConnectOptions{})
				must(w, err)
				defer publisher.Break()
				must(w, a.tryRetain(publisher, "N/1", "late", persistently, mqi.MQPMO_SYNCPOINT))
				must(w, a.tryRetain(publisher, "N/2", "private", persistently, mqi.MQPMO_SYNCPOINT|mqi.MQPMO_SCOPE_QMGR))
				a.setOutside(false)
				w.settle()
				must(w, publisher.Commit(w.Context()))
				w.settle()
				w.allRetain("N/1", "late", shape.hosts...)
				w.equal("subscriber", c.received(), "late")
			})
		})
	}
}

func TestReplayDeliversTheFirstRetainedValueAfterARestart(t *testing.T) {
	simulate(t, tree, 0, func(w *simulation) {
		a, b := w.sites["A"], w.sites["B"]
		b.subscribe("S", "N/#")
		w.settle()
		w.intercept("A", "B", func() { a.retain("N/1", "first", nonpersistently) })
		b.crash() // without records, that leaves the same as a clean stop
		w.settle()
		w.equal("after the restart", b.received(), "first")
	})
}
