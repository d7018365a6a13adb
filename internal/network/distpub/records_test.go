package distpub_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

var clearedTopics = flag.Int("cleared-topics", 500, "topics that TestGlobalClearOfABranch clears")

func inEachTopology(t *testing.T, name string, test func(w *simulation, a, c *site)) {
	for _, shape := range topologies {
		t.Run(name+"/"+shape.name, func(t *testing.T) {
			simulate(t, shape, 0, func(w *simulation) { test(w, w.sites["A"], w.sites["C"]) })
		})
	}
}

// readOnce returns what a brief subscription gets.
func (s *site) readOnce() []string {
	s.subscribe("BRIEF", "N/#")
	s.sim.settle()
	s.mqsc("DELETE SUB(BRIEF)")
	s.sim.settle()
	return s.received()
}

func (s *site) clearTopic(topic, scope string) {
	s.mqsc("CLEAR TOPICSTR('" + topic + "') CLRTYPE(RETAINED) SCOPE(" + scope + ")")
}

func (s *site) retainForASecond(topic, text string) {
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	md.Persistence, md.Expiry, pmo.Options = persistently, 10, mqi.MQPMO_RETAIN
	must(s.sim, s.conn.Put1(s.sim.Context(), mover.Destination{Topic: topic}.Descriptor(), &md, &pmo, []byte(text)))
}

func TestReplacedPublicationDoesNotReturn(t *testing.T) {
	for name, replace := range map[string]func(*site){
		"expiry": func(a *site) { a.retainForASecond("N/1", "new") },
		"expiry while stopped": func(a *site) {
			a.retainForASecond("N/1", "new")
			data := a.backUp()
			time.Sleep(time.Minute)
			a.restartFrom(data)
		},
		"crash": func(a *site) {
			a.retain("N/1", "new", nonpersistently)
			a.crash()
		},
		"local clear and crash": func(a *site) {
			a.retain("N/1", "new", persistently)
			a.clearTopic("N/#", "LOCAL")
			a.crash()
		},
	} {
		for _, persistence := range []int32{persistently, nonpersistently} {
			inEachTopology(t, fmt.Sprint(name, "/", persistence), func(w *simulation, a, c *site) {
				a.retain("N/1", "old", persistence)
				w.equal("subscriber on C", c.readOnce(), "old")
				replace(a)
				w.pass(2 * time.Second)
				if got := a.readOnce(); len(got) > 0 {
					w.equal("subscriber on A", got, "new") // from a topic host
				}
			})
		}
	}
}

func TestRecordsWithoutBodies(t *testing.T) {
	inEachTopology(t, "a replacement that expires on its way removes the old copy", func(w *simulation, a, c *site) {
		c.subscribe("S", "N/#")
		a.retain("N/1", "old", persistently)
		w.settle()
		a.retainForASecond("N/1", "new")
		w.pass(2 * time.Second)
		w.settle()
		w.allRetain("N/1", "", "A", "C")
		w.equal("subscriber", c.received(), "old")
	})
	inEachTopology(t, "also if its publisher has cleared it and crashed", func(w *simulation, a, c *site) {
		c.subscribe("S", "N/#")
		a.retain("N/1", "old", persistently)
		w.settle()
		a.retainForASecond("N/1", "new")
		a.clearTopic("N/1", "LOCAL")
		a.crash()
		w.pass(2 * time.Second)
		w.settle()
		w.allRetain("N/1", "", "A", "C")
	})
	for _, command := range []string{"CLEAR TOPICSTR('N/1') CLRTYPE(RETAINED)", "ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) PUT(DISABLED)"} {
		inTree(t, "also if a hub has run "+command, func(w *simulation, a, b, c *site) {
			c.subscribe("S", "N/#")
			a.retain("N/1", "old", persistently)
			w.settle()
			b.mqsc(command)
			w.stopped[[2]string{"B", "C"}] = true
			a.retainForASecond("N/1", "new")
			w.exchange()
			w.pass(100 * time.Millisecond)
			b.mqsc(command)
			w.settle()
			clear(w.stopped)
			w.settle()
			w.allRetain("N/1", "", "C")
		})
	}
	inEachTopology(t, "a local clear leaves the other copies", func(w *simulation, a, c *site) {
		c.subscribe("S", "N/#")
		a.retain("N/1", "x", persistently)
		w.settle()
		a.clearTopic("N/1", "LOCAL")
		a.mqsc(refresh)
		w.settle()
		w.allRetain("N/1", "x", "C")
	})
	inTree(t, "a clear of many topics keeps their versions", func(w *simulation, a, b, _ *site) {
		a.retain("N/1", "old", persistently)
		b.readOnce()
		a.retainMany(6000, persistently)
		a.clearTopic("N/#", "LOCAL")
		a.crash()
		w.equal("subscriber", a.readOnce())
	})
	inTree(t, "they do not block a publisher with a slow clock", func(w *simulation, a, _, c *site) {
		c.skew.Store(int64(time.Hour))
		c.retainForASecond("N/1", "fast")
		w.settle()
		a.retain("N/1", "slow", persistently)
		w.equal("subscriber on A", a.readOnce(), "slow")
		w.equal("subscriber on C", c.readOnce(), "slow")
	})
	inTree(t, "a local clear forgets a version from the future", func(w *simulation, a, b, _ *site) {
		b.subscribe("S", "N/#")
		w.settle()
		backup := a.backUp()
		a.skew.Store(int64(time.Hour))
		a.retain("N/1", "future", persistently)
		w.settle()
		a.skew.Store(0)
		a.restore(backup)
		b.clearTopic("N/1", "LOCAL")
		a.retain("N/1", "present", persistently)
		w.settle()
		w.allRetain("N/1", "present", "B")
	})
	inTree(t, "a hub that cannot retain passes publications on", func(w *simulation, a, b, c *site) {
		b.mqsc("ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) MAXDEPTH(0)")
		texts := a.retainMany(30, persistently)
		c.subscribe("S", "N/#")
		w.settle()
		w.equal("replay", c.received(), texts...)
		a.retainMany(30, persistently)
		w.settle()
		w.equal("later publications", c.received(), texts...)
	})
}

func TestPublicationsThatReplaysHaveOvertakenArriveOnce(t *testing.T) {
	inTree(t, "eight", func(w *simulation, a, _, c *site) {
		c.subscribe("S", "N/#")
		w.settle()
		var texts []string
		var late []transmission
		for i := range 8 {
			texts = append(texts, fmt.Sprint(i))
			late = append(late, w.intercept("A", "B", func() { a.retain("N/1", texts[i], persistently) })...)
			a.mqsc(refresh)
			w.settle()
		}
		w.transit = late
		w.settle()
		w.equal("subscriber", c.received(), texts...)
	})
}

func TestGlobalClearOfABranch(t *testing.T) {
	inEachTopology(t, "through a small transmission queue and a crash", func(w *simulation, a, c *site) {
		texts := a.retainMany(*clearedTopics, persistently)
		if got := c.readOnce(); len(got) != len(texts) {
			w.Fatalf("C has read %d publications", len(got))
		}
		a.mqsc("ALTER QLOCAL(B) MAXDEPTH(300)")
		a.clearTopic("N/#", "GLOBAL")
		a.crash()
		w.settle()
		for name, s := range w.sites {
			bodies, records := s.m.Topics().RetainedCount(), len(s.m.Subscriptions().Retained().RemovedAfter(0))
			if bodies > 0 || records != min(len(texts), retain.MaxRecords) {
				w.Errorf("%s has %d publications and %d records", name, bodies, records)
			}
		}
		w.equal("subscriber", a.readOnce())
	})
}

func TestGlobalClear(t *testing.T) {
	for _, skew := range []time.Duration{0, time.Hour, -time.Hour} {
		inEachTopology(t, fmt.Sprint("by a subscriber whose clock is off by ", skew), func(w *simulation, a, c *site) {
			c.subscribe("S", "N/#")
			a.retain("N/1", "old", persistently)
			w.settle()
			c.skew.Store(int64(skew))
			c.clearTopic("N/1", "GLOBAL")
			w.settle()
			w.allRetain("N/1", "", simulatedNames...)
			a.retain("N/1", "new", persistently)
			w.settle()
			w.allRetain("N/1", "new", "A", "C")
			w.equal("subscriber", c.received(), "old", "new")
		})
	}
	inEachTopology(t, "is ordered by time among publications that cross it", func(w *simulation, a, c *site) {
		c.subscribe("S", "N/#")
		w.settle()
		a.retain("N/1", "before", persistently)
		w.pass(time.Millisecond)
		c.clearTopic("N/1", "GLOBAL")
		c.clearTopic("N/2", "GLOBAL")
		a.retain("N/2", "after", persistently)
		w.settle()
		w.allRetain("N/1", "", simulatedNames...)
		w.allRetain("N/2", "after", "A", "C")
	})
	inTree(t, "with a fast clock keeps later publications in order", func(w *simulation, a, b, c *site) {
		b.subscribe("S", "N/#")
		c.skew.Store(int64(time.Hour))
		c.clearTopic("N/1", "GLOBAL")
		w.settle()
		for _, text := range []string{"1", "2"} {
			must(w, a.tryRetain(a.conn, "N/1", text, nonpersistently, mqi.MQPMO_SYNCPOINT))
		}
		must(w, a.conn.Commit(w.Context()))
		w.exchange()
		a.crash() // before their versions are saved
		a.retain("N/1", "3", nonpersistently)
		w.settle()
		w.allRetain("N/1", "3", "A", "B")
		w.equal("subscriber", b.received(), "1", "2", "3")
	})
	inTree(t, "continues once a neighbor is upgraded", func(w *simulation, a, b, c *site) {
		a.retain("N/1", "x", persistently)
		c.readOnce()
		series := hierarchy.Serial(0).Next(b.Now().Add(time.Second))
		withoutLevel := proxysub.Message{From: "B", Update: &proxysub.Update{Series: series, Seq: 1, Part: 1, Last: true}}
		w.deliver(transmission{"B", "A", xmitq.Header{RemoteQName: control, MD: mqi.DefaultMD()}, withoutLevel.Encode()})
		w.stopped[[2]string{"B", "A"}] = true
		a.clearTopic("N/1", "GLOBAL")
		w.settle()
		w.allRetain("N/1", "x", "B", "C")
		b.crash()
		clear(w.stopped)
		w.settle()
		w.allRetain("N/1", "", "B", "C")
	})
	for scope, onHub := range map[string]string{"PUBSCOPE": "", "SUBSCOPE": "x"} {
		inTree(t, "stops at "+scope+"(QMGR)", func(w *simulation, a, b, c *site) {
			a.retain("N/1", "x", persistently)
			c.readOnce()
			b.mqsc("DEFINE TOPIC(T) TOPICSTR('N') " + scope + "(QMGR)")
			a.clearTopic("N/1", "GLOBAL")
			w.settle()
			w.allRetain("N/1", onHub, "B")
			w.allRetain("N/1", "x", "C")
		})
	}
	inTree(t, "spares a private publication", func(w *simulation, a, b, _ *site) {
		b.mqsc("DEFINE TOPIC(T) TOPICSTR('N/1') PUBSCOPE(QMGR)")
		b.retain("N/1", "by topic", persistently)
		must(w, b.tryRetain(b.conn, "N/2", "by option", persistently, mqi.MQPMO_SCOPE_QMGR))
		w.settle()
		a.clearTopic("N/1", "GLOBAL")
		a.clearTopic("N/2", "GLOBAL")
		w.settle()
		w.allRetain("N/1", "by topic", "B")
		w.allRetain("N/2", "by option", "B")
	})
	inEachTopology(t, "passes a private publication", func(w *simulation, a, c *site) {
		b := w.sites["B"]
		c.subscribe("S", "N/#")
		w.settle()
		a.retain("N/1", "withdrawn", persistently)
		w.settle()
		w.allRetain("N/1", "withdrawn", "C")
		must(w, b.tryRetain(b.conn, "N/1", "private", persistently, mqi.MQPMO_SCOPE_QMGR))
		b.subscribe("S", "N/#")
		w.settle()
		a.clearTopic("N/1", "GLOBAL")
		w.settle()
		w.allRetain("N/1", "private", "B")
		w.allRetain("N/1", "", "A", "C")
		w.equal("subscriber on B", b.received(), "private")
		w.equal("subscriber on C", c.received(), "withdrawn")
	})
	inTree(t, "is refused where a publication would be", func(w *simulation, a, _, _ *site) {
		a.retainMany(2, persistently)
		for _, setting := range [][2]string{{"DEFINE TOPIC(T) TOPICSTR('N/1') ", "PUB(DISABLED)"}, {"ALTER QMGR ", "PSMODE(DISABLED)"}} {
			a.mqsc(setting[0] + setting[1])
			err := qmgrtest.Run(a.m, "admin", "CLEAR TOPICSTR('N/#') CLRTYPE(RETAINED) SCOPE(GLOBAL)")
			if !strings.Contains(fmt.Sprint(err), setting[1]) {
				w.Errorf("with %s: %v", setting[1], err)
			}
			w.allRetain("N/0", "0", "A")
		}
	})
	inEachTopology(t, "crosses a cluster only on a clustered topic", func(w *simulation, a, c *site) {
		c.retain("other", "x", persistently)
		w.settle()
		a.clearTopic("other", "GLOBAL")
		w.settle()
		if kept := c.retained("other") != ""; kept != (w.members != nil) {
			w.Errorf("C has kept it: %t", kept)
		}
	})
}

// B has children, so it gives its parent D no epoch from before D's own departure.
func TestRetainedPublicationsCrossAnEpochWithoutAParent(t *testing.T) {
	simulate(t, tree, 0, func(w *simulation) {
		a, b, c, d := w.sites["A"], w.sites["B"], w.sites["C"], w.sites["D"]
		setParent := func(s *site, name string) {
			s.mqsc("ALTER QMGR PARENT('" + name + "')")
			w.settle()
		}
		b.subscribe("S", "N/#")
		d.subscribe("S", "N/#")
		setParent(b, " ")
		setParent(d, " ")
		setParent(d, "A")
		up := w.intercept("C", "B", func() { c.retain("N/up", "up", persistently) })
		down := w.intercept("A", "D", func() { a.retain("N/down", "down", persistently) })
		w.stopped[[2]string{"A", "D"}] = true
		setParent(d, " ")
		setParent(b, "D")
		w.transit = append(up, down...)
		w.settle()
		w.allRetain("N/up", "up", "B", "D")
		w.allRetain("N/down", "down", "B", "D")
	})
}
