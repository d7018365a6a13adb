package distpub_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	persistently    = mqi.MQPER_PERSISTENT
	nonpersistently = mqi.MQPER_NOT_PERSISTENT
)

// inTree runs a subtest on a hierarchy in which A is the parent of B, and B of C and D.
func inTree(t *testing.T, name string, test func(w *simulation, a, b, c *site)) {
	t.Run(name, func(t *testing.T) {
		simulate(t, tree, 0, func(w *simulation) { test(w, w.sites["A"], w.sites["B"], w.sites["C"]) })
	})
}

// retainMany publishes to N/0 and so on, and returns the texts.
func (s *site) retainMany(n int, persistence int32) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprint(i))
		s.retain(fmt.Sprint("N/", i), texts[i], persistence)
	}
	return texts
}

func TestOrderOfRetainedPublications(t *testing.T) {
	inTree(t, "a late one is delivered but not retained, and the current one follows it", func(w *simulation, a, _, c *site) {
		c.subscribe("S", "N/#")
		w.settle()
		old := w.intercept("A", "B", func() { a.retain("N/1", "old", persistently) })
		a.retain("N/1", "new", nonpersistently)
		w.settle()
		w.deliver(old[0])
		w.settle()
		w.equal("subscriber", c.received(), "new", "old", "new")
		w.allRetain("N/1", "new", "A", "B", "C")
	})
	inTree(t, "the current one follows a late one although a restart has removed it", func(w *simulation, a, b, _ *site) {
		b.subscribe("S", "N/#")
		w.settle()
		late := w.intercept("A", "B", func() {
			a.retain("N/1", "old", nonpersistently)
			a.retain("N/1", "new", nonpersistently)
		})
		b.mqsc(refresh)
		w.settle()
		w.equal("the replay", b.received(), "new")
		w.intercept("A", "B", func() {
			a.crash()
			b.crash()
		})
		for _, m := range late {
			w.deliver(m)
			w.settle()
		}
		w.equal("subscriber", b.received(), "old", "new")
	})
	inTree(t, "a late one does not return after another origin has published", func(w *simulation, a, b, c *site) {
		c.subscribe("S", "N/#")
		w.settle()
		old := w.intercept("A", "B", func() { a.retain("N/1", "old", persistently) })
		a.retain("N/1", "new", persistently)
		w.settle()
		b.retain("N/1", "other", persistently)
		w.deliver(old[0])
		w.settle()
		w.allRetain("N/1", "other", "B", "C")
	})
	inTree(t, "a restored origin replaces what it has forgotten", func(w *simulation, a, _, c *site) {
		c.subscribe("S", "N/#")
		w.settle()
		backup := a.backUp()
		a.retain("N/1", "forgotten", persistently)
		w.settle()
		a.restore(backup)
		a.retain("N/1", "restored", persistently)
		w.settle()
		w.allRetain("N/1", "restored", "C")
	})
	inTree(t, "a clock that is set back changes nothing", func(w *simulation, a, _, c *site) {
		c.subscribe("S", "N/#")
		w.settle()
		for i := range 3 {
			a.retain("N/1", fmt.Sprint(i), nonpersistently)
			w.settle()
			w.allRetain("N/1", fmt.Sprint(i), "C")
			if a.skew.Add(int64(-time.Hour)); i > 0 {
				a.crash()
			}
		}
	})
	for _, subscribes := range []bool{false, true} {
		inTree(t, fmt.Sprint("a slow clock replaces, subscribing: ", subscribes), func(w *simulation, a, _, c *site) {
			d := w.sites["D"]
			a.skew.Store(int64(time.Hour))
			if c.subscribe("S", "N/#"); subscribes {
				d.subscribe("S", "N/#")
			}
			w.settle()
			a.retain("N/1", "fast", persistently)
			w.settle()
			d.retain("N/1", "slow", persistently)
			w.settle()
			c.mqsc(refresh)
			w.settle()
			w.allRetain("N/1", "slow", "B", "C", "D")
			w.equal("subscriber", c.received(), "fast", "slow")
		})
	}
	inTree(t, "two that cross end the same everywhere", func(w *simulation, a, _, c *site) {
		a.subscribe("S", "N/#")
		c.subscribe("S", "N/#")
		w.settle()
		a.retain("N/1", "first", persistently)
		c.retain("N/1", "second", persistently)
		w.settle()
		w.allRetain("N/1", "second", "A", "B", "C")
	})
	t.Run("two that cross between origins without subscriptions end the same after a refresh", func(t *testing.T) {
		simulate(t, topologies[1], 0, func(w *simulation) {
			b, c := w.sites["B"], w.sites["C"]
			b.subscribe("S", "N/#")
			c.subscribe("S", "N/#")
			w.settle()
			w.stopped[[2]string{"A", "C"}], w.stopped[[2]string{"C", "B"}] = true, true
			w.sites["A"].retain("N/1", "first", persistently)
			w.sites["D"].retain("N/1", "second", persistently)
			w.settle()
			clear(w.stopped)
			w.settle()
			w.allRetain("N/1", "second", "B")
			w.allRetain("N/1", "first", "C")
			b.mqsc(refresh)
			w.settle()
			w.allRetain("N/1", "second", "B", "C")
			w.equal("subscriber on B", b.received(), "first", "second")
			w.equal("subscriber on C", c.received(), "second", "first")
		})
	})
	inTree(t, "the later put stays although it is committed first", func(w *simulation, a, _, c *site) {
		c.subscribe("S", "N/#")
		w.settle()
		slow, err := a.m.Connect(w.Context(), auth.System("admin"), qmgr.ConnectOptions{})
		must(w, err)
		defer slow.Break()
		must(w, a.tryRetain(slow, "N/1", "first", persistently, mqi.MQPMO_SYNCPOINT))
		a.retain("N/1", "second", persistently)
		must(w, slow.Commit(w.Context()))
		w.settle()
		w.allRetain("N/1", "second", "A", "B", "C")
	})
}

func TestReplay(t *testing.T) {
	inTree(t, "leaves half of each transmission queue, and resumes after a crash", func(w *simulation, a, b, c *site) {
		a.mqsc("ALTER QLOCAL(B) MAXDEPTH(20)")
		b.mqsc("ALTER QLOCAL(C) MAXDEPTH(12)")
		texts := a.retainMany(100, persistently)
		c.subscribe("S", "N/#")
		sent := 0
		for round := 0; c.depth("LQ") < len(texts) && round < 100; round++ {
			w.pass(time.Second)
			if a.depth("B") > 10+3 || b.depth("C") > 6+3 { // and the control messages of a start
				w.Fatalf("the transmission queues hold %d and %d messages", a.depth("B"), b.depth("C"))
			}
			w.transmit("A", "B", everything)
			sent += len(slices.DeleteFunc(slices.Clone(w.transit), func(m transmission) bool { return m.RemoteQName != pubs }))
			if w.exchange(); round%4 == 3 {
				[]*site{a, b, c}[round/4%3].crash()
			}
		}
		w.settle()
		if w.equal("subscriber", c.received(), texts...); sent != len(texts) {
			w.Errorf("A has sent %d publications", sent)
		}
	})
	inTree(t, "keeps two parts on a large transmission queue", func(w *simulation, a, b, _ *site) {
		texts := a.retainMany(1000, nonpersistently)
		w.stopped[[2]string{"A", "B"}] = true
		b.subscribe("S", "N/#")
		if w.settle(); a.depth("B") > 520 {
			w.Errorf("%d messages wait", a.depth("B"))
		}
		clear(w.stopped)
		w.settle()
		w.equal("subscriber", b.received(), texts...)
	})
	inTree(t, "keeps a slow subscriber busy", func(w *simulation, a, b, _ *site) {
		b.mqsc("ALTER QLOCAL(LQ) MAXDEPTH(20)", "DEFINE QLOCAL(DLQ)", "ALTER QMGR DEADQ(DLQ)")
		texts := a.retainMany(600, persistently)
		b.subscribe("S", "N/#")
		var got []string
		for range len(texts)/20 + 20 {
			w.pass(200 * time.Millisecond)
			w.exchange()
			got = append(got, b.received()...)
		}
		slices.Sort(got)
		slices.Sort(texts)
		w.equal("subscriber", got, texts...)
	})
	inTree(t, "passes a publication that is too long", func(w *simulation, a, b, _ *site) {
		a.mqsc("ALTER QLOCAL(B) MAXMSGL(2000)", "ALTER QMGR DEADQ(LQ)")
		a.retain("N/long", string(make([]byte, 3000)), persistently)
		texts := a.retainMany(2, persistently)
		b.subscribe("S", "N/#")
		w.settle()
		if w.equal("subscriber", b.received(), texts...); a.depth("LQ") != 1 {
			w.Errorf("%d dead letters", a.depth("LQ"))
		}
	})
	inTree(t, "includes a unit of work that was open", func(w *simulation, a, _, c *site) {
		a.mqsc("ALTER QLOCAL(B) MAXDEPTH(6)")
		var texts []string
		for i := range 30 {
			texts = append(texts, fmt.Sprint(i))
			must(w, a.tryRetain(a.conn, "N/"+texts[i], texts[i], persistently, mqi.MQPMO_SYNCPOINT))
		}
		app := a.conn
		a.conn, _ = a.m.Connect(w.Context(), auth.System("admin"), qmgr.ConnectOptions{})
		c.subscribe("S", "N/#")
		w.settle()
		must(w, app.Disconnect(w.Context()))
		w.settle()
		w.equal("subscriber", c.received(), texts...)
	})
}

func TestRefreshRepairsGapsWithoutDuplicates(t *testing.T) {
	for _, shape := range topologies {
		for _, at := range []string{"A", "C"} {
			t.Run(shape.name+" at "+at, func(t *testing.T) {
				simulate(t, shape, 0, func(w *simulation) {
					a, c := w.sites["A"], w.sites["C"]
					c.subscribe("S", "N/#")
					w.settle()
					a.retain("N/kept", "kept", persistently)
					a.retain("N/cleared", "cleared", persistently)
					a.retain("N/volatile", "volatile", nonpersistently)
					w.settle()
					c.received()
					a.retain("N/lost", "lost", persistently)
					for _, to := range simulatedNames {
						a.take(to, everything)
					}
					c.mqsc("CLEAR TOPICSTR('N/cleared') CLRTYPE(RETAINED)")
					c.crash()
					w.settle()
					w.allRetain("N/volatile", "volatile", "C")
					w.sites[at].mqsc(refresh)
					w.settle()
					w.equal("subscriber", c.received(), "lost")
					w.allRetain("N/cleared", "cleared", "C")
				})
			})
		}
	}
}

func TestNewTopicHostFetchesRetainedPublications(t *testing.T) {
	simulate(t, topology{members: []string{"A", "B", "C", "D"}, hosts: []string{"B"}}, 0, func(w *simulation) {
		w.sites["A"].retain("N/1", "x", persistently)
		w.settle()
		w.stopped[[2]string{"B", "D"}] = true
		data := map[*site]store.Store{}
		for _, s := range w.sites {
			data[s] = s.backUp()
			s.close()
		}
		w.hosts = []string{"D"}
		for s, backup := range data {
			s.open(backup)
		}
		w.settle()
		w.sites["C"].subscribe("S", "N/#")
		w.settle()
		w.equal("subscriber", w.sites["C"].received(), "x")
	})
}

func TestMemberReplaysToAHostThatDidNotSeeItLeave(t *testing.T) {
	for _, restart := range []bool{false, true} {
		simulate(t, topology{members: []string{"A", "B", "C"}, hosts: []string{"B"}}, 0, func(w *simulation) {
			a, c := w.sites["A"], w.sites["C"]
			c.subscribe("S", "N/#")
			w.settle()
			a.retain("N/1", "unchanged", persistently)
			a.retain("N/2", "old", persistently)
			w.settle()
			a.setOutside(true)
			w.settle()
			a.retain("N/2", "new", persistently)
			w.settle()
			w.equal("while outside", c.received(), "unchanged", "old")
			if restart { // before the engine hears of the change
				a.outside.Store(false)
				a.crash()
			} else {
				a.setOutside(false)
			}
			w.settle()
			w.equal("after the return", c.received(), "new")

			for _, m := range w.intercept("A", "B", a.crash) {
				if m.RemoteQName == pubs {
					w.Error("a mere restart replays publications")
				}
			}
		})
	}
}

func TestUpdatesForASilentNeighborAreMerged(t *testing.T) {
	inTree(t, "stopped channel", func(w *simulation, a, b, _ *site) {
		b.subscribe("S", "N/#")
		w.settle()
		a.mqsc("ALTER QLOCAL(B) MAXDEPTH(60)")
		w.stopped[[2]string{"A", "B"}] = true
		for i := range 200 {
			a.subscribe("BRIEF", fmt.Sprint("brief/", i))
			w.pass(100 * time.Millisecond)
			a.mqsc("DELETE SUB(BRIEF)")
			if w.pass(100 * time.Millisecond); i >= 100 { // for four days
				w.pass(time.Hour)
			}
		}
		a.subscribe("LASTING", "lasting")
		texts := a.retainMany(3, persistently)
		if w.pass(time.Second); a.depth("B") > 30 {
			w.Errorf("%d messages wait", a.depth("B"))
		}
		clear(w.stopped)
		w.settle()
		w.equal("subscriber", b.received(), texts...)
		if len(b.m.Subscriptions().InterestedPeers("lasting")) != 1 || len(b.m.Definitions(qmgr.ProxyPrefix+"*", qmgr.ClassSub)) != 1 {
			w.Error("B has other proxy subscriptions than the lasting one")
		}
	})
}

func TestOriginPassesOnWhatItGetsBackAfterARestore(t *testing.T) {
	simulate(t, topologies[1], 0, func(w *simulation) {
		a := w.sites["A"]
		for _, s := range w.sites {
			s.subscribe("S", "N/#")
		}
		w.settle()
		backup := a.backUp()
		w.stopped[[2]string{"A", "C"}] = true
		a.retain("N/1", "only B has it", persistently)
		w.settle()
		a.restore(backup)
		clear(w.stopped)
		w.stopped[[2]string{"B", "A"}] = true
		w.settle()
		clear(w.stopped)
		w.settle()
		w.allRetain("N/1", "only B has it", simulatedNames...)
	})
}

func TestRestartAsksAgainAlthoughARefreshIsUnconfirmed(t *testing.T) {
	inTree(t, "nonpersistent", func(w *simulation, a, b, _ *site) {
		b.subscribe("S", "N/#")
		a.retain("N/1", "x", nonpersistently)
		w.settle()
		w.stopped[[2]string{"A", "B"}] = true
		b.mqsc(refresh)
		w.settle()
		a.take("B", everything)
		b.crash()
		clear(w.stopped)
		w.settle()
		w.allRetain("N/1", "x", "B")
	})
}
