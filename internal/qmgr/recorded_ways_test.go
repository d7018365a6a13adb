package qmgr

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const (
	withSub     = "DEFINE SUB(S) TOPICSTR('t') DEST(Q)\n"
	withDeadQ   = "DEFINE QLOCAL(DLQ)\nALTER QMGR DEADQ(DLQ)\n"
	withFullQ   = "DEFINE QLOCAL(FULL) MAXDEPTH(0)\n"
	withFullSub = withFullQ + "DEFINE SUB(S) TOPICSTR('t') DEST(FULL)\n"
	interceptor = "DEFINE SUB(FIRST) TOPICSTR('t') DEST(Q) SUBLEVEL(5)\n"
	withXmitQ   = "DEFINE QLOCAL(QM2) USAGE(XMITQ)\nDEFINE QREMOTE(R) RNAME(THERE) RQMNAME(QM2)\n"
)

// recordedWays is the table of TestEveryWayIsRecorded. After adding a row, run that test with -update, and check the new lines.
var recordedWays = []recordedWay{
	// Puts.
	{name: "put", do: func(r *recordedRig) { r.send("Q", 0, persistent) }},
	{name: "put, nonpersistent", do: func(r *recordedRig) { r.send("Q", 0) }},
	{name: "put and get, nonpersistent on a chosen queue", chooses: true, mqsc: "DEFINE QLOCAL(CHOSEN)", do: func(r *recordedRig) {
		for _, queue := range []string{"CHOSEN", "Q"} {
			r.send(queue, 0)
			r.fetch(queue, 0)
		}
	}},
	{name: "put through an alias", mqsc: "DEFINE QALIAS(A) TARGET(Q) OTELTRAC(ON)", do: func(r *recordedRig) { r.send("A", 0, persistent) }},
	{name: "put to a remote queue", mqsc: withXmitQ, do: func(r *recordedRig) { r.send("R", 0, persistent) }},
	{name: "put by a channel", do: func(r *recordedRig) {
		r.c = r.connectWith("mca", ConnectOptions{Caller: CallerForwarder, Channel: "QM2.QM1", Partner: "QM2"})
		r.send("Q", 0, persistent)
	}},
	{name: "MQPUT1", do: func(r *recordedRig) { r.put1("Q", 0) }},
	{name: "put to a distribution list", mqsc: "DEFINE QLOCAL(Q2)", do: func(r *recordedRig) {
		od := mqi.DefaultOD()
		od.Version, od.RecsPresent, od.ObjectRecords = 2, 2, []mqi.OR{{ObjectName: "Q"}, {ObjectName: "Q2"}}
		h, err := r.c.Open(bg, &od, mqi.MQOO_OUTPUT)
		r.check(err)
		r.put(r.c, h, "m", 0, persistent)
	}},
	{name: "put with a report", mqsc: "DEFINE QLOCAL(REPLY)",
		do: func(r *recordedRig) { r.send("Q", 0, persistent, asksFor(mqi.MQRO_COA)) }},
	{name: "put with a streaming copy", mqsc: "DEFINE QLOCAL(IN) STREAMQ(Q)", do: func(r *recordedRig) { r.send("IN", 0, persistent) }},
	{name: "put with a streaming copy on a topic", do: func(r *recordedRig) { r.send("IN", 0, persistent) },
		mqsc: withSub + "DEFINE SUB(PICKY) TOPICSTR('t') DEST(Q) SELECTOR('n > 3')\nDEFINE TOPIC(T) TOPICSTR('t')\n" +
			"DEFINE QALIAS(A) TARGTYPE(TOPIC) TARGET(T)\nDEFINE QLOCAL(IN) STREAMQ(A)"},
	{name: "put with a refused streaming copy", mqsc: withFullQ + "DEFINE QLOCAL(IN) STREAMQ(FULL)",
		do: func(r *recordedRig) { r.send("IN", 0, persistent) }},
	{name: "put without its trigger message", mqsc: "DEFINE QLOCAL(IN) TRIGGER TRIGTYPE(FIRST) INITQ(Q) PROCESS(NONE)",
		do: func(r *recordedRig) { r.send("IN", 0) }},
	{name: "put by an operator, nonpersistent", do: func(r *recordedRig) {
		r.c.ActAsOperator(history.Move)
		r.send("Q", 0)
	}},
	{name: "put that the store refuses", do: func(r *recordedRig) {
		r.fault.fail = func(*store.Tx) error { return errStoreRefuses }
		_, _ = tryPut(r.c, r.openQ(r.c, "Q", inOut), "m", 0, persistent)
		r.fault.fail = nil
	}},

	// Refused calls.
	{name: "refused MQPUT", mqsc: withFullQ, do: func(r *recordedRig) {
		_, err := tryPut(r.c, r.openQ(r.c, "FULL", inOut), "m", 0, persistent)
		wantRC(r.t, err, mqi.MQRC_Q_FULL)
	}},
	{name: "refused MQPUT, before it has a header", mqsc: "ALTER QLOCAL(Q) PUT(DISABLED)", do: func(r *recordedRig) {
		_, err := tryPut(r.c, r.openQ(r.c, "Q", inOut), "m", 0, persistent)
		wantRC(r.t, err, mqi.MQRC_PUT_INHIBITED)
	}},
	{name: "refused MQPUT1", do: func(r *recordedRig) { r.put1("NONE", mqi.MQRC_UNKNOWN_OBJECT_NAME) }},
	{name: "refused MQOPEN", do: func(r *recordedRig) {
		od := mqi.DefaultOD()
		od.ObjectName = "NONE"
		_, err := r.c.Open(bg, &od, inOut)
		wantRC(r.t, err, mqi.MQRC_UNKNOWN_OBJECT_NAME)
	}},
	{name: "refused MQGET", mqsc: "ALTER QLOCAL(Q) GET(DISABLED)", do: func(r *recordedRig) {
		_, _, err := tryGet(r.c, r.openQ(r.c, "Q", inOut), 0)
		wantRC(r.t, err, mqi.MQRC_GET_INHIBITED)
	}},
	{name: "refused MQSUB", mqsc: "DEFINE TOPIC(T) TOPICSTR('t') SUB(DISABLED)", do: func(r *recordedRig) {
		_, _, err := r.c.Subscribe(bg, subSD("t", mqi.MQSO_CREATE), r.openQ(r.c, "Q", inOut))
		wantRC(r.t, err, mqi.MQRC_SUB_INHIBITED)
	}},
	{name: "refused subscription of an MQTT session", mqsc: "DEFINE TOPIC(T) TOPICSTR('t') SUB(DISABLED)", do: func(r *recordedRig) {
		client, inbox, _ := r.session()
		wantRC(r.t, client.MaySubscribe("t", true, true), mqi.MQRC_SUB_INHIBITED)
		_, err := client.SubscribeInbox(bg, InboxSub{Name: "S", Filter: "t", Inbox: inbox, Durable: true})
		wantRC(r.t, err, mqi.MQRC_SUB_INHIBITED)
	}},
	{name: "refused MQCONN", do: func(r *recordedRig) {
		_, err := r.m.Connect(bg, auth.Identity{User: "stranger", UID: 1002}, ConnectOptions{ApplName: "amqsput"})
		wantRC(r.t, err, mqi.MQRC_NOT_AUTHORIZED)
	}},

	// Gets.
	{name: "get", before: withMessage(persistent), do: func(r *recordedRig) { r.fetch("Q", 0) }},
	{name: "get, nonpersistent", before: withMessage(), do: func(r *recordedRig) { r.fetch("Q", 0) }},
	{name: "get through an alias", mqsc: "DEFINE QALIAS(A) TARGET(Q) OTELTRAC(ON)", before: withMessage(persistent),
		do: func(r *recordedRig) { r.fetch("A", 0) }},
	{name: "get by an operator, nonpersistent", before: withMessage(), do: func(r *recordedRig) {
		r.c.ActAsOperator(history.Delete)
		r.fetch("Q", 0)
	}},
	{name: "browse", before: withMessage(persistent), do: func(r *recordedRig) { r.fetch("Q", mqi.MQGMO_BROWSE_FIRST) }},
	{name: "handoff", do: func(r *recordedRig) {
		getter := r.takes("Q", 100, 0)
		_, err := r.putBy("Q", "m", persistent)
		r.check(err)
		r.wantHandoffs(len(getter.got), 1)
	}},
	{name: "handoff, repeated on a chosen queue", chooses: true, mqsc: "DEFINE QLOCAL(CHOSEN)", do: func(r *recordedRig) {
		getter := r.keeps("CHOSEN")
		r.check(r.lends(r.openQ(r.c, "CHOSEN", mqi.MQOO_OUTPUT), "m"))
		r.putAgain([]byte("again"))
		r.wantHandoffs(len(getter.got), 2)
	}},

	// Units of work.
	{name: "commit", before: withMessage(persistent), do: func(r *recordedRig) { r.moveAndEnd("Q", "Q", r.commit) }},
	{name: "backout", before: withMessage(persistent), do: func(r *recordedRig) { r.moveAndEnd("Q", "Q", r.backout) }},
	{name: "commit with a discard", before: withMessage(persistent), do: func(r *recordedRig) {
		r.c.DiscardOnCommit(discard.Event{Reason: discard.Generated, Count: 1, Object: "Q"})
		r.moveAndEnd("Q", "Q", r.commit)
	}},
	{name: "get of the unit's own put", do: func(r *recordedRig) {
		r.c = r.connect()
		r.send("Q", syncPut, persistent)
		r.fetch("Q", syncGet)
		r.commit()
	}},
	{name: "XA commit", before: withMessage(persistent), do: func(r *recordedRig) {
		r.prepareMove()
		wantXA(r.t, r.c.XACommit(bg, xid("1"), TMNoFlags), XAOK)
	}},
	{name: "XA commit after a restart", onDisk: true,
		before: func(r *recordedRig) {
			r.send("Q", 0, persistent)
			r.prepareMove()
		},
		do: func(r *recordedRig) {
			r.restart(store.Immediate)
			wantXA(r.t, r.xaConnect().XACommit(bg, xid("1"), TMNoFlags), XAOK)
		}},

	// Queue-sharing groups.
	{name: "shared commit", inGroup: true, before: withSharedMessage,
		do: func(r *recordedRig) { r.moveAndEnd("SHARED", "SHARED", r.commit) }},
	{name: "shared backout", inGroup: true, before: withSharedMessage,
		do: func(r *recordedRig) { r.moveAndEnd("SHARED", "SHARED", r.backout) }},
	{name: "shared commit that the group refuses", inGroup: true, before: withSharedMessage, do: func(r *recordedRig) {
		r.group.refusal = backend.ErrUnavailable
		r.moveAndEnd("SHARED", "SHARED", func() { _ = r.c.Commit(bg) })
	}},
	{name: "intra-group put through etcd", inGroup: true, do: func(r *recordedRig) { r.sendInGroup(false) }},
	{name: "intra-group put, delivered directly", inGroup: true, do: func(r *recordedRig) { r.sendInGroup(true) }},
	{name: "put for a channel to another member", inGroup: true, mqsc: withXmitQ, do: func(r *recordedRig) { r.send("R", 0, persistent) }},

	// Publications.
	{name: "open of a topic, and MQSUB", do: func(r *recordedRig) {
		r.openTopic(r.c, "a/b")
		r.managed(r.c, "c", 0, named("S"))
	}},
	{name: "publication", mqsc: withSub, do: func(r *recordedRig) { r.pub("t", "m", 0, persistent) }},
	{name: "publication, nonpersistent", mqsc: withSub, do: func(r *recordedRig) { r.pub("t", "m", 0) }},
	{name: "publication, nonpersistent on a chosen topic", chooses: true, mqsc: "DEFINE SUB(S) TOPICSTR('chosen') DEST(Q)",
		do: func(r *recordedRig) { r.pub("chosen", "m", 0) }},
	{name: "publication, repeated on a chosen topic", chooses: true, do: func(r *recordedRig) {
		md, pmo := repeated()
		r.check(r.c.Put1By(bg, r, topicOD("other"), &md, &pmo, []byte("m")))
		if done, _ := r.c.Repeat(r, "chosen", []byte("m")); !done {
			r.pub("chosen", "m", 0)
		}
	}},
	{name: "publication under syncpoint", mqsc: withSub, do: func(r *recordedRig) {
		r.pub("t", "m", syncPut, persistent)
		r.commit()
		r.pub("t", "m", syncPut, persistent)
		r.backout()
	}},
	{name: "publication without a subscriber", do: func(r *recordedRig) { r.pub("t", "m", 0, persistent) }},
	{name: "publication that a selector rejects", mqsc: "DEFINE SUB(S) TOPICSTR('t') DEST(Q) SELECTOR('n > 3')",
		do: func(r *recordedRig) { r.pub("t", "m", 0, persistent) }},
	{name: "publication for a subscription on request", mqsc: "DEFINE SUB(S) TOPICSTR('t') DEST(Q) REQONLY(YES)",
		do: func(r *recordedRig) { r.pub("t", "m", 0) }},
	{name: "publication behind WILDCARD(BLOCK)",
		mqsc: "DEFINE TOPIC(T) TOPICSTR('a/t') WILDCARD(BLOCK)\nDEFINE SUB(S) TOPICSTR('#') DEST(Q)",
		do:   func(r *recordedRig) { r.pub("a/t", "m", 0) }},
	{name: "publication for a lower SUBLEVEL", mqsc: withSub + interceptor, do: func(r *recordedRig) { r.pub("t", "m", 0) }},
	{name: "publication for a proxy, intercepted", mqsc: interceptor, before: withProxy, do: func(r *recordedRig) { r.pub("t", "m", 0) }},
	{name: "publication for a proxy, with a local scope", before: withProxy,
		do: func(r *recordedRig) { r.pub("t", "m", mqi.MQPMO_SCOPE_QMGR) }},
	{name: "publication for a group of subscriptions",
		before: func(r *recordedRig) {
			for _, topic := range []string{"a/t", "a/#"} {
				sd := subSD(topic, mqi.MQSO_CREATE|mqi.MQSO_GROUP_SUB|mqi.MQSO_SET_CORREL_ID, named(topic))
				sd.SubCorrelID = mqi.ID{7}
				_, _, err := r.c.Subscribe(bg, sd, r.openQ(r.c, "Q", inOut))
				r.check(err)
			}
		},
		do: func(r *recordedRig) { r.pub("a/t", "m", 0) }},
	{name: "publication, handed off on a chosen topic", chooses: true, mqsc: "DEFINE SUB(S) TOPICSTR('chosen') DEST(Q)",
		do: func(r *recordedRig) {
			getter, md, pmo := r.takes("Q", 1000, 0), mqi.DefaultMD(), mqi.DefaultPMO()
			r.check(r.c.Put1By(bg, r, topicOD("chosen"), &md, &pmo, []byte("m")))
			r.wantHandoffs(len(getter.got), 1)
		}},
	{name: "publication, gathered on a chosen topic", chooses: true, mqsc: "DEFINE SUB(S) TOPICSTR('chosen') DEST(Q)",
		do: func(r *recordedRig) {
			r.gathers(r.openTopic(r.c, "chosen"), nil, "m")
			if r.c.Gathered() != 1 {
				r.t.Error("the publication was not gathered")
			}
			r.check(r.c.Deliver(r))
		}},
	{name: "retained copy", before: func(r *recordedRig) { r.pub("t", "m", mqi.MQPMO_RETAIN, persistent) },
		do: func(r *recordedRig) { r.ok("DEFINE SUB(S) TOPICSTR('t') DEST(Q)") }},
	{name: "late copy", do: func(r *recordedRig) {
		r.pub("t", "m", mqi.MQPMO_RETAIN|syncPut, persistent)
		r.ok("DEFINE SUB(S) TOPICSTR('t') DEST(Q)")
		r.commit()
	}},
	{name: "dead-lettered copy", mqsc: withDeadQ + withFullSub, do: func(r *recordedRig) { r.pub("t", "m", 0, persistent) }},
	{name: "dead-lettered copy, nonpersistent", mqsc: withDeadQ + withFullSub + "DEFINE TOPIC(T) TOPICSTR('t') NPMSGDLV(ALL) USEDLQ(YES)",
		do: func(r *recordedRig) { r.pub("t", "m", 0) }},
	{name: "discarded copy", mqsc: withFullSub + "DEFINE TOPIC(T) TOPICSTR('t') PMSGDLV(ALLAVAIL) USEDLQ(NO)",
		do: func(r *recordedRig) { r.pub("t", "m", 0, persistent) }},
	{name: "copy for another queue manager", do: (*recordedRig).forward},
	{name: "refused copy for another queue manager", mqsc: withDeadQ + "ALTER QLOCAL(" + PublicationQueue + ") MAXDEPTH(0)",
		do: (*recordedRig).forward},
	{name: "publication from outside the scope", mqsc: "DEFINE TOPIC(T) TOPICSTR('t') SUBSCOPE(QMGR)", do: func(r *recordedRig) {
		p := &RemotePublication{Topic: "t", head: &msghead.Head{MD: mqi.DefaultMD()}, body: []byte("m"), level: pubsub.MaxSubLevel}
		_, err := r.c.ReceivePublication(p, Attempt{Expiry: -1})
		r.check(err)
		r.commit()
	}},

	{name: "dry runs, which keep their events to themselves", mqsc: withFullSub + "DEFINE TOPIC(U) TOPICSTR('u') SUBSCOPE(QMGR)",
		do: func(r *recordedRig) {
			var put, received DryRun
			md := mqi.DefaultMD()
			md.Persistence = mqi.MQPER_PERSISTENT
			_ = put.Put(bg, r.m, admin, topicOD("t"), &md, []byte("m")) // the subscriber's queue refuses it
			r.check(received.Receive(r.m, "u", nil))
			if len(put.Events) < 2 || len(received.Events) != 1 {
				r.t.Errorf("the dry runs have the events %v and %v", put.Events, received.Events)
			}
		}},

	// Expiry.
	{name: "expiry in the scan", before: withMessage(persistent, brief), do: (*recordedRig).scanLater},
	{name: "expiry in the scan, nonpersistent", before: withMessage(brief), do: (*recordedRig).scanLater},
	{name: "expiry with a report, nonpersistent", mqsc: "DEFINE QLOCAL(REPLY)", before: withMessage(brief, asksFor(mqi.MQRO_EXPIRATION)),
		do: (*recordedRig).scanLater},
	{name: "expiry at a get", before: withMessage(persistent, brief), do: func(r *recordedRig) {
		r.clk.Advance(time.Second)
		_, _, err := tryGet(r.c, r.openQ(r.c, "Q", inOut), 0)
		wantRC(r.t, err, mqi.MQRC_NO_MSG_AVAILABLE)
		q := r.m.Lookup(ClassQueue, "Q").Queue
		r.eventually("the message is removed", func() (removed bool) {
			counted := r.m.Discards().Count(discard.Expired) > 0
			q.under(func() { removed = counted && q.msgs.Uncommitted() == 0 })
			return removed
		})
	}},

	// Discards.
	{name: "CLEAR QLOCAL", before: withMessage(persistent), do: func(r *recordedRig) { r.ok("CLEAR QLOCAL(Q)") }},
	{name: "DELETE QLOCAL", before: withMessage(persistent), do: func(r *recordedRig) { r.ok("DELETE QLOCAL(Q) PURGE") }},
	{name: "reset", before: withMessage(persistent), do: func(r *recordedRig) { r.check(Reset(r.m)) }},
	{name: "backout after a reset", before: withMessage(persistent), do: func(r *recordedRig) {
		r.fetch("Q", syncGet)
		r.check(Reset(r.m))
		r.backout()
	}},
	{name: "stop", onDisk: true, mqsc: "ALTER QLOCAL(Q) NPMCLASS(NORMAL)", before: withMessage(), do: func(r *recordedRig) { r.stop() }},
	{name: "discard by a flow", do: func(r *recordedRig) {
		r.m.Discarded(discard.Event{Reason: discard.FlowRequestLate, Count: 1, Object: "FANOUT"})
	}},
	{name: "discard by a component", do: func(r *recordedRig) {
		r.m.Discarded(discard.Event{Reason: discard.FastInTransit, Count: 2, Object: "QM1.QM2"})
	}},
	{name: "dead letter", mqsc: withDeadQ, do: func(r *recordedRig) { r.undeliverable(0, false) }},
	{name: "dead letter under syncpoint", mqsc: withDeadQ, do: func(r *recordedRig) {
		r.undeliverable(0, true)
		r.commit()
	}},
	{name: "MQRO_DISCARD_MSG", do: func(r *recordedRig) { r.undeliverable(mqi.MQRO_DISCARD_MSG, false) }},
	{name: "rejected message", mqsc: "DEFINE QLOCAL(BACK)\nALTER QLOCAL(Q) BOQNAME(BACK)", before: withMessage(persistent),
		do: func(r *recordedRig) {
			r.fetch("Q", syncGet)
			d, err := r.c.Detach()
			r.check(err)
			_, err = r.c.RejectDetached(d, mqi.MQRC_BACKOUT_THRESHOLD_REACHED, mover.Policy{})
			r.check(err)
		}},
}

func brief(md *mqi.MD) { md.Expiry = 1 }

func asksFor(report int32) func(*mqi.MD) {
	return func(md *mqi.MD) { md.Report, md.ReplyToQ = report, "REPLY" }
}

// withMessage returns a step that puts a message on Q.
func withMessage(change ...func(*mqi.MD)) func(*recordedRig) {
	return func(r *recordedRig) { r.send("Q", 0, change...) }
}

func withProxy(r *recordedRig) {
	r.check(r.m.subs.AddProxies(bg, pubsub.Peer{QMgr: "QM2"}, []pubsub.Pattern{{Topic: "t"}}))
}

func withSharedMessage(r *recordedRig) { r.send("SHARED", 0, persistent) }

func (r *recordedRig) send(queue string, options int32, change ...func(*mqi.MD)) {
	r.t.Helper()
	h := r.openQ(r.c, queue, mqi.MQOO_OUTPUT)
	r.put(r.c, h, "m", options, change...)
	r.close(r.c, h, 0)
}

func (r *recordedRig) put1(queue string, want mqi.RC) {
	od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
	od.ObjectName, md.Persistence = queue, mqi.MQPER_PERSISTENT
	wantRC(r.t, r.c.Put1(bg, &od, &md, &pmo, []byte("m")), want)
}

func (r *recordedRig) fetch(queue string, options int32) {
	r.t.Helper()
	r.get(r.c, r.openQ(r.c, queue, inOut), options)
}

func (r *recordedRig) commit()  { r.check(r.c.Commit(bg)) }
func (r *recordedRig) backout() { r.check(r.c.Backout(bg)) }

// moveAndEnd gets a message and puts another under syncpoint, and then ends the unit of work.
func (r *recordedRig) moveAndEnd(from, to string, end func()) {
	r.fetch(from, syncGet)
	r.send(to, syncPut, persistent)
	end()
}

// prepareMove prepares an XA branch with a get and a put.
func (r *recordedRig) prepareMove() {
	wantXA(r.t, r.c.XAOpen(bg, ""), XAOK)
	wantXA(r.t, r.c.XAStart(bg, xid("1"), TMNoFlags), XAOK)
	r.moveAndEnd("Q", "Q", func() { wantXA(r.t, r.c.XAEnd(bg, xid("1"), TMSuccess), XAOK) })
	wantXA(r.t, r.c.XAPrepare(bg, xid("1")), XAOK)
}

func (r *recordedRig) sendInGroup(direct bool) {
	r.define("QLOCAL", xmitq.IGQQueue, "QSGDISP", "SHARED")
	r.group.direct = direct
	r.send(xmitq.IGQQueue, 0, persistent)
}

// forward publishes with a copy for another queue manager.
func (r *recordedRig) forward() {
	r.m.opt.Distributor.(*neighbor).on = true
	r.pub("t", "m", 0, persistent)
}

func (r *recordedRig) scanLater() {
	r.clk.Advance(time.Second)
	r.m.expireAll()
}

func (r *recordedRig) undeliverable(report int32, syncpoint bool) {
	md := mqi.DefaultMD()
	md.Persistence, md.Report, md.Priority = mqi.MQPER_PERSISTENT, report, 0
	r.check(disposeOf(r.c, &md, []byte("m"), "NONE", mqi.MQRC_UNKNOWN_OBJECT_NAME, syncpoint))
}

func (r *recordedRig) wantHandoffs(got, want int) {
	if got != want {
		r.t.Errorf("%d messages were handed off instead of %d", got, want)
	}
}

// disposeOf treats a message as one that a local queue has refused.
func disposeOf(c *Conn, md *mqi.MD, body []byte, queue string, why mqi.RC, syncpoint bool) error {
	_, err := c.Dispose(mover.Undelivered{MD: *md, Data: body, To: mover.Destination{Queue: queue}, Reason: why, NoSyncpoint: !syncpoint})
	return err
}
