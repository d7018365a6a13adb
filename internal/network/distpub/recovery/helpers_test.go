package recovery

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// situation is the state and the facts of one row. It starts as a re-created queue manager with incarnation 1 in epoch 30, which is
// not recovering. Its parent TOP and its child KID are recorded, and have not reported.
type situation struct {
	s State
	f Facts
	m *proxysub.Message
}

func newSituation() *situation {
	x := &situation{s: State{Self: 1, Remembers: 25, Original: 1}}
	x.f = Facts{Now: time.Unix(1000, 0), Parent: "TOP",
		Links: map[pubsub.Peer]Link{peer("TOP"): {Since: 20}, peer("KID"): {Since: 25}}}
	x.f.Hierarchy = hierarchy.State{Epoch: 30, Parent: hierarchy.Parent{Name: "TOP", Since: 20, Active: true},
		Children: []hierarchy.Child{{Name: "KID", Since: 25}}}
	return x
}

func (x *situation) step(e Event) (effects Effects) {
	x.s, effects = x.s.Step(e)
	return effects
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
		x := newSituation()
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

func describe(s State) string {
	r := s.Record(false)
	return fmt.Sprint(r.Phase, word(r.HoldIsOff, "moved"), word(r.Trusted, "trusted"), r.Predecessors, " remembers ", r.Remembers)
}

func holding(x *situation)   { x.s.Phase, x.s.Recovering = Holding, true }
func overdue(x *situation)   { x.s.Phase, x.s.Recovering = Overdue, true }
func resumable(x *situation) { x.s.Phase, x.s.Recovering, x.s.Resumable = Overdue, true, true }
func holdOn(x *situation)    { x.s.Original = 9 }
func holdOff(x *situation)   { x.s.Original, x.s.HoldIsOff = 9, true }
func trusted(x *situation)   { x.s.Trusted = true }
func recovered(x *situation) { x.s.Predecessors = []proxysub.Incarnation{7} }
func alone(x *situation) {
	x.f.Parent, x.f.Hierarchy, x.f.Links = "", hierarchy.State{}, map[pubsub.Peer]Link{}
}
func moving(x *situation)     { x.f.Hierarchy.Old = hierarchy.Parent{Name: "OLD", Since: 5, Active: true} }
func parentDown(x *situation) { x.f.ParentDown = true }
func surveyed(x *situation)   { x.s = x.s.survey(x.f) }
func inquired(x *situation)   { x.step(Inquire{Enabled: true, Facts: x.f}) }
func frozen(x *situation)     { x.step(Inquire{Facts: x.f}) }
func receipt(x *situation)    { x.m.Update, x.m.Receipt = nil, &proxysub.Receipt{} }

func heard(x *situation) {
	_, linked := x.f.Links[x.m.Sender()]
	x.step(Heard{x.m, linked})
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
func denied(name string) change              { return func(x *situation) { x.step(Denied{name}) } }
func askAgain(name string) change {
	return func(x *situation) { x.s = x.s.withProgress(name, unasked) }
}
func reached(queue, manager string) change {
	return func(x *situation) { x.step(Inquire{true, []Channel{{queue, manager}}, x.f}) }
}
func reachedWhileFrozen(x *situation) { x.step(Inquire{false, []Channel{{"X", "Y"}}, x.f}) }
func link(name string, l Link) change {
	return func(x *situation) { x.f.Links[peer(name)] = l }
}
func reported(name string) change     { return link(name, Link{Reported: true}) }
func timeLeft(d time.Duration) change { return func(x *situation) { x.s.Deadline = x.f.Now.Add(d) } }

func partner(name string) change {
	return func(x *situation) { x.f.Partners = []Partner{{Name: name}} }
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
	x.f.Clusters = []Cluster{{Name: "C", Complete: true, Members: 2}}
}

func compared(x *situation)        { x.f.Clusters[0].Compared = true }
func otherRepository(x *situation) { x.f.Clusters[0].AwaitsRepository = true }
func incomplete(x *situation)      { x.f.Clusters[0].Complete = false }
func noMembers(x *situation)       { x.f.Clusters[0].Members = 0 }
func topicHost(x *situation)       { x.f.Clusters[0].HostsTopics = true }

func noPartners(x *situation) { x.f.Partners = nil }

func timeIsUp(x *situation) {
	timeLeft(0)(x)
	x.step(Tick{x.f})
}
