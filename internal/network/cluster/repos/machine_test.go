package repos

import (
	"fmt"
	"reflect"
	"runtime/debug"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(1000) // the simulations allocate much and keep little
	m.Run()
}

func TestFiftyMembersConvergeAfterRandomFaults(t *testing.T) {
	seeds := uint64(testtier.Rounds(10, 1000))
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulate(t, 50, seed) })
	}
}

// Faults hit the same member more often in a small cluster.
func TestFiveMembersConvergeAfterRandomFaults(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulate(t, 5, seed) })
	}
}

func simulate(t *testing.T, members int, seed uint64) {
	t.Parallel()
	w := newNetwork(t, members, seed)
	w.faulty = true
	for range 150 {
		w.disturb()
		w.deliver(w.random.IntN(2 * members))
		w.tick(time.Second)
	}
	w.faulty = false
	for _, n := range w.nodes {
		if n.partition = 0; n.machine == nil {
			w.start(n)
		}
	}
	w.settle()
	for _, n := range w.nodes { // the operator brings back the removed members
		if _, removed := w.nodes[0].local.Marks[n.qmid]; removed || !n.machine.Joined() {
			w.start(n)
			w.run(2, time.Second)
			w.step(n, Refresh{})
		}
	}
	w.settle()
	w.wantConverged(w.nodes...)
	before := w.sent
	if w.settle(); w.sent != before {
		t.Fatalf("%d messages were sent after convergence", w.sent-before)
	}
}

// disturb makes one random change or fault.
func (w *network) disturb() {
	n, other := w.nodes[w.random.IntN(len(w.nodes))], w.nodes[w.random.IntN(len(w.nodes))]
	if w.random.IntN(5) == 0 {
		n = w.nodes[w.random.IntN(2)]
	}
	queue := fmt.Sprint("Q", w.random.IntN(4))
	switch action := w.random.IntN(14); {
	case n.machine == nil:
		w.start(n)
	case action == 0:
		n.machine = nil
	case action == 1:
		n.partition = w.random.IntN(2)
	case action == 2:
		n.backup = n.clone()
	case action == 3:
		w.restore(n)
	case action == 4:
		w.step(n, Refresh{Repositories: !n.full})
	case action == 5:
		w.step(n, Suspend(w.random.IntN(2) == 0))
	case action == 6 && other != n:
		w.step(n, Connected{other.qmid})
	case action == 7 && !other.full:
		w.step(n, Remove{other.qmid})
	case action == 8:
		delete(n.queues, queue)
		w.define(n)
	default:
		n.queues[queue] = fmt.Sprint(w.random.Int())
		w.define(n)
	}
}

func settled(t *testing.T) (w *network, last *node) {
	w = newNetwork(t, 4, 1)
	w.settle()
	return w, w.nodes[3]
}

func TestMemberLeavesAndRejoins(t *testing.T) {
	w, n := settled(t)
	n.left = true
	w.define(n)
	w.settle()
	w.wantConverged(w.nodes[:3]...)
	if len(n.sets) != 1 {
		t.Errorf("the member still stores %d sets", len(n.sets))
	}
	n.left = false
	w.define(n)
	w.settle()
	w.wantConverged(w.nodes...)
}

func TestRecreatedMemberReplacesItsPredecessor(t *testing.T) {
	w, n := settled(t)
	n.qmid = "M3_2"
	w.create(n)
	w.start(n)
	w.settle()
	w.wantConverged(w.nodes...)
	w.wantLog(w.nodes[2], "using QMID M3_2 and ignoring M3_1")
}

func TestRemovedMemberIsToldAndItsAddressDropped(t *testing.T) {
	w, n := settled(t)
	w.step(w.nodes[0], Remove{n.qmid})
	w.settle()
	w.wantLog(n, "removed from the cluster")
	w.wantConverged(w.nodes[:3]...)
	if contacts := w.nodes[0].machine.Contacts(); len(contacts) > 0 {
		t.Errorf("the full repository still has a channel to %v", contacts)
	}
}

func TestSilentMemberIsRemovedAndRejoinsByItself(t *testing.T) {
	w, n := settled(t)
	machine := n.machine
	n.machine = nil
	w.run(89*24, time.Hour)
	w.wantLog(w.nodes[0], "M3 has been silent for 2 days")
	if w.nodes[2].sets[machine.Own().QMID] == nil {
		t.Fatal("removed before 90 days")
	}
	w.run(2*24, time.Hour)
	w.wantConverged(w.nodes[:3]...)
	w.start(n)
	w.settle()
	w.wantConverged(w.nodes...)
}

func TestFullRepositoriesThatRemovedEachOtherForSilenceRejoin(t *testing.T) {
	for _, partitions := range [][]int{{0, 1}, {0, 1, 0, 0}, {0, 1, 0, 1}, {0, 1, 1, 0}, {0, 1, 2, 3}} {
		for seed := range uint64(3) {
			w := newNetwork(t, len(partitions), seed)
			w.settle()
			for i, n := range w.nodes {
				n.partition = partitions[i]
			}
			w.run(100*24, time.Hour)
			w.wantLog(w.nodes[0], "removing M1_1")
			w.wantLog(w.nodes[1], "removing M0_1")
			for _, n := range w.nodes {
				n.partition = 0
			}
			w.run(60, time.Minute)
			w.wantConverged(w.nodes...)
		}
	}
}

func TestNothingExpiresWhileFullRepositoriesAreDown(t *testing.T) {
	w, n := settled(t)
	w.nodes[0].machine, w.nodes[1].machine = nil, nil
	before := w.sent
	for i := range 200 {
		n.queues["Q"] = fmt.Sprint(i)
		w.define(n)
		w.run(1, day)
	}
	if len(n.sets) != 4 || w.sent-before != 4 {
		t.Errorf("%d sets are left and %d messages were sent, want 4 sets and one message per peer", len(n.sets), w.sent-before)
	}
}

func TestChangeTravelsAsDelta(t *testing.T) {
	w, n := settled(t)
	n.queues["Q"] = "new"
	w.define(n)
	if got := w.flight[0].message.Changes[0].Put; !reflect.DeepEqual(got, Records{{"Q/Q", "new"}}) {
		t.Errorf("sent %v", got)
	}
}

func TestTwinIsReportedAndSlowsDown(t *testing.T) {
	w, n := settled(t)
	base := uint64(w.now.UnixMilli())
	for i := range uint64(10) {
		w.step(n, &Message{Type: Digest, From: w.nodes[0].machine.Own().Contact(), Rival: Stamp{Version: base + 100*(i+1)}})
	}
	w.wantLog(n, "another queue manager is running with QMID M3_1")
	if got := n.machine.Own().Stamp.Version; got != base+100*maxJumps+1 {
		t.Errorf("version %d", got)
	}
}

func TestPartialRepositoryCannotRelay(t *testing.T) {
	w, n := settled(t)
	forged := Change{Member: w.nodes[0].machine.Own().Member, Stamp: Stamp{Version: maxCounter}}
	w.step(n, &Message{Type: Update, From: w.nodes[2].machine.Own().Contact(), Changes: []Change{forged}})
	w.wantLog(n, "not a full repository")
	w.wantConverged(w.nodes...)
}

func sampleUpdate(queues int) *Message {
	s := &Set{Member: Member{QMID: "B_1", Name: "B", Full: true}, Records: Records{{"C/B", "CONNAME=b&HBINT=1"}}}
	for i := range queues {
		s.Records = append(s.Records, Record{fmt.Sprintf("Q/%05d", i), "PUT=DISABLED"})
	}
	s.Stamp = Stamp{1, hash(s.Member, s.Records)}
	return &Message{Type: Update, Cluster: "C", From: s.Contact(), Seq: 1, Changes: []Change{changeOf(nil, s)}}
}

func TestLargeMessageArrivesOnlyWhenComplete(t *testing.T) {
	want := sampleUpdate(3000)
	parts, err := Split(want.Encode())
	if err != nil || len(parts) < 3 {
		t.Fatalf("%d parts, %v", len(parts), err)
	}
	var a Assembler
	var got []*Message
	for _, attempt := range [][][]byte{parts[1:], parts[:2], parts} {
		for _, part := range attempt {
			if m, err := a.Add(part); err != nil {
				t.Fatal(err)
			} else if m != nil {
				got = append(got, m)
			}
		}
	}
	if !reflect.DeepEqual(got, []*Message{want}) {
		t.Errorf("got %d messages, want exactly the one sent", len(got))
	}
}

func FuzzReceive(f *testing.F) {
	for _, kind := range []Type{Update, Digest, Ack} {
		m := sampleUpdate(2)
		m.Type, m.Stamps, m.Marks = kind, map[string]Stamp{"A_1": {2, 3}}, map[string]Mark{"A_2": {Joins: 1}}
		parts, _ := Split(m.Encode())
		f.Add(parts[0])
	}
	f.Fuzz(func(t *testing.T, part []byte) {
		msg, _ := new(Assembler).Add(part)
		if msg == nil {
			return
		}
		now, own := time.Unix(1e9, 0), Records{{"C/A", ""}}
		m := New("C", "A_1", "A", nil, Local{}, now)
		m.Step(now, Define{Full: true, Records: own})
		m.Step(now, msg)
		m.Step(now.Add(day), Tick{Waiting: func(Address) bool { return false }})
		if !reflect.DeepEqual(m.Own().Records, own) {
			t.Errorf("a message changed the own records to %v", m.Own().Records)
		}
	})
}

func TestUpdatePassesAChannelThatRestartsForEachMessage(t *testing.T) {
	w := newNetwork(t, 2, 1)
	w.settle()
	owner, other := w.nodes[0], w.nodes[1]
	w.step(owner, Connected{other.qmid})
	owner.queues["NEW"] = "value"
	w.define(owner)
	for range 10 {
		w.step(owner, Connected{other.qmid})
		w.deliver(1)
	}
	w.wantConverged(owner, other)
}

func TestOneRefreshRejoinsAMemberThatHasForgottenItsLastRemoval(t *testing.T) {
	w, n := settled(t)
	step := func(n *node, e Event) { w.step(n, e); w.settle() }
	step(w.nodes[0], Remove{n.qmid})
	n.backup = n.clone()
	step(n, Refresh{})
	step(w.nodes[0], Remove{n.qmid})
	w.restore(n)
	step(n, Refresh{})
	w.wantConverged(w.nodes...)
}

func TestLateRefreshOfARemovedMemberIsLogged(t *testing.T) {
	w, n := settled(t)
	w.step(n, Refresh{})
	w.step(w.nodes[0], Remove{n.qmid})
	w.settle()
	w.wantLog(w.nodes[0], "M3 (QMID M3_1) has rejoined after its removal")
}

func TestLateMessageDoesNotBringBackAnOldAddress(t *testing.T) {
	w, n := settled(t)
	w.step(n, Repeat{})
	late := w.flight[0]
	w.step(n, Define{Records: Records{{ReceiverKey + n.name, "moved"}}})
	w.settle()
	w.step(late.to, late.message)
	if got := late.to.machine.Contact(n.qmid).Receivers[0].Value; got != "moved" {
		t.Errorf("the address is %q", got)
	}
}

func TestUpdateFromBeforeARestoreUndoesNoLaterOne(t *testing.T) {
	w, n := settled(t)
	n.backup = n.clone()
	for i := range 5 {
		n.queues["Q"] = fmt.Sprint(i)
		w.define(n)
	}
	late := &Message{Type: Update, Seq: 1, From: n.machine.Own().Contact(), Changes: []Change{changeOf(nil, n.machine.Own())}}
	w.restore(n)
	n.queues["Q"] = "after the restore"
	w.define(n)
	w.settle()
	w.step(w.nodes[0], late)
	w.wantConverged(w.nodes...)
}

func TestDigestFromBeforeARestoreHidesNoMissingUpdate(t *testing.T) {
	w, n := settled(t)
	owner := w.nodes[2]
	for _, backedUp := range w.nodes {
		backedUp.backup = backedUp.clone()
	}
	owner.queues["Q"] = "after the backup"
	w.define(owner)
	w.settle()
	w.step(n, Repeat{})
	late := w.flight
	w.flight, owner.partition = nil, 1
	for _, restored := range []*node{w.nodes[0], w.nodes[1], n} {
		restored.disk, restored.machine = restored.backup.clone(), nil
	}
	for _, restored := range []*node{w.nodes[0], w.nodes[1], n} {
		w.start(restored)
	}
	w.settle()
	for _, p := range late {
		w.step(p.to, p.message)
	}
	w.run(1, time.Second)
	owner.partition = 0
	w.step(owner, Repeat{})
	w.settle()
	w.wantConverged(w.nodes...)
}

func TestMessagesInOrderCauseNoFurtherDigest(t *testing.T) {
	w, n := settled(t)
	w.step(n, Repeat{})
	before := w.sent
	w.settle()
	if replies := w.sent - before; replies != 2 {
		t.Errorf("two digests caused %d messages, want their two replies", replies)
	}
}

func TestExchangeEndsAfterAllClocksGoBack(t *testing.T) {
	w, n := settled(t)
	w.now = w.now.Add(-10 * time.Minute)
	for _, member := range w.nodes {
		w.step(member, Repeat{})
	}
	n.queues["Q"] = "new"
	w.define(n)
	w.run(1, time.Second) // fails if the traffic does not stop
	w.wantConverged(w.nodes...)
}
