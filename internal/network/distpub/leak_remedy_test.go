package distpub_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/branches"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// runRemedy runs the command that qmgrd topics prints for N/+, after it has checked its scope and what it says beforehand.
func (s *site) runRemedy(global bool, says ...string) {
	w := s.sim
	w.Helper()
	view, err := branches.Of(w.Context(), s.m, branches.Request{BranchID: pubsub.BranchID{Root: true}, Match: "N/+", Limit: 10})
	must(w, err)
	remedy := view.Remedies[0]
	if len(remedy.Commands) != 1 || strings.Contains(remedy.Commands[0], "SCOPE(GLOBAL)") != global {
		w.Fatalf("the remedy on %s is %q", s.name, remedy.Commands)
	}
	for _, text := range says {
		if !strings.Contains(remedy.Effect, text) {
			w.Errorf("the remedy on %s does not say %q: %s", s.name, text, remedy.Effect)
		}
	}
	s.mqsc(remedy.Commands[0])
	w.settle()
}

func (s *site) reply(text string) *attr.Reply {
	command, syntax := mqsc.ParseCommand(text)
	if syntax != nil {
		s.sim.Fatal(syntax)
	}
	return executor.For(s.m).Execute(s.sim.Context(), command, auth.System("admin"))
}

// B is the hub, and C and D are its shops.
func TestRemedyForALeakInANetwork(t *testing.T) {
	inEachTopology(t, "on the publisher, it removes every copy", func(w *simulation, a, c *site) {
		c.subscribe("S", "N/#")
		w.settle()
		a.retainMany(3, persistently)
		w.settle()
		a.runRemedy(true, "Removes 3 retained publications", "their copies on all other queue managers")
		w.sites["D"].readOnce()
		w.allRetain("N/1", "", simulatedNames...)
		view, err := branches.Of(w.Context(), a.m, branches.Request{BranchID: pubsub.BranchID{Root: true}, Limit: 10})
		must(w, err)
		if text := view.Text(0); !strings.Contains(text, "Remembers 3 removed publications") {
			w.Error(text)
		}
	})
	inTree(t, "on the hub, it names the shops", func(w *simulation, _, hub, shop *site) {
		hub.subscribe("S", "N/#")
		w.settle()
		shop.retainMany(3, persistently)
		w.sites["D"].retain("N/d", "x", persistently)
		w.settle()
		hub.runRemedy(false, "they were put on C (3) and D (1)")
		w.allRetain("N/1", "1", "C")
	})
	inTree(t, "on a shop, it removes no value of the hub", func(w *simulation, _, hub, shop *site) {
		shop.retainMany(200, persistently)
		hub.retain("N/price", "42", persistently)
		shop.readOnce()
		shop.runRemedy(false, "some were put on B (1)")
		w.allRetain("N/price", "42", "B")
	})
	inTree(t, "nor one whose copy on the shop has gone", func(w *simulation, _, hub, shop *site) {
		hub.retain("N/price", "42", persistently)
		shop.readOnce()
		shop.clearTopic("N/price", "LOCAL")
		shop.retainMany(3, persistently)
		shop.runRemedy(false, "some were put on B (1)")
		w.allRetain("N/price", "42", "B")
	})
	inTree(t, "nor one on the topic of a private publication", func(w *simulation, _, hub, shop *site) {
		hub.retain("N/1", "public", persistently)
		must(w, shop.tryRetain(shop.conn, "N/1", "private", persistently, mqi.MQPMO_NO_SYNCPOINT|mqi.MQPMO_SCOPE_QMGR))
		shop.runRemedy(false, "New subscribers will not receive them")
		w.allRetain("N/1", "public", "B")
	})
	inTree(t, "it says that another shop's value on the same topic string goes", func(w *simulation, _, _, shop *site) {
		other := w.sites["D"]
		other.retain("N/1", "earlier", persistently)
		shop.retainMany(3, persistently)
		other.retain("N/2", "newer", persistently)
		other.retain("N/own", "another topic", persistently)
		shop.runRemedy(true, "Any value that another queue manager has put on one of these topic strings goes too, even a newer one")
		w.allRetain("N/2", "", "D")
		w.allRetain("N/1", "", "D")
		w.allRetain("N/own", "another topic", "D")
	})
	inTree(t, "it counts the topics whose publications have gone", func(w *simulation, _, _, shop *site) {
		shop.retainForASecond("N/gone", "x")
		w.pass(time.Minute)
		shop.retainMany(3, persistently)
		shop.runRemedy(true, "The same happens on 1 other matching topic")
	})
	inTree(t, "it says what prevents a global clear", func(w *simulation, _, _, shop *site) {
		shop.retainMany(3, persistently)
		shop.mqsc("DEFINE TOPIC(CLOSED) TOPICSTR('N') PUB(DISABLED)")
		shop.runRemedy(false, "it has PUB(DISABLED)")
	})
}

func TestGlobalClearAfterALocalOne(t *testing.T) {
	inTree(t, "by application", func(w *simulation, a, b, c *site) {
		a.retain("N/own", "x", persistently)
		b.retain("N/other", "x", persistently)
		c.readOnce()
		a.readOnce()
		a.clearTopic("N/#", "LOCAL")
		const command = "CLEAR TOPICSTR('N/#') CLRTYPE(RETAINED) APPLNAME('any') SCOPE(GLOBAL)"
		if note := a.reply(command).Note; !strings.Contains(note, "No retained publication matched") || !strings.Contains(note, "for 1 topic ") {
			w.Errorf("the reply says: %s", note)
		}
		w.settle()
		w.allRetain("N/own", "", "B", "C")
		w.allRetain("N/other", "x", "B", "C")
		if again := a.reply(command); len(again.Msgs) != 1 || !strings.Contains(again.Note, "have been cleared globally before") {
			w.Errorf("a repeated clear says: %v %s", again.Msgs, again.Note)
		}
		a.retain("N/grown", "x", persistently)
		if mistyped := a.reply(command); len(mistyped.Msgs) != 2 || !strings.Contains(mistyped.Note, "folded to upper case") {
			w.Errorf("a clear for another application says: %v %s", mistyped.Msgs, mistyped.Note)
		}
		if note := a.reply("CLEAR TOPICSTR('N/b') CLRTYPE(RETAINED) SCOPE(GLOBAL)").Note; !strings.Contains(note, "end its string with /#") {
			w.Errorf("the clear of a branch's own topic says: %s", note)
		}
	})
}

func TestGlobalClearKeepsToWhatWasCounted(t *testing.T) {
	inTree(t, "publications that arrive during it stay", func(w *simulation, a, _, _ *site) {
		a.retainMany(3, persistently)
		a.clearTopic("N/0", "LOCAL")
		subs := a.m.Subscriptions()
		filter, err := pubsub.ParseFilter("N/#", pubsub.SchemeTopic)
		must(w, err)
		limit, listed := &qmgr.DiscardLimit{Max: 2, Counted: new(subs.Moment())}, subs.KnownTopics(filter)
		a.retain("N/0", "new", persistently)
		a.retain("N/1", "new", persistently)

		_, _, err = subs.ClearGlobally(filter, subs.KnownTopics(filter), limit)
		if !errors.As(err, new(qmgr.DiscardLimitError)) {
			w.Fatalf("a listing with uncounted publications gives %v", err)
		}
		removed, gone, err := subs.ClearGlobally(filter, listed, limit)
		must(w, err)
		if removed != 1 || gone != 0 {
			w.Errorf("it has removed %d publications, and cleared %d other topics", removed, gone)
		}
		w.equal("the values", []string{a.retained("N/0"), a.retained("N/1"), a.retained("N/2")}, "new", "new", "")
	})
}

func TestExpiryAfterTheCountDoesNotRefuseAGlobalClear(t *testing.T) {
	inTree(t, "with a subscribed neighbor", func(w *simulation, a, b, _ *site) {
		b.subscribe("S", "N/#")
		w.settle()
		a.retain("N/lasting", "x", persistently)
		a.retainForASecond("N/brief", "x")
		subs := a.m.Subscriptions()
		limit := &qmgr.DiscardLimit{Max: 2, Counted: new(subs.Moment())}
		w.settle()
		filter, err := pubsub.ParseFilter("N/#", pubsub.SchemeTopic)
		must(w, err)
		_, _, err = subs.ClearGlobally(filter, subs.KnownTopics(filter), limit)
		must(w, err)
		w.settle()
		w.allRetain("N/lasting", "", "A", "B")
	})
}
