package recovery_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// situation is the state and the facts of one row. It starts as a re-created queue manager with incarnation 1 in epoch 30, which is
// not recovering. Its parent TOP and its child KID are recorded, and have not reported.
type situation struct {
	s recovery.State
	f recovery.Facts
	m *proxysub.Message
}

type change = func(*situation)

type row struct {
	why   string
	given []change
	want  string
}

func given(changes ...change) []change { return changes }

func check(t *testing.T, decide func(*situation) string, rows []row) {
	t.Helper()
	for _, r := range rows {
		x := &situation{s: recovery.State{Recovery: proxysub.Recovery{Self: 1, Remembers: 25}, Original: 1}}
		x.f = recovery.Facts{Now: time.Unix(1000, 0), Parent: "TOP",
			Links: map[pubsub.Peer]recovery.Link{peer("TOP"): {Since: 20}, peer("KID"): {Since: 25}}}
		x.f.Hierarchy = hierarchy.State{Epoch: 30, Parent: hierarchy.Parent{Name: "TOP", Since: 20, Active: true},
			Children: []hierarchy.Child{{Name: "KID", Since: 25}}}
		for _, c := range r.given {
			c(x)
		}
		if got := strings.Join(strings.Fields(decide(x)), " "); got != r.want {
			t.Errorf("%s:\n got %s\nwant %s", r.why, got, r.want)
		}
	}
}

// peer reads NAME or NAME@CLUSTER.
func peer(text string) pubsub.Peer {
	name, cluster, _ := strings.Cut(text, "@")
	return pubsub.Peer{QMgr: name, Cluster: cluster}
}

func names(peers []pubsub.Peer) (list []string) {
	for _, p := range peers {
		list = append(list, strings.TrimSuffix(p.QMgr+"@"+p.Cluster, "@"))
	}
	return list
}

func word(set bool, text string) string {
	if set {
		return " " + text + " "
	}
	return " "
}

func describe(r proxysub.Recovery) string {
	return fmt.Sprint(r.Phase, word(r.Moved, "moved"), word(r.Trusted, "trusted"), r.Predecessors, " remembers ", r.Remembers)
}

func holding(x *situation)   { x.s.Phase, x.f.Queued = proxysub.Holding, true }
func overdue(x *situation)   { x.s.Phase = proxysub.Overdue }
func resumable(x *situation) { x.s.Phase, x.s.Resumable = proxysub.Overdue, true }
func holdOn(x *situation)    { x.s.Original = 9 }
func holdOff(x *situation)   { x.s.Original, x.s.Moved = 9, true }
func trusted(x *situation)   { x.s.Trusted = true }
func recovered(x *situation) { x.s.Predecessors = []proxysub.Incarnation{7} }
func queued(x *situation)    { x.f.Queued = true }
func alone(x *situation) {
	x.f.Parent, x.f.Hierarchy, x.f.Links = "", hierarchy.State{}, map[pubsub.Peer]recovery.Link{}
}
func moving(x *situation)     { x.f.Hierarchy.Old = hierarchy.Parent{Name: "OLD", Since: 5, Active: true} }
func parentDown(x *situation) { x.f.ParentDown = true }
func surveyed(x *situation)   { x.s = x.s.Survey(x.f) }
func asked(x *situation)      { x.s, _ = x.s.Inquire(x.f, true) }
func frozen(x *situation)     { x.s, _ = x.s.Inquire(x.f, false) }
func receipt(x *situation)    { x.m.Update, x.m.Receipt = nil, &proxysub.Receipt{} }

func heard(x *situation) {
	_, linked := x.f.Links[x.m.Sender()]
	x.s = x.s.Heard(x.m, linked)
}

func joining(x *situation) {
	x.f.Hierarchy.Parent.Active = false
	delete(x.f.Links, peer("TOP"))
}

func refused(x *situation) {
	joining(x)
	x.f.Hierarchy.Parent.Since = 0
}

func parent(name string) change              { return func(x *situation) { x.f.Parent = name } }
func remembers(epoch hierarchy.Epoch) change { return func(x *situation) { x.s.Remembers = epoch } }
func dismissed(name string) change           { return func(x *situation) { x.s.Dismissed = []string{name} } }
func denied(name string) change              { return func(x *situation) { x.s = x.s.Denied(name) } }
func askAgain(name string) change            { return func(x *situation) { x.s = x.s.AskAgain(name) } }
func reached(queue, manager string) change {
	return func(x *situation) { x.s, _ = x.s.Reached(queue, manager, x.f) }
}
func link(name string, l recovery.Link) change {
	return func(x *situation) { x.f.Links[peer(name)] = l }
}
func reported(name string) change     { return link(name, recovery.Link{Reported: true}) }
func timeLeft(d time.Duration) change { return func(x *situation) { x.f.Deadline = x.f.Now.Add(d) } }

func partner(name string) change {
	return func(x *situation) { x.f.Partners = []recovery.Partner{{Name: name}} }
}

func unserved(x *situation) { x.f.Partners[0].Unserved = true }

func gone(name string) change {
	return func(x *situation) { x.f.Hierarchy.Former = []hierarchy.Former{{Name: name, Gone: true}} }
}

func message(from string, to proxysub.Incarnation, epoch hierarchy.Epoch) change {
	return func(x *situation) {
		x.m = &proxysub.Message{From: peer(from).QMgr, Cluster: peer(from).Cluster, To: to, Update: &proxysub.Update{Epoch: epoch}}
	}
}

// inCluster leaves it holding, with only cluster C, whose directory is complete and has two members.
func inCluster(x *situation) {
	alone(x)
	holding(x)
	x.f.Clusters = []recovery.Cluster{{Name: "C", Complete: true, Members: 2}}
}

func compared(x *situation)        { x.f.Clusters[0].Compared = true }
func otherRepository(x *situation) { x.f.Clusters[0].AwaitsRepository = true }
func incomplete(x *situation)      { x.f.Clusters[0].Complete = false }
func noMembers(x *situation)       { x.f.Clusters[0].Members = 0 }
func topicHost(x *situation)       { x.f.Clusters[0].HostsTopics = true }
