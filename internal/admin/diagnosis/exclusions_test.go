package diagnosis

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// traced returns the events of some steps.
func (x *incident) traced(steps func()) (events []trace.Event) {
	reader, err := x.hub.Open(trace.Filter{}, time.Now)
	x.check(err)
	defer reader.Close()
	for steps(); !reader.Idle(); {
		events = append(events, *reader.Next(x.Context(), nil))
	}
	return events
}

// excludes checks the subscriptions that the trace shows to get no copy.
func (x *incident) excludes(steps func(), want map[string]discard.Reason) {
	x.Helper()
	got := map[string]discard.Reason{}
	for _, e := range x.traced(steps) {
		if e.Op == trace.Exclude {
			got[e.Subscription] = e.Cause
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		x.Errorf("excluded are %v, want %v", got, want)
	}
}

func (x *incident) mustSubscribe(topic, name string, options int32) {
	x.Helper()
	_, err := x.subscribe(topic, name, options)
	x.check(err)
}

// replay delivers a retained publication from another queue manager.
func (x *incident) replay(topic string, deliveredUpTo uint64) {
	head := msghead.Head{MD: mqi.DefaultMD(), PutNanos: 1}
	head.MD.Priority, head.MD.Persistence = 0, mqi.MQPER_NOT_PERSISTENT
	p, err := qmgr.DecodePublication(objdef.AppendText(objdef.AppendText([]byte{3, pubsub.MaxSubLevel}, topic), string(msghead.Encode(&head))))
	x.check(err)
	_, err = x.c.ReceivePublication(p, qmgr.Attempt{Expiry: -1, DeliveredUpTo: deliveredUpTo,
		Route: func(string, []pubsub.Peer) []pubsub.Forward { return nil }})
	x.check(err)
}

func TestTraceSaysWhyASubscriberGetsNothing(t *testing.T) {
	stage(t, "published here", func(x *incident) {
		x.mustSubscribe("a/b", "FIRST", 0)
		x.excludes(func() { x.check(x.put("a/b", 1)) }, map[string]discard.Reason{"SEL": discard.SelectorMismatch, "WILD": discard.WildcardBlocked,
			"REQ": discard.RequestOnly, "LOW": discard.SubLevel})
	}, "DEFINE QLOCAL(Q)", "DEFINE TOPIC(T) TOPICSTR('a/b') WILDCARD(BLOCK)", "DEFINE SUB(SEL) TOPICSTR('a/b') DEST(Q) SELECTOR('x = 1')",
		"DEFINE SUB(WILD) TOPICSTR('a/#') DEST(Q)", "DEFINE SUB(REQ) TOPICSTR('a/b') DEST(Q) REQONLY(YES)", "DEFINE SUB(LOW) TOPICSTR('a/b') DEST(Q) SUBLEVEL(0)")

	stage(t, "its own", func(x *incident) {
		x.mustSubscribe("a/b", "OWN", 0)
		x.excludes(func() {
			x.check(x.put("a/b", 1, func(_ *mqi.MD, pmo *mqi.PMO) { pmo.Options = mqi.MQPMO_NOT_OWN_SUBS }))
		},
			map[string]discard.Reason{"OWN": discard.OwnPublication})
	})

	stage(t, "a group", func(x *incident) {
		queue, err := x.tryOpen("Q", "", mqi.MQOO_INPUT_SHARED|mqi.MQOO_OUTPUT)
		x.check(err)
		for name, topic := range map[string]string{"EXACT": "a/b", "WIDE": "a/#"} {
			sd := mqi.DefaultSD()
			sd.ObjectString, sd.SubName, sd.SubCorrelID, sd.Options = topic, name, mqi.ID{1}, mqi.MQSO_CREATE|mqi.MQSO_GROUP_SUB|mqi.MQSO_SET_CORREL_ID
			_, _, err := x.c.Subscribe(x.Context(), &sd, queue)
			x.check(err)
		}
		x.excludes(func() { x.check(x.put("a/b", 1)) }, map[string]discard.Reason{"WIDE": discard.GroupDuplicate})
	}, "DEFINE QLOCAL(Q)")

	stage(t, "from another queue manager", func(x *incident) {
		x.mustSubscribe("a/b", "NEW", mqi.MQSO_NEW_PUBLICATIONS_ONLY)
		x.mustSubscribe("a/b", "LOCAL", mqi.MQSO_SCOPE_QMGR)
		x.excludes(func() { x.replay("a/b", 0) }, map[string]discard.Reason{"NEW": discard.NewOnly, "LOCAL": discard.SubscriptionScope})
		x.excludes(func() { x.replay("closed/b", 0) }, map[string]discard.Reason{"": discard.SubscriptionScope})
		x.mustSubscribe("a/c", "OLD", 0)
		x.excludes(func() { x.replay("a/c", x.m.Subscriptions().Serial()) }, map[string]discard.Reason{"OLD": discard.RetainedEarlier})
	}, "DEFINE TOPIC(T) TOPICSTR('closed') SUBSCOPE(QMGR)")

	t.Run("expired, but not yet removed", func(t *testing.T) {
		x := &incident{T: t}
		var err error
		x.m, err = qmgrtest.Open(qmgr.Options{Trace: &x.hub}) // it removes no subscription before it starts
		x.check(err)
		defer x.m.Stop(t.Context(), store.Immediate)
		x.c = x.connect(auth.System("ann"))
		x.run("DEFINE QLOCAL(Q)", "DEFINE SUB(S) TOPICSTR('a/b') DEST(Q) EXPIRY(1)")
		time.Sleep(time.Second / 10)
		x.excludes(func() { x.check(x.put("a/b", 1)) }, map[string]discard.Reason{"S": discard.SubscriptionExpired})
	})
}

func TestTraceShowsWhoCreatesTopics(t *testing.T) {
	stage(t, "open and subscribe", func(x *incident) {
		var got []string
		for _, e := range x.traced(func() {
			_, err := x.tryOpen("a/b", "", mqi.MQOO_OUTPUT)
			x.check(err)
			x.mustSubscribe("a/c/#", "S", 0)
			x.check(x.put("a/b", 1))
		}) {
			got = append(got, fmt.Sprint(e.Op, " ", e.Topic, " ", e.Created, " ", e.Application, " ", e.Cause))
		}
		if want := []string{"open a/b 2 billing ", "subscribe a/c/# 1 billing ", "publish a/b 0 billing " + discard.NoSubscriber.String()}; !slices.Equal(got, want) {
			x.Errorf("got %q, want %q", got, want)
		}
	})
}
