package distpub_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/freshness"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/store"
)

const leaked = 60

// publicationsDuring counts the publications and records that all channels carry for an action, until the network has settled.
func (w *simulation) publicationsDuring(action func()) (n int) {
	action()
	for pause := 25 * time.Millisecond; pause < time.Minute; pause *= 2 {
		w.pass(pause)
		for _, from := range simulatedNames {
			for _, to := range simulatedNames {
				w.transmit(from, to, everything)
			}
		}
		for _, m := range w.transit {
			pause = 25 * time.Millisecond
			if m.RemoteQName == pubs {
				n++
			}
		}
		list := w.transit
		w.transit = nil
		for _, m := range list {
			w.deliver(m)
		}
	}
	return n
}

func (s *site) subscriptionCosts(pattern string) int {
	n := s.sim.publicationsDuring(func() { s.subscribe("BRIEF", pattern) })
	s.mqsc("DELETE SUB(BRIEF)")
	s.sim.settle()
	s.received()
	return n
}

func TestRemovedTopicsCostNothingInTheEnd(t *testing.T) {
	for name, leak := range map[string]func(*site){
		"expiry": func(a *site) {
			for i := range leaked {
				a.retainForASecond(fmt.Sprint("N/", i), "x")
			}
			a.sim.pass(time.Minute)
		},
		"local clear": func(a *site) {
			a.retainMany(leaked, persistently)
			a.clearTopic("N/+", "LOCAL")
		},
		"global clear": func(a *site) {
			a.retainMany(leaked, persistently)
			a.clearTopic("N/+", "GLOBAL")
		},
	} {
		inEachTopology(t, name, func(w *simulation, a, c *site) {
			a.retain("N/live/price", "42", nonpersistently)
			leak(a)
			w.settle()
			live := 0
			for _, host := range w.hosts { // they have copies of what was cleared locally
				live += w.sites[host].m.Topics().RetainedCount()
			}
			for _, pattern := range []string{"N/#", "N/#", "N/+"} { // a hub sends once more what it has only passed on
				c.subscriptionCosts(pattern)
			}
			few := func(what string, n int) {
				if n-live >= leaked/6 {
					w.Errorf("%s sends %d publications", what, n)
				}
			}
			few("another subscription", c.subscriptionCosts("N/#"))
			few("a narrower one", c.subscriptionCosts("N/+"))
			for _, name := range simulatedNames {
				few("a crash of "+name, w.publicationsDuring(w.sites[name].crash))
			}
			few("a subscription after the crashes", c.subscriptionCosts("N/#"))
			w.publicationsDuring(func() { a.clearTopic("N/+", "GLOBAL") })
			few("a repeated clear", w.publicationsDuring(func() { a.clearTopic("N/+", "GLOBAL") }))
		})
	}
}

// keepers are definitions that keep the topics below kept from B, and what undoes them.
var keepers = map[string][2]string{
	"PUBSCOPE": {"DEFINE TOPIC(KEPT) TOPICSTR('N/kept') PUBSCOPE(QMGR)", "ALTER TOPIC(KEPT) PUBSCOPE(ALL)"},
	"WILDCARD": {"DEFINE TOPIC(KEPT) TOPICSTR('N/kept') WILDCARD(BLOCK)", "DELETE TOPIC(KEPT)"},
}

func (s *site) leakAndExpire() {
	for i := range leaked {
		s.retainForASecond(fmt.Sprint("N/leak/", i), "x")
	}
	s.sim.pass(time.Minute)
}

func TestRecordThatCannotGoHoldsBackNoOthers(t *testing.T) {
	for name, commands := range keepers {
		inTree(t, name, func(w *simulation, a, b, _ *site) {
			b.leaveCopy(a, "N/kept/1")
			a.retainForASecond("N/kept/1", "newer")
			a.leakAndExpire()
			a.mqsc(commands[0])
			b.readOnce()
			if n := b.subscriptionCosts("N/#"); n > 1 {
				w.Errorf("a second subscription sends %d publications", n)
			}
			w.allRetain("N/kept/1", "old", "B")
			a.mqsc(commands[1])
			b.readOnce()
			w.allRetain("N/kept/1", "", "B")
		})
	}
	t.Run("a topic outside the cluster", func(t *testing.T) {
		simulate(t, topologies[1], 0, func(w *simulation) {
			a, b := w.sites["A"], w.sites["B"]
			a.retainForASecond("unclustered", "x")
			a.leakAndExpire()
			if n := b.subscriptionCosts("#"); n < leaked {
				w.Fatalf("the first subscription sends only %d publications", n)
			}
			if n := b.subscriptionCosts("#"); n > 1 {
				w.Errorf("a second subscription sends %d publications", n)
			}
		})
	})
}

func TestPositionAdvancesAfterItsLastRecordHasBecomeAValue(t *testing.T) {
	inTree(t, "and older values are removed", func(w *simulation, a, b, _ *site) {
		a.retainMany(leaked, persistently)
		a.retainForASecond("N/live/price", "41")
		w.pass(time.Minute)
		b.subscriptionCosts("N/#")
		a.retain("N/live/price", "42", persistently)
		a.clearTopic("N/+", "LOCAL")
		if n := b.subscriptionCosts("N/#"); n < leaked {
			w.Fatalf("the first subscription after the clear sends only %d publications", n)
		}
		if n := b.subscriptionCosts("N/#"); n > 2 {
			w.Errorf("a second subscription sends %d publications", n)
		}
	})
}

func TestCurrentValueWaitsBehindNoRemoval(t *testing.T) {
	inTree(t, "for a new wildcard", func(w *simulation, a, b, _ *site) {
		a.leakAndExpire()
		a.retain("N/price", "42", persistently)
		w.stopped[[2]string{"A", "B"}] = true
		b.subscribe("S", "N/#")
		w.settle()
		w.transmit("A", "B", everything)
		publications := slices.DeleteFunc(w.transit, func(m transmission) bool { return m.RemoteQName != pubs })
		w.transit = nil
		w.deliver(publications[0])
		w.equal("after the first message", b.received(), "42")
	})
}

func TestStalledResendIsReported(t *testing.T) {
	inTree(t, "with its queue and limit", func(w *simulation, a, b, _ *site) {
		causes := func() (list []string) {
			for _, f := range a.engine.Findings(true) {
				if f.Problem == diagnosis.ResendWaits {
					list = append(list, f.Name+": "+f.Cause[strings.LastIndex(f.Cause, "; ")+2:])
				}
			}
			return list
		}
		a.retainMany(leaked, persistently)
		a.mqsc("ALTER QLOCAL(B) MAXDEPTH(30)")
		w.stopped[[2]string{"A", "B"}] = true
		b.subscribe("S", "N/#")
		w.pass(time.Second)
		w.exchange()
		w.pass(30 * time.Second)
		w.equal("within a minute", causes())
		w.pass(time.Minute)
		w.equal("after a minute", causes(), "B: transmission queue B has reached the limit for resends, 15 messages")
		clear(w.stopped)
		w.settle()
		w.equal("after the resend", causes())
	})
}

func TestWhatAPositionMustNotHide(t *testing.T) {
	for name, row := range map[string]struct {
		shape  topology
		repair func(w *simulation, a, b *site)
	}{
		"a refresh": {tree, func(_ *simulation, _, b *site) { b.mqsc(refresh) }},
		"a new relation": {tree, func(w *simulation, _, b *site) {
			b.mqsc("ALTER QMGR PARENT(' ')")
			w.settle()
			b.mqsc("ALTER QMGR PARENT(A)")
		}},
		"a new member of the same name": {topologies[1], func(w *simulation, a, _ *site) {
			w.identities.Store("B", directory.Member{QMID: "another"})
			a.directoryChanged()
		}},
	} {
		t.Run("a lost record, after "+name, func(t *testing.T) {
			simulate(t, row.shape, 0, func(w *simulation) {
				a, b := w.sites["A"], w.sites["B"]
				b.leaveCopy(a, "N/1")
				a.retainForASecond("N/1", "newer")
				a.leakAndExpire()
				w.stopped[[2]string{"A", "B"}] = true
				b.readOnce()
				a.mqsc("CLEAR QLOCAL(B)")
				clear(w.stopped)
				row.repair(w, a, b)
				w.settle()
				w.allRetain("N/1", "old", "B")
				b.readOnce()
				w.allRetain("N/1", "", "B")
			})
		})
	}
	inTree(t, "a record that the transmission queue has refused", func(w *simulation, a, b, _ *site) {
		b.leaveCopy(a, "N/1")
		a.retainForASecond("N/1", "newer")
		w.pass(time.Minute)
		a.mqsc("ALTER QLOCAL(B) MAXMSGL(700)", "DEFINE TOPIC(N) TOPICSTR('N') USEDLQ(NO)") // control messages still fit
		b.readOnce()
		w.allRetain("N/1", "old", "B")
		a.mqsc("ALTER QLOCAL(B) MAXMSGL(4194304)")
		b.readOnce()
		w.allRetain("N/1", "", "B")
	})
	// B stores its position for C, but a crash loses the records that it covers. A's next record gets one of their numbers there.
	inTree(t, "numbers that a start uses again", func(w *simulation, a, b, c *site) {
		c.leaveCopy(a, "N/1")
		withoutRecords := b.backUp()
		b.leakAndExpire()
		b.mqsc("DEFINE TOPIC(OWN) TOPICSTR('N') SUBSCOPE(QMGR)") // so that C keeps its old copy
		c.readOnce()
		var positions store.Tx
		must(w, b.m.RangeState(store.TableMeta, []byte("pubsub.1.sent "), func(key, value []byte) error {
			positions.Set(store.TableMeta, slices.Clone(key), slices.Clone(value))
			return nil
		}))
		must(w, withoutRecords.Commit(w.Context(), &positions))
		b.restartFrom(withoutRecords)
		a.retainForASecond("N/1", "newer")
		a.retainForASecond("N/2", "x")
		w.pass(time.Minute)
		b.readOnce()
		w.allRetain("N/1", "old", "C")
		c.readOnce()
		w.allRetain("N/1", "", "C")
	})
	// B has a position above the number of N/1 when that loses its body.
	inTree(t, "a body that goes after the position has passed it", func(w *simulation, a, b, _ *site) {
		b.leaveCopy(a, "N/1")
		a.retain("N/1", "lost on the way", nonpersistently)
		a.retainForASecond("N/2", "x")
		w.pass(time.Minute)
		w.stopped[[2]string{"A", "B"}] = true
		b.subscribe("BRIEF", "N/#")
		w.settle()
		w.transmit("A", "B", everything)
		for _, m := range w.transit {
			if m.MD.Persistence == persistently {
				w.deliver(m)
			}
		}
		w.transit = nil
		clear(w.stopped)
		b.mqsc("DELETE SUB(BRIEF)")
		w.settle()
		w.allRetain("N/1", "old", "B")
		a.clearTopic("N/1", "LOCAL")
		b.readOnce()
		w.allRetain("N/1", "", "B")
	})
	inEachTopology(t, "a restored neighbor", func(w *simulation, a, c *site) {
		c.leaveCopy(a, "N/1")
		backup := c.backUp()
		a.retainForASecond("N/1", "newer")
		a.retainForASecond("N/2", "x")
		w.pass(time.Minute)
		c.readOnce()
		w.allRetain("N/1", "", "C")
		c.restore(backup)
		w.settle()
		c.readOnce()
		w.allRetain("N/1", "", "C")
	})
	inTree(t, "the rest of a replay whose subscriber has left", func(w *simulation, a, b, _ *site) {
		a.retainMany(leaked, persistently)
		b.readOnce()
		for i := range leaked {
			a.retainForASecond(fmt.Sprint("N/", i), "x")
		}
		w.pass(time.Minute)
		a.mqsc("ALTER QLOCAL(B) MAXDEPTH(30)")
		w.stopped[[2]string{"A", "B"}] = true
		b.readOnce()
		clear(w.stopped)
		w.settle()
		if b.m.Topics().RetainedCount() == 0 {
			w.Fatal("the replay was not interrupted")
		}
		b.readOnce()
		if n := b.m.Topics().RetainedCount(); n > 0 {
			w.Errorf("B retains %d replaced publications", n)
		}
	})
	inTree(t, "a copy that outlives its original makes no subscriber wait", func(w *simulation, a, _, c *site) {
		a.retain("N/1", "x", persistently)
		a.retainForASecond("N/2", "x")
		w.pass(time.Minute)
		c.readOnce()
		a.clearTopic("N/1", "LOCAL")
		for range 3 {
			w.waited("a subscriber", c.readAtOnce("N/#", "x"), 0, freshness.MaxWait/4)
		}
	})
}

// A subscriber is not told of a removal, so it must not get a copy that a slow replay is about to remove.
func TestSubscriberWaitsWhileAReplayRemovesOldCopies(t *testing.T) {
	inTree(t, "for longer than for values", func(w *simulation, a, b, _ *site) {
		a.retainMany(leaked, persistently)
		b.readOnce()
		for i := range leaked {
			a.retainForASecond(fmt.Sprint("N/", i), "x")
		}
		w.pass(time.Minute)
		reading := b.startReading("N/#", 0)
		w.pass(100 * time.Millisecond)
		w.exchange()
		w.pass(100 * time.Millisecond)
		w.transmit("A", "B", everything)
		replay := w.transit
		w.transit = nil
		for _, m := range replay {
			w.deliver(m)
			w.pass(100 * time.Millisecond)
		}
		r := w.finish(reading)
		w.equal("the subscriber", r.texts)
		w.waited("the subscriber", r.took, 2*freshness.MaxWait, freshness.MaxWaitForRemovals)
		r.conn.Break()
	})
}

func TestSubscriberWaitsForTheRemovalThatFollowsManyValues(t *testing.T) {
	testtier.Long(t)
	inTree(t, "of the last topic", func(w *simulation, a, b, _ *site) {
		const values = 2000
		a.retainMany(values, nonpersistently)
		b.readOnce()
		all, err := pubsub.ParseFilter("N/#", pubsub.SchemeTopic)
		must(w, err)
		last := slices.Collect(b.m.Topics().AllRetained(all))[values-1].Topic
		a.retainForASecond(last, "x")
		w.pass(time.Minute)
		reading := b.startReading("N/#", 0)
		for b.retained(last) != "" {
			w.pass(20 * time.Millisecond)
			w.transmit("B", "A", everything)
			w.transmit("A", "B", 50)
			for _, m := range w.transit {
				w.deliver(m)
			}
			w.transit = nil
		}
		r := w.finish(reading)
		if len(r.texts) != values-1 {
			w.Errorf("the subscriber got %d values, and should get only the %d current ones", len(r.texts), values-1)
		}
		r.conn.Break()
	})
}
