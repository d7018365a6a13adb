package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// A story has fixed steps. The oracle judges it as it does a generated history.

func network(nodes ...nodeShape) shape {
	return shape{nodes: nodes, route: "DIRECT", high: true, deadQueue: true, latency: time.Millisecond, syncTime: time.Millisecond}
}

func (s shape) beside(bystanders ...bystander) shape {
	s.bystanders = bystanders
	return s
}

func (s shape) throughTopicHosts() shape {
	s.route = "TOPICHOST"
	return s
}

var (
	parentAndChild = network(nodeShape{}, nodeShape{})
	twoChildren    = network(nodeShape{}, nodeShape{}, nodeShape{})
	newcomer       = network(nodeShape{}, nodeShape{}, nodeShape{late: true})
	skewedMembers  = network(nodeShape{member: true, topicHost: true}, nodeShape{member: true, skew: 2 * time.Minute},
		nodeShape{member: true}, nodeShape{skew: time.Minute})
	repositories   = network(nodeShape{member: true, topicHost: true}, nodeShape{member: true})
	routedNewcomer = network(nodeShape{member: true, topicHost: true}, nodeShape{member: true}, nodeShape{late: true}).throughTopicHosts()
)

// put sends one message, and gives it time to arrive.
func (n *node) put(b burst) {
	b.from, b.count = n.index, 1
	check(n.w.send(b))
	time.Sleep(time.Second)
}

// undergo starts an operation, whose repair comes later.
func (n *node) undergo(operation string, lasts time.Duration) {
	n.w.step(step{operation: operation, node: n.index, lasts: lasts, pause: time.Second})
}

// operator lets a story use the parts of drills.
func (n *node) operator() action { return action{disturbance: &disturbance{node: n}, w: n.w} }

func (n *node) subscribeOnce(topic string) {
	n.insist("DEFINE SUB(BRIEF) DEST(SINK) TOPICSTR('" + topic + "')")
	time.Sleep(time.Second)
	n.insist("DELETE SUB(BRIEF)")
	time.Sleep(time.Second)
}

// moveToCutOffMember lets C join topic host A and move to B, while a publication without an epoch waits on B.
func (w *world) moveToCutOffMember(beforeRepair func()) {
	a, b, c := w.nodes[0], w.nodes[1], w.nodes[2]
	defer b.operator().part(cut, a).end()
	defer w.cut(a, b)()
	defer w.cut(b, a)()
	c.undergo(join, 0)
	b.put(burst{kind: published, persistent: true})
	c.undergo(move, 0)
	time.Sleep(time.Minute)
	beforeRepair()
	time.Sleep(time.Minute)
}

var stories = []struct {
	name  string
	shape shape
	steps func(w *world, a, b *node)
}{
	{"join-loses", newcomer, func(w *world, a, b *node) {
		a.insist("STOP CHANNEL(A.B)")
		w.nodes[2].undergo(join, 0)
		b.put(burst{kind: published, persistent: true})
		a.insist("START CHANNEL(A.B)")
	}},
	{"a first child joins and moves while a member is cut off from its topic host", routedNewcomer, func(w *world, _, _ *node) {
		w.moveToCutOffMember(func() {})
	}},
	{"the topic host restarts after a move to a cut-off member", routedNewcomer, func(w *world, a, _ *node) {
		w.moveToCutOffMember(func() { a.undergo(restart, 0) })
	}},
	{"the topic host crashes after a move to a cut-off member", routedNewcomer, func(w *world, a, _ *node) {
		w.moveToCutOffMember(func() { a.undergo(crash, 0) })
	}},
	{"a stop that waits for a start reports success", parentAndChild, func(w *world, _, b *node) {
		b.insist("STOP CHANNEL(A.B)")
		time.Sleep(time.Second)
		go b.insist("START CHANNEL(A.B)")
		time.Sleep(w.shape.syncTime / 2)
		err := b.try("STOP CHANNEL(A.B)")
		if err != nil {
			w.violate(failed, b, nil, "STOP CHANNEL: %v", err)
		}
		b.insist("START CHANNEL(A.B)")
	}},
	{"join-retained", newcomer, func(w *world, _, b *node) {
		b.put(burst{kind: retained, persistent: true})
		b.insist("STOP CHANNEL(B.A)")
		time.Sleep(time.Second)
		b.put(burst{kind: retained, persistent: true})
		w.nodes[2].undergo(join, 0)
		b.insist("START CHANNEL(B.A)")
	}},
	{"restart-revives", parentAndChild, func(_ *world, a, b *node) {
		b.put(burst{kind: retained})
		a.insist("ALTER QLOCAL(" + publicationQueue + ") GET(DISABLED)")
		b.put(burst{kind: retained})
		b.undergo(restart, 0)
		time.Sleep(2 * time.Minute)
		a.insist("ALTER QLOCAL(" + publicationQueue + ") GET(ENABLED)")
	}},
	{"restart-revives-from-a-former-subscriber", parentAndChild, func(w *world, a, b *node) {
		a.put(burst{kind: unwatched})
		b.subscribeOnce("t/unwatched/A")
		a.put(burst{kind: unwatched})
		a.undergo(restart, 0)
		w.settle()
		a.subscribeOnce("t/unwatched/A")
	}},
	{"publisher-gets-its-publication-back", parentAndChild, func(w *world, a, _ *node) {
		a.put(burst{kind: retained})
		a.undergo(restart, 0)
		w.settle()
		if a.retainedOn("t/state/A") == nil {
			w.violate(failed, a, nil, "its neighbor's copy has not returned")
		}
	}},
	{"removal-revives", parentAndChild, func(_ *world, a, b *node) {
		a.put(burst{kind: unwatched, persistent: true})
		b.subscribeOnce("t/unwatched/A")
		a.put(burst{kind: unwatched, persistent: true, expires: true})
		time.Sleep(2 * lifetime)
		a.subscribeOnce("t/unwatched/A")
	}},
	{"a copy expires while its sender's disk is full", parentAndChild, func(_ *world, a, _ *node) {
		a.put(burst{kind: retained, persistent: true})
		a.insist("STOP CHANNEL(A.B)")
		time.Sleep(time.Second)
		a.put(burst{kind: retained, persistent: true, expires: true})
		a.process.Load().disk.setFree(0)
		for names := 200; names > 0; { // uses up the log's allocated space
			if err := a.try("DEFINE NAMELIST(FILLER) REPLACE NAMES(" + strings.Repeat("A.NAME.THAT.TAKES.SPACE,", names-1) + "A)"); err != nil {
				names /= 2
			}
		}
		time.Sleep(2 * lifetime)
		a.process.Load().disk.setFree(-1)
		a.undergo(crash, 0)
		a.insist("START CHANNEL(A.B)")
	}},
	{"recreate-loses", twoChildren, func(w *world, a, b *node) {
		a.undergo(recreate, time.Minute)
		b.put(burst{kind: published, persistent: true})
		defer a.operator().part(cut, w.nodes[2]).end()
		defer w.cut(w.nodes[2], a)()
		time.Sleep(2 * time.Minute)
	}},
	{"a re-created child first joins another parent", twoChildren, func(w *world, a, _ *node) {
		c := w.nodes[2]
		c.undergo(recreate, time.Minute)
		defer w.cut(a, c)()
		a.put(burst{kind: published, persistent: true})
		time.Sleep(2 * time.Minute)
		w.operate(step{operation: move, node: c.index})
		for i := range 30 {
			check(w.send(burst{kind: published, from: i % len(w.nodes), count: 1, persistent: true}))
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(2 * time.Minute)
	}},
	{"a backup addresses a neighbor's earliest predecessor", parentAndChild.beside(silentPartner), func(w *world, a, b *node) {
		b.undergo(restore, 0) // takes the backup
		a.undergo(recreate, 0)
		a.undergo(recreate, 0)
		w.settle()
		b.operator().stopAndRestore(b.backup, false)
		time.Sleep(quietTime)
		w.publishEverywhere()
	}},
	{"a backup addresses a neighbor's undone restore", parentAndChild.beside(silentPartner), func(w *world, a, b *node) {
		a.undergo(restore, 0) // takes the backup
		w.settle()
		a.operator().stopAndRestore(a.backup, true)
		b.undergo(restore, 0)
		w.settle()
		a.operator().stopAndRestore(a.backup, true)
		w.settle()
		a.operator().stopAndRestore(a.backup, true)
		w.settle()
		b.operator().stopAndRestore(b.backup, false)
		time.Sleep(quietTime)
		w.publishEverywhere()
	}},
	{"move with slow and fast clocks", skewedMembers, func(w *world, _, _ *node) {
		w.operate(step{operation: move, node: 3})
		for i := range 60 {
			check(w.send(burst{kind: published, from: i % len(w.nodes), count: 1, persistent: true}))
			time.Sleep(10 * time.Millisecond)
		}
	}},
	{"a delayed message has no route at a stop", repositories, func(w *world, _, b *node) {
		b.put(burst{kind: delayed})
		b.undergo(leaveCluster, 20*time.Second)
		time.Sleep(10 * time.Second)
		b.undergo(restart, 0)
	}},
	{"typo-loses", parentAndChild, func(_ *world, a, b *node) {
		b.undergo(mistypeParent, time.Minute)
		a.put(burst{kind: published, persistent: true})
	}},
	{"result-queue", parentAndChild, func(w *world, a, b *node) {
		outage := w.begin(operationNamed(blockResultQueue), a, b)
		a.insist("ALTER QLOCAL(DONE) PUT(DISABLED)")
		a.put(burst{kind: booking})
		a.insist("ALTER QLOCAL(DONE) PUT(ENABLED)")
		outage.repaired = time.Now()
		time.Sleep(2 * aggregationTimeout)
	}},
}

// A story with the name of a known fault must show it. Once that entry is removed, the story guards the fix.
func TestStories(t *testing.T) {
	for _, s := range stories {
		t.Run(s.name, func(t *testing.T) {
			w := simulate(t, s.shape, func(w *world) { s.steps(w, w.nodes[0], w.nodes[1]) })
			used := w.mustPass(t, knownFaults)
			if slices.ContainsFunc(knownFaults, func(f knownFault) bool { return f.name == s.name }) && !used["known fault: "+s.name] {
				t.Errorf("the oracle does not see this fault; if it is fixed, remove it from knownFaults\n%s", w.history(false))
			}
		})
	}
}

func (w *world) mustPass(t *testing.T, faults []knownFault) (used map[string]bool) {
	t.Helper()
	failures, used := w.judge(faults)
	if len(failures) > 0 {
		t.Errorf("%s\n%s", w.history(false), w.report(failures))
	}
	return used
}

func TestIdleClusterSetsNoShortTimers(t *testing.T) {
	simulate(t, repositories, func(w *world) {
		time.Sleep(time.Minute)
		w.nodes[0].shortWaits.Store(0)
		time.Sleep(time.Hour)
		if count := w.nodes[0].shortWaits.Load(); count > 100 {
			t.Errorf("A polled %d times in an hour", count)
		}
	}).mustPass(t, nil)
}

// After 90 days, each has removed the other.
func TestFullRepositoriesRejoinAfterALongCut(t *testing.T) {
	testtier.Long(t)
	apart := time.Duration(testtier.Rounds(1, 92)) * day
	simulate(t, repositories, func(w *world) {
		w.limit.Reset(apart + 5*day)
		defer w.cut(w.nodes[0], w.nodes[1])()
		time.Sleep(apart)
	}).mustPass(t, nil)
}

// Each drill runs with one choice after another, until it has shown these states and used these excuses. An excuse for the hold off
// proves that the same steps would lose publications if the hold did not work.
func TestDrills(t *testing.T) {
	testtier.Long(t)
	member := nodeShape{member: true}
	for _, drill := range []struct {
		name  string
		shape shape
		want  []string
	}{
		{rehostDrill, twoChildren.beside(allBystanders...),
			[]string{punctualAfterRehost, restoredWithHold, restoredWithoutHold, guessDismissed}},
		{crowdingDrill, twoChildren, []string{waitedForRoom, roomMade, "only a tenth", "a silent neighbor can miss"}},
		{joinDrill, newcomer, []string{heldAfterJoin, "With the hold off, a forgotten child"}},
		{memberDrill, network(nodeShape{member: true, topicHost: true}, member, member, member),
			[]string{heldAfterMemberJoined, "With the hold off, a restored member"}},
		{lostControlDrill, twoChildren, []string{controlSentAgain}},
	} {
		t.Run(drill.name, func(t *testing.T) {
			t.Parallel()
			for choice := 0; len(drill.want) > 0 && !t.Failed(); choice++ {
				if choice == 20 {
					t.Fatalf("the drill never shows %q", drill.want)
				}
				w := plan{shape: drill.shape, steps: []step{{operation: drill.name, node: choice, seed: uint64(choice)}}}.run(t)
				shown := fmt.Sprint(w.mustPass(t, nil), w.reached)
				drill.want = slices.DeleteFunc(drill.want, func(text string) bool { return strings.Contains(shown, text) })
			}
		})
	}
}
