package isolation_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// layout is a kind of network.
type layout struct {
	name                   string
	build                  func(*testing.T) network
	messages, publications route
	backlog                int // just below half of any transmission queue that the members share
}

var layouts = []layout{
	{"hierarchy", hierarchy, alongTheTree, alongTheTree, 150},
	{"cluster", cluster("DIRECT"), directly, directly, 150},
	{"cluster with a topic host", cluster("TOPICHOST"), directly, throughA, 150},
	{"group", group, directly, alongTheTree, 2300},
}

func TestStoppedMemberHoldsUpNobodyElse(t *testing.T) {
	testtier.Long(t)
	for _, l := range layouts {
		for _, stopped := range names {
			t.Run(l.name+" without "+stopped, func(t *testing.T) {
				testnet.Simulate(t, func(t *testing.T) { (&outage{t, l, l.build(t), stopped}).run() })
			})
		}
	}
}

// outage is the stop of one member.
type outage struct {
	*testing.T
	layout
	w       network
	stopped string
}

func (o *outage) run() {
	running := others(o.stopped)
	for _, name := range names {
		o.w[name].MQSC("DEFINE QLOCAL(NEWS)\nDEFINE QLOCAL(VALUES)\nDEFINE SUB(NEWS) TOPICSTR('t/news') DEST(NEWS)")
	}
	o.greet()
	o.w[o.stopped].Stop()
	backlog := numbered(o.backlog)
	o.w[running[0]].Put("TO."+o.stopped, backlog...)

	// Nobody subscribes to the values yet, so each must be resent.
	for _, from := range running {
		for _, to := range others(from) {
			o.w[from].Put("TO."+to, from)
		}
		o.publish(from, "t/news", 0)
		o.publish(from, "t/value/"+from, mqi.MQPMO_RETAIN)
	}
	time.Sleep(settleTime)
	for _, name := range running {
		o.subscribeToValues(name)
	}
	time.Sleep(settleTime)
	for _, name := range running {
		o.expectFromEach(name, false)
		o.checkView(name, o.stopped)
	}

	o.w[o.stopped].Start()
	o.subscribeToValues(o.stopped)
	time.Sleep(3 * settleTime)
	for _, name := range running {
		o.expectFromEach(name, true)
	}
	o.expect(o.stopped, "NEWS", running)
	o.expect(o.stopped, "VALUES", running)
	o.expect(o.stopped, "IN."+o.stopped, slices.Concat(backlog, running))
	for _, name := range names {
		o.expect(name, "DLQ", nil)
		o.checkView(name, "")
	}
}

// greet sends a message between each two members, so that those of a cluster know each other.
func (o *outage) greet() {
	time.Sleep(settleTime)
	for _, from := range names {
		for _, to := range others(from) {
			o.w[from].Put("TO."+to, from)
		}
	}
	time.Sleep(settleTime)
	for _, name := range names {
		o.expect(name, "IN."+name, others(name))
	}
}

// publish publishes the member's name.
func (o *outage) publish(member, topic string, flags int32) {
	c := o.w[member].Connect()
	defer c.Close()
	must(o.T, c.Publish(o.Context(), topic, persistent(member), mq.PubOptions{PutOptions: mq.PutOptions{Flags: flags}}))
}

func (o *outage) subscribeToValues(member string) {
	o.w[member].MQSC("DEFINE SUB(VALUES) TOPICSTR('t/value/#') DEST(VALUES)")
}

// expectFromEach requires a message, a publication and a retained value from the running members. If heldUp is set, those are the ones
// whose route passes through the stopped member, and otherwise all others.
func (o *outage) expectFromEach(member string, heldUp bool) {
	o.Helper()
	senders := func(r route, candidates []string) []string {
		return slices.DeleteFunc(candidates, func(from string) bool {
			return from == o.stopped || slices.Contains(r(from, member), o.stopped) != heldUp
		})
	}
	o.expect(member, "IN."+member, senders(o.messages, others(member)))
	o.expect(member, "NEWS", senders(o.publications, slices.Clone(names)))
	o.expect(member, "VALUES", senders(o.publications, slices.Clone(names)))
}

// expect takes the messages of a queue, which may be in any order.
func (o *outage) expect(member, queue string, want []string) {
	o.Helper()
	got := slices.Sorted(slices.Values(o.w[member].Drain(queue)))
	if want = slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
		o.Errorf("%s on %s has %d messages, and not %d:\n got %.200s\nwant %.200s", queue, member, len(got), len(want),
			fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (o *outage) checkView(member, stopped string) {
	o.Helper()
	checkView(o.T, o.w[member], o.messages, stopped)
}

// checkView requires that qmgrd network has a report of exactly the members that it can reach, and marks the stopped one, if there is one.
func checkView(t *testing.T, from *testnet.Node, r route, stopped string) {
	t.Helper()
	view, states := from.Network(), map[string]netview.State{}
	for _, m := range view.Managers {
		states[m.Name] = m.State
	}
	for _, name := range names {
		state, listed := states[name]
		reachable := !slices.Contains(r(from.Name, name), stopped)
		if reported := listed && state != netview.Unknown; reported != reachable || name == stopped && !listed {
			t.Errorf("%s shows %s as %q:\n%s", from.Name, name, state, view.Text(0))
		}
	}
}

func numbered(n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprint(i))
	}
	return texts
}

func TestBacklogOfOneMemberDoesNotHideTheOthers(t *testing.T) {
	testtier.Long(t)
	for name, build := range map[string]func(*testing.T) network{clusterQueue: cluster("DIRECT"), groupQueue: group} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				w := build(t)
				(&outage{T: t, w: w}).greet()
				w["D"].Stop()
				senders := []string{"A", "B"} // an answer also meets the backlog
				if name == groupQueue {
					w["A"].MQSC("ALTER QLOCAL(%s) QSGDISP(SHARED) MAXDEPTH(400)", groupQueue)
					senders = senders[:1]
				}
				for _, from := range senders {
					w[from].Put("TO.D", numbered(300)...)
				}
				time.Sleep(settleTime)
				checkView(t, w["A"], directly, "D")
				if name == groupQueue {
					w["B"].WaitTop("Half full", "for member D, which is not active", "qmgrd messages count B "+groupQueue+" --destination @D")
				}
			})
		})
	}
}
