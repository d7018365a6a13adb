package qmgr

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// refusedCopies says what becomes of a copy that its queue refuses. A row is a delivery rule, a kind of subscription and USEDLQ, and
// a column is an occasion for a copy. Each cell holds for a full, a disabled and a deleted queue.
//
// A number is the reason code of the call, after which nothing has happened. A "dropped" copy is not counted as a discard.
// "qos" is a dead letter if the copy is persistent, and otherwise a discard.
const refusedCopies = `
subscription            live    gathered late     prepared retained system
ALL/durable/NO          2502    2502     2003     dead     2526     dropped
ALL/durable/YES         dead    dead     dead     dead     dead     dropped
ALL/nondurable/NO       2502    2502     2003     dead     2526     dropped
ALL/nondurable/YES      dead    dead     dead     dead     dead     dropped
ALL/session/NO          2502    2502     2003     dead     discard  dropped
ALL/session/YES         dead    dead     dead     dead     discard  dropped
ALLDUR/durable/NO       2502    2502     2003     dead     2526     dropped
ALLDUR/durable/YES      dead    dead     dead     dead     dead     dropped
ALLDUR/nondurable/NO    discard discard  discard  discard  2526     dropped
ALLDUR/nondurable/YES   dead    dead     dead     dead     dead     dropped
ALLDUR/session/NO       discard discard  discard  discard  discard  dropped
ALLDUR/session/YES      qos     qos      qos      qos      discard  dropped
ALLAVAIL/durable/NO     discard discard  discard  discard  2526     dropped
ALLAVAIL/durable/YES    dead    dead     dead     dead     dead     dropped
ALLAVAIL/nondurable/NO  discard discard  discard  discard  2526     dropped
ALLAVAIL/nondurable/YES dead    dead     dead     dead     dead     dropped
ALLAVAIL/session/NO     discard discard  discard  discard  discard  dropped
ALLAVAIL/session/YES    qos     qos      qos      qos      discard  dropped
`

// refusedCopiesWithoutDEADQ is the same table for a queue manager without a DEADQ, where a dead letter is on the last resort.
const refusedCopiesWithoutDEADQ = `
subscription            live    gathered late     prepared retained system
ALL/durable/NO          2502    2502     2003     dead     2526     dropped
ALL/durable/YES         2502    2502     2003     dead     2526     dropped
ALL/nondurable/NO       2502    2502     2003     dead     2526     dropped
ALL/nondurable/YES      2502    2502     2003     dead     2526     dropped
ALL/session/NO          2502    2502     2003     dead     discard  dropped
ALL/session/YES         2502    2502     2003     dead     discard  dropped
ALLDUR/durable/NO       2502    2502     2003     dead     2526     dropped
ALLDUR/durable/YES      2502    2502     2003     dead     2526     dropped
ALLDUR/nondurable/NO    discard discard  discard  discard  2526     dropped
ALLDUR/nondurable/YES   discard discard  discard  discard  2526     dropped
ALLDUR/session/NO       discard discard  discard  discard  discard  dropped
ALLDUR/session/YES      qos     qos      qos      qos      discard  dropped
ALLAVAIL/durable/NO     discard discard  discard  discard  2526     dropped
ALLAVAIL/durable/YES    discard discard  discard  discard  2526     dropped
ALLAVAIL/nondurable/NO  discard discard  discard  discard  2526     dropped
ALLAVAIL/nondurable/YES discard discard  discard  discard  2526     dropped
ALLAVAIL/session/NO     discard discard  discard  discard  discard  dropped
ALLAVAIL/session/YES    discard discard  discard  discard  discard  dropped
`

// copyRig has one subscription of some kind.
type copyRig struct {
	*rig
	kind       string
	persistent bool
	queue      string
	handle     Handle // of the queue
	subscriber *TopicClient
	obstruct   func(*copyRig)
}

func (r *copyRig) persistence(md *mqi.MD) {
	if md.Persistence = mqi.MQPER_NOT_PERSISTENT; r.persistent {
		md.Persistence = mqi.MQPER_PERSISTENT
	}
}

// session connects as an MQTT client does, and creates its queue.
func (r *rig) session() (*TopicClient, string, Handle) {
	r.t.Helper()
	c, err := r.m.subs.ConnectTopicClient(bg, admin, ConnectOptions{ApplName: "device"})
	wantRC(r.t, err, 0)
	box := Inbox{Durable: true, Shared: true}
	h, err := c.OpenInbox(bg, &box)
	wantRC(r.t, err, 0)
	return c, box.Name, h
}

// subscribe creates the subscription, and then has its queue refuse messages.
func (r *copyRig) subscribe(topic string, options int32) (hsub Handle) {
	var err error
	if r.kind == "session" {
		r.subscriber, r.queue, r.handle = r.session()
		hsub, err = r.subscriber.SubscribeInbox(bg, InboxSub{Name: "S", Filter: topic, Inbox: r.queue, Durable: true, Retained: true})
	} else {
		r.ok("DEFINE QLOCAL(Q)")
		if r.kind == "durable" {
			options |= mqi.MQSO_DURABLE
		}
		r.queue, r.handle = "Q", openFor(r.t, r.c, "Q", mqi.MQOO_OUTPUT)
		_, hsub, err = r.c.Subscribe(bg, subSD(topic, mqi.MQSO_CREATE|options, named("S")), r.handle)
	}
	wantRC(r.t, err, 0)
	r.obstruct(r)
	return hsub
}

var obstructions = map[string]func(*copyRig){
	"full":     func(r *copyRig) { r.ok("ALTER QLOCAL(" + r.queue + ") MAXDEPTH(0)") },
	"disabled": func(r *copyRig) { r.ok("ALTER QLOCAL(" + r.queue + ") PUT(DISABLED)") },
	"deleted": func(r *copyRig) { // DELETE QLOCAL refuses a queue that is open
		wantRC(r.t, r.m.dropDynamic(bg, r.m.Lookup(ClassQueue, r.queue).Queue), 0)
	},
}

var copyOccasions = map[string]func(r *copyRig) error{
	"live": func(r *copyRig) error {
		r.subscribe("t", 0)
		return tryPub(r.c, "t", "x", 0, r.persistence)
	},
	"gathered": func(r *copyRig) error { // as it can be: otherwise the copies are made at once
		r.subscribe("t", 0)
		md, pmo := mqi.DefaultMD(), putOptions(mqi.MQPMO_ASYNC_RESPONSE)
		r.persistence(&md)
		h := r.openTopic(r.c, "t")
		r.c.Gather()
		err := r.c.PutBy(bg, r, h, &md, &pmo, []byte("x"), false)
		wantRC(r.t, r.c.Deliver(r), 0)
		return err
	},
	"late": func(r *copyRig) error {
		publisher := r.connectAs("publisher")
		wantRC(r.t, tryPub(publisher, "t", "x", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT, r.persistence), 0)
		r.subscribe("t", 0)
		return publisher.Commit(bg)
	},
	"prepared": func(r *copyRig) error { // a late copy that cannot fail the commit
		publisher := r.connectAs("publisher")
		wantXA(r.t, publisher.XAOpen(bg, ""), XAOK)
		wantXA(r.t, publisher.XAStart(bg, xid("1"), TMNoFlags), XAOK)
		wantRC(r.t, tryPub(publisher, "t", "x", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT, r.persistence), 0)
		wantXA(r.t, publisher.XAEnd(bg, xid("1"), TMSuccess), XAOK)
		wantXA(r.t, publisher.XAPrepare(bg, xid("1")), XAOK)
		r.subscribe("t", 0)
		wantXA(r.t, publisher.XACommit(bg, xid("1"), TMNoFlags), XAOK)
		return nil
	},
	"retained": func(r *copyRig) error {
		hsub := r.subscribe("t", mqi.MQSO_PUBLICATIONS_ON_REQUEST)
		if r.kind != "session" {
			r.pub("t", "x", mqi.MQPMO_RETAIN, r.persistence)
			return r.c.SubRequest(bg, hsub, mqi.MQSR_ACTION_PUBLICATION, &mqi.SRO{Version: 1})
		}
		entry := r.m.Lookup(ClassSub, "S").sub.Load()
		cfg := *cfgOf(entry)
		cfg.reqOnly = true // so that the put makes no copy
		entry.Owner.(*subState).cfg.Store(&cfg)
		r.pub("t", "x", mqi.MQPMO_RETAIN, r.persistence)
		u := &uow{}
		if _, rc := r.m.subs.sendRetained(u, entry, r.m.subs.retain.Last()); rc != 0 {
			return mqi.E("MQSUB", "t", rc)
		}
		return r.m.commit(u)
	},
	"system": func(r *copyRig) error {
		const topic = "$SYS/MQ/INFO/QMGR/QM1/Monitor/CPU/SystemSummary"
		r.subscribe(topic, 0)
		return r.m.PublishSystem(SystemPublication{Topic: topic, Body: []byte("x")})
	},
}

// fate says what has become of the one copy.
func (r *copyRig) fate(err error) string {
	ledger := r.m.Discards()
	dead, counted := r.depth(cmp.Or(r.m.deadLetters.deadQ(), LastResortQueue)), r.field("DISPLAY SBSTATUS(S) NUMMSGS", "NUMMSGS")
	discards := ledger.Count(discard.SubscriberUnavailable)
	if r.kind == "session" {
		discards = ledger.Count(discard.SessionFull)
	}
	switch state := fmt.Sprint(dead, " dead letters, ", discards, " discards, NUMMSGS ", counted); {
	case state == "0 dead letters, 0 discards, NUMMSGS 0" && err != nil:
		return fmt.Sprint(int(rcOf(err)))
	case err != nil:
		return state + " after " + err.Error()
	case state == "0 dead letters, 0 discards, NUMMSGS 0":
		return "dropped"
	case state == "0 dead letters, 1 discards, NUMMSGS 0":
		return "discard"
	case state == "1 dead letters, 0 discards, NUMMSGS 1":
		return "dead"
	default:
		return state
	}
}

func TestRefusedCopies(t *testing.T) { checkRefusedCopies(t, refusedCopies, "DLQ") }

func TestRefusedCopiesWithoutDEADQ(t *testing.T) {
	checkRefusedCopies(t, refusedCopiesWithoutDEADQ, "")
}

func checkRefusedCopies(t *testing.T, table, deadQ string) {
	tableCells(t, table, 3*3*2, len(copyOccasions), func(t *testing.T, row, occasion, want string) {
		parts := strings.Split(row, "/")
		rule, kind, useDLQ := parts[0], parts[1], parts[2]
		for name, obstruct := range obstructions {
			for _, persistent := range []bool{false, true} {
				want := want
				if want == "qos" {
					want = map[bool]string{true: "dead", false: "discard"}[persistent]
				}
				r := &copyRig{rig: newRig(t, started), kind: kind, persistent: persistent, obstruct: obstruct}
				r.ok("DEFINE QLOCAL(DLQ)")
				r.ok("ALTER QMGR DEADQ('" + deadQ + "')")
				r.ok(fmt.Sprintf("ALTER TOPIC(SYSTEM.BASE.TOPIC) PMSGDLV(%s) NPMSGDLV(%[1]s) USEDLQ(%s)", rule, useDLQ))
				if got := r.fate(copyOccasions[occasion](r)); got != want {
					t.Errorf("%s queue, persistent %t: got %s, want %s", name, persistent, got, want)
				}
			}
		}
	})
}

// receive delivers a message that carries a publication, as the distributor does.
func (r *rig) receiveRemote(p *publication) {
	r.t.Helper()
	_, data := p.messageFor(pubsub.Forward{})
	remote, err := DecodePublication(data)
	wantRC(r.t, err, 0)
	_, err = r.c.ReceivePublication(remote, Attempt{Expiry: -1, Route: func(string, []pubsub.Peer) []pubsub.Forward { return nil }})
	wantRC(r.t, err, 0)
	wantRC(r.t, r.c.Commit(bg), 0)
}

func (r *rig) remotePublication(topic, text string) *publication {
	head := r.m.distributorHead()
	head.MD.MsgSeqNumber = 1
	return newPublication(r.m, topic, head, []byte(text))
}

func TestARetainedPublicationOutOfScopeIsNotCounted(t *testing.T) {
	r := newRig(t, started)
	p := r.remotePublication("t", "x")
	p.opts = mqi.MQPMO_RETAIN
	r.receiveRemote(p)
	for scope, want := range map[string]string{"QMGR": "0", "ALL": "1"} {
		r.ok("DEFINE QLOCAL(" + scope + ")")
		r.ok(fmt.Sprintf("DEFINE SUB(%s) TOPICSTR('t') DEST(%[1]s) SUBSCOPE(%[1]s)", scope))
		depth, counted := fmt.Sprint(r.depth(scope)), r.field("DISPLAY SBSTATUS("+scope+") NUMMSGS", "NUMMSGS")
		if depth != want || counted != want {
			t.Errorf("SUBSCOPE(%s): depth %s and NUMMSGS %s, want %s", scope, depth, counted, want)
		}
	}
}
