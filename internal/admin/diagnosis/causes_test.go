package diagnosis

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// incident is a queue manager on a fake clock, and a connection of the application billing.
type incident struct {
	*testing.T
	m   *qmgr.Manager
	c   *qmgr.Conn
	log bytes.Buffer
	hub trace.Hub
}

func stage(t *testing.T, name string, steps func(*incident), commands ...string) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			x := &incident{T: t}
			x.m = qmgrtest.Start(t, qmgr.Options{Log: new(zerolog.New(zerolog.SyncWriter(&x.log))), Trace: &x.hub}, commands...)
			x.c = x.connect(auth.System("ann"))
			steps(x)
		})
	})
}

func (x *incident) check(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

func (x *incident) connect(id auth.Identity) *qmgr.Conn {
	c, err := x.m.Connect(x.Context(), id, qmgr.ConnectOptions{ApplName: "billing"})
	x.check(err)
	return c
}

func (x *incident) run(commands ...string) { qmgrtest.MustRun(x, x.m, "ann", commands...) }

// descriptor names a queue, or with a slash a topic string.
func descriptor(name string) *mqi.OD {
	od := mqi.DefaultOD()
	od.Version, od.ObjectName = 4, name
	if strings.Contains(name, "/") {
		od.ObjectType, od.ObjectName, od.ObjectString = mqi.MQOT_TOPIC, "", name
	}
	return &od
}

func (x *incident) tryOpen(name, selector string, options int32) (qmgr.Handle, error) {
	od := descriptor(name)
	od.SelectionString = selector
	return x.c.Open(x.Context(), od, options)
}

func (x *incident) consume(queue, selector string) qmgr.Handle {
	h, err := x.tryOpen(queue, selector, mqi.MQOO_INPUT_SHARED)
	x.check(err)
	return h
}

func (x *incident) put(name string, size int, edits ...func(*mqi.MD, *mqi.PMO)) error {
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	for _, edit := range edits {
		edit(&md, &pmo)
	}
	return x.c.Put1(x.Context(), descriptor(name), &md, &pmo, make([]byte, size))
}

func (x *incident) get(h qmgr.Handle, options int32, correlID mqi.ID) error {
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	md.CorrelID, gmo.Options, gmo.WaitInterval = correlID, options, mqi.MQWI_UNLIMITED
	_, _, err := x.c.Get(x.Context(), h, &md, &gmo, 1000)
	return err
}

func (x *incident) subscribe(topic, name string, options int32) (qmgr.Handle, error) {
	sd := mqi.DefaultSD()
	sd.ObjectString, sd.SubName, sd.Options = topic, name, mqi.MQSO_CREATE|mqi.MQSO_MANAGED|options
	_, h, err := x.c.Subscribe(x.Context(), &sd, 0)
	return h, err
}

func (x *incident) findings(admin bool) string {
	synctest.Wait()
	return fmt.Sprint(Abridge((&Examiner{Manager: x.m}).Examine(context.Background(), nil, admin)))
}

// names checks that one finding has the reason and matches the pattern.
func (x *incident) names(reason discard.Reason, pattern string) {
	x.Helper()
	for _, f := range (&Examiner{Manager: x.m}).Examine(context.Background(), nil, true) {
		if strings.Contains(f.Cause, reason.Text()) && strings.Contains(f.Cause, reason.Remedy()) && regexp.MustCompile(pattern).MatchString(fmt.Sprint(f)) {
			return
		}
	}
	x.Errorf("no finding has %s and %s: %s", reason, pattern, x.findings(true))
}

func (x *incident) healthy() {
	x.Helper()
	if got := x.findings(true); got != "[]" {
		x.Errorf("unexpected findings: %s", got)
	}
}

func TestWhyMessagesStay(t *testing.T) {
	stage(t, "a poison message", func(x *incident) {
		x.check(x.put("Q", 1))
		h := x.consume("Q", "")
		for range 7 {
			x.check(x.get(h, mqi.MQGMO_SYNCPOINT, mqi.ID{}))
			x.check(x.c.Backout(x.Context()))
		}
		x.check(x.get(h, mqi.MQGMO_SYNCPOINT, mqi.ID{})) // the queue now looks empty
		x.names(discard.BackedOut, `true queue Q Poison message .*backout count 7, by billing.*BOTHRESH\(5\) BOQNAME\(BACK\), which is not defined`)
		x.check(x.c.Commit(x.Context()))
		x.check(x.put("Q", 1))
		x.healthy()
	}, "DEFINE QLOCAL(Q) BOTHRESH(5) BOQNAME(BACK)")

	for queue, problem := range map[string]string{"DEAD": deadLetters, qmgr.PublicationQueue: heldUp} {
		stage(t, "repeated attempts on "+queue, func(x *incident) {
			x.check(x.put(queue, 1))
			h := x.consume(queue, "")
			for range 4 {
				x.check(x.get(h, mqi.MQGMO_SYNCPOINT, mqi.ID{}))
				x.check(x.c.Backout(x.Context()))
			}
			time.Sleep(heldAge + time.Second)
			if got := x.findings(true); !strings.Contains(got, problem) || strings.Contains(got, poisonMessage) {
				x.Errorf("want only %s: %s", problem, got)
			}
		}, "DEFINE QLOCAL(DEAD)", "ALTER QMGR DEADQ(DEAD)", "DEFINE QLOCAL("+qmgr.PublicationQueue+") REPLACE")
	}

	stage(t, "a selector", func(x *incident) {
		x.check(x.put("Q", 1))
		go x.get(x.consume("Q", "region = 'north'"), mqi.MQGMO_WAIT, mqi.ID{})
		time.Sleep(time.Second)
		x.names(discard.ConsumerSelects, "billing with the selector region = 'north'")
		if got := x.findings(false); strings.Contains(got, "north") || !strings.Contains(got, "billing with a selector") {
			x.Errorf("a user who is no administrator sees %s", got)
		}
	}, "DEFINE QLOCAL(Q)")

	stage(t, "a correlation id that is polled for", func(x *incident) {
		x.check(x.put("Q", 1))
		_ = x.get(x.consume("Q", ""), 0, mqi.ID{0xAB})
		time.Sleep(time.Second)
		x.names(discard.ConsumerSelects, "billing with the correlation id AB00")
	}, "DEFINE QLOCAL(Q)")

	stage(t, "a consumer that is not started", func(x *incident) {
		x.check(x.put("Q", 1))
		x.check(x.put("Q", 1))
		h := x.consume("Q", "")
		time.Sleep(time.Second)
		x.names(discard.ConsumerNotStarted, "billing is not started")
		x.check(x.get(h, 0, mqi.ID{}))
		x.healthy()
	}, "DEFINE QLOCAL(Q)")

	stage(t, "a buffer that is too short", func(x *incident) {
		x.check(x.put("Q", 1001))
		_ = x.get(x.consume("Q", ""), 0, mqi.ID{})
		time.Sleep(time.Second)
		x.names(discard.ConsumerBuffer, "queue Q Buffer too short .*billing")
	}, "DEFINE QLOCAL(Q)")

	stage(t, "an incomplete group", func(x *incident) {
		x.check(x.put("Q", 1, func(md *mqi.MD, _ *mqi.PMO) { md.Version, md.MsgFlags = 2, mqi.MQMF_MSG_IN_GROUP }))
		md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
		md.Version, gmo.Version, gmo.Options = 2, 2, mqi.MQGMO_ALL_MSGS_AVAILABLE
		_, _, _ = x.c.Get(x.Context(), x.consume("Q", ""), &md, &gmo, 1000)
		time.Sleep(time.Second)
		x.names(discard.ConsumerSelects, "billing waits until a group")
	}, "DEFINE QLOCAL(Q)")

	stage(t, "dead letters with several reasons", func(x *incident) {
		for _, rc := range slices.Concat(slices.Repeat([]mqi.RC{2085}, 80), slices.Repeat([]mqi.RC{2053}, 30)) {
			md := mqi.DefaultMD()
			md.Priority, md.Persistence = 0, mqi.MQPER_NOT_PERSISTENT
			x.check(qmgrtest.Dispose(x.c, &md, nil, "Q", "B", rc, false))
		}
		if got := x.findings(true); !strings.Contains(got, "include 2085 MQRC_UNKNOWN_OBJECT_NAME for Q at B, 2053 MQRC_Q_FULL for Q") {
			x.Error(got)
		}
	}, "ALTER QMGR DEADQ(SYSTEM.DEAD.LETTER.QUEUE)")

	stage(t, "dead letters", func(x *incident) {
		md := mqi.DefaultMD()
		md.Priority, md.Persistence = 0, mqi.MQPER_PERSISTENT
		x.check(qmgrtest.Dispose(x.c, &md, nil, "INIT", "B", mqi.MQFB_APPL_CANNOT_BE_STARTED, false))
		if got := x.findings(true); !strings.Contains(got, "include 265 MQFB_APPL_CANNOT_BE_STARTED for INIT at B") {
			x.Error(got)
		}
		if got := x.findings(false); strings.Contains(got, "INIT") {
			x.Errorf("a user who is no administrator sees %s", got)
		}
	}, "ALTER QMGR DEADQ(SYSTEM.DEAD.LETTER.QUEUE)")

	stage(t, "each trigger condition", func(x *incident) {
		x.check(x.put("Q", 1))
		x.names(discard.TriggerNoProcess, `PROCESS\(BILING\)`)
		if !strings.Contains(x.log.String(), "no trigger message for") {
			x.Errorf("log: %s", &x.log)
		}
		x.run("ALTER QLOCAL(Q) PROCESS(BILLING)")
		x.names(discard.TriggerNoInitQ, `INITQ\(INIT\)`)
		x.run("DEFINE QLOCAL(INIT) PUT(DISABLED)")
		x.names(discard.TriggerBadInitQ, `INITQ\(INIT\)`)
		x.run("ALTER QLOCAL(INIT) PUT(ENABLED)")
		x.names(discard.TriggerNoMonitor, `INITQ\(INIT\)`)
		x.check(x.get(x.consume("INIT", ""), 0, mqi.ID{}))
		x.names(discard.TriggerUnanswered, `PROCESS\(BILLING\)`)
		x.run("ALTER QLOCAL(Q) TRIGMPRI(5)")
		x.names(discard.TriggerTooFew, `TRIGMPRI\(5\)`)
		x.run("ALTER QLOCAL(Q) NOTRIGGER")
		x.names(discard.TriggerOff, "queue Q")
	}, "DEFINE PROCESS(BILLING)", "DEFINE QLOCAL(Q) TRIGGER PROCESS(BILING) INITQ(INIT)")

	stage(t, "an abandoned subscription", func(x *incident) {
		_, err := x.subscribe("news/#", "audit", mqi.MQSO_DURABLE)
		x.check(err)
		x.check(x.put("news/1", 1))
		x.check(x.c.Disconnect(x.Context()))
		time.Sleep(time.Hour)
		x.names(discard.SubscriptionUnused, `'audit' to topic 'news/#', last used 1h0m0s ago`)
	})

	stage(t, "expiry", func(x *incident) {
		for range 3 {
			x.check(x.put("Q", 1, func(md *mqi.MD, _ *mqi.PMO) { md.Expiry = 1 }))
		}
		time.Sleep(time.Hour)
		x.names(discard.Expired, "queue Q Expired count 3")
	}, "DEFINE QLOCAL(Q)")

	stage(t, "a growing branch", func(x *incident) {
		for i := range 2 * manyTopics { // the second put of each pair adds to a branch of its own
			x.check(x.put(fmt.Sprintf("orders/%d/new", i), 1))
			x.check(x.put(fmt.Sprintf("orders/%d/paid", i), 1))
		}
		if got := x.findings(false); !strings.Contains(got, "topic orders Growing billing has added 601 topics") || strings.Count(got, "Growing") != 1 {
			x.Error(got)
		}
		time.Sleep(time.Hour)
		x.healthy()
	})
}

func TestRefusalsAreCountedByReasonObjectAndApplication(t *testing.T) {
	persistent := func(md *mqi.MD, _ *mqi.PMO) { md.Persistence = mqi.MQPER_PERSISTENT }
	put := func(name string, size int) func(*incident) {
		return func(x *incident) { _ = x.put(name, size, persistent) }
	}
	subscribe := func(x *incident) { _, _ = x.subscribe("a/b", "S", mqi.MQSO_DURABLE|mqi.MQSO_RESUME) }
	retain := func(x *incident) {
		_ = x.put("a/b", 1, func(_ *mqi.MD, pmo *mqi.PMO) { pmo.Options = mqi.MQPMO_RETAIN })
	}
	for reason, c := range map[discard.Reason]struct {
		commands, object string
		call             func(*incident)
	}{
		discard.UnknownObject:      {"", "Q", put("Q", 1)},
		discard.UnknownAliasTarget: {"DEFINE QALIAS(Q) TARGET(NONE)", "Q", put("Q", 1)},
		discard.AliasTargetType:    {"DEFINE QALIAS(Q) TARGET(Q)", "Q", put("Q", 1)},
		discard.ModelQueue:         {"DEFINE QMODEL(Q)", "Q", put("Q", 1)},
		discard.NoRemoteName:       {"DEFINE QREMOTE(Q) RQMNAME(B)", "Q", put("Q", 1)},
		discard.UnknownRemoteQMgr:  {"DEFINE QREMOTE(Q) RNAME(R) RQMNAME(B)", "Q", put("Q", 1)},
		discard.UnknownXmitQ:       {"DEFINE QREMOTE(Q) RNAME(R) RQMNAME(B) XMITQ(X)", "Q", put("Q", 1)},
		discard.NotXmitQ:           {"DEFINE QREMOTE(Q) RNAME(R) RQMNAME(B);DEFINE QLOCAL(B)", "Q", put("Q", 1)},
		discard.PutDisabled:        {"DEFINE QLOCAL(Q) PUT(DISABLED)", "Q", put("Q", 1)},
		discard.QueueFull:          {"DEFINE QLOCAL(Q) MAXDEPTH(0)", "Q", put("Q", 1)},
		discard.NoSpace:            {"ALTER QMGR MAXMSGL(30000000);DEFINE QLOCAL(Q) MAXFSIZE(20) MAXMSGL(30000000)", "Q", put("Q", 21<<20)},
		discard.TooBigForQueue:     {"DEFINE QLOCAL(Q) MAXMSGL(1)", "Q", put("Q", 2)},
		discard.TooBigForQMgr:      {"ALTER QMGR MAXMSGL(32768)", "a/b", put("a/b", 40_000)},
		discard.PubSubDisabled:     {"ALTER QMGR PSMODE(DISABLED)", "a/b", put("a/b", 1)},
		discard.PublicationFailed:  {"DEFINE QLOCAL(Q) MAXDEPTH(0);DEFINE SUB(S) TOPICSTR('a/b') DEST(Q)", "a/b", put("a/b", 1)},
		discard.SubDisabled:        {"DEFINE TOPIC(T) TOPICSTR('a') SUB(DISABLED)", "a/b", subscribe},
		discard.NotDurable:         {"DEFINE TOPIC(T) TOPICSTR('a') DURSUB(NO)", "a/b", subscribe},
		discard.DurableLimit:       {"ALTER QLOCAL(SYSTEM.DURABLE.SUBSCRIBER.QUEUE) MAXDEPTH(1)", "a/b", subscribe},
		discard.MulticastOnly:      {"DEFINE TOPIC(T) TOPICSTR('a') MCAST(ONLY)", "a/b", subscribe},
		discard.RetainedUnreadable: {"ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) GET(DISABLED)", "a/b", subscribe},
		discard.RetainedLimit:      {"ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) MAXDEPTH(0)", "a/b", retain},
		discard.SubscriptionInUse:  {"", "a/b", func(x *incident) { subscribe(x); x.c = x.connect(auth.System("ann")); subscribe(x) }},
		discard.HandleLimit:        {"ALTER QMGR MAXHANDS(1);DEFINE QLOCAL(Q)", "Q", func(x *incident) { x.consume("Q", ""); put("Q", 1)(x) }},
		discard.GetDisabled:        {"DEFINE QLOCAL(Q) GET(DISABLED)", "Q", func(x *incident) { _ = x.get(x.consume("Q", ""), 0, mqi.ID{}) }},
		discard.SelectorSyntax:     {"DEFINE QLOCAL(Q)", "Q", func(x *incident) { _, _ = x.tryOpen("Q", "a = = 1", mqi.MQOO_BROWSE) }},
		discard.CallFailed:         {"DEFINE QLOCAL(Q)", "Q", func(x *incident) { _, _ = x.tryOpen("Q", "", 0) }},
		discard.ObjectInUse: {"DEFINE QLOCAL(Q)", "Q", func(x *incident) {
			x.consume("Q", "")
			_, _ = x.tryOpen("Q", "", mqi.MQOO_INPUT_EXCLUSIVE)
		}},
		discard.NotAuthorized: {"DEFINE QLOCAL(Q);SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('bob') AUTHADD(CONNECT)", "Q", func(x *incident) {
			x.c = x.connect(auth.Identity{User: "bob", UID: -1})
			put("Q", 1)(x)
		}},
		discard.NotPersistent: {"DEFINE QMODEL(M)", "Q", func(x *incident) {
			od := descriptor("M")
			od.DynamicQName = "Q"
			_, err := x.c.Open(x.Context(), od, mqi.MQOO_INPUT_SHARED)
			x.check(err)
			put("Q", 1)(x)
		}},
		discard.SyncpointLimit: {"ALTER QMGR MAXUMSGS(1);DEFINE QLOCAL(Q)", "Q", func(x *incident) {
			for range 2 {
				_ = x.put("Q", 1, func(_ *mqi.MD, pmo *mqi.PMO) { pmo.Options = mqi.MQPMO_SYNCPOINT })
			}
		}},
	} {
		stage(t, reason.String(), func(x *incident) {
			c.call(x)
			time.Sleep(time.Minute)
			x.names(reason, `object `+c.object+` Refused with \d+ MQ\w+ by billing got MQRC_\w+, count 1, last 1m0s ago`)
			time.Sleep(discard.RefusalWindow)
			if got := x.findings(true); strings.Contains(got, "Refused") {
				x.Errorf("an old refusal is still shown: %s", got)
			}
		}, strings.FieldsFunc(c.commands, func(r rune) bool { return r == ';' })...)
	}

	stage(t, "empty gets and probes are left out", func(x *incident) {
		_ = x.get(x.consume("Q", ""), 0, mqi.ID{})
		x.c = x.connect(auth.Identity{User: "bob", UID: -1})
		if _, err := x.tryOpen("SYSTEM.PROTECTION.POLICY.QUEUE", "", mqi.MQOO_BROWSE); err == nil {
			x.Fatal("the probe succeeded")
		}
		x.healthy()
	}, "DEFINE QLOCAL(Q)", "SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('bob') AUTHADD(CONNECT)")

	stage(t, "an unnamed subscription is shown by its identifier", func(x *incident) {
		_, err := x.subscribe("a/b", "", mqi.MQSO_NON_DURABLE)
		x.check(err)
		_ = x.put("a/b", 1)
		x.names(discard.QueueFull, "the copy for subscription [0-9A-F]{48} got")
	}, "ALTER QMODEL(SYSTEM.NDURABLE.MODEL.QUEUE) MAXDEPTH(0)")

	stage(t, "the holder of a queue that is not shared", func(x *incident) {
		x.consume("Q", "")
		_, _ = x.tryOpen("Q", "", mqi.MQOO_INPUT_SHARED)
		x.names(discard.ObjectInUse, "NOSHARE .* is open for billing")
	}, "DEFINE QLOCAL(Q) NOSHARE")

	stage(t, "only an administrator sees the names", func(x *incident) {
		_ = x.put("SECRET", 1)
		if got := x.findings(false); !strings.Contains(got, "Refused with 2085") || strings.Contains(got, "SECRET") || strings.Contains(got, "billing") {
			x.Error(got)
		}
	})

	stage(t, "a flood is limited", func(x *incident) {
		for i := range 2 * discard.MaxTallies {
			_ = x.put(fmt.Sprint("Q\x1b", i), 1)
		}
		kept, logged := len(x.m.Discards().Refusals()), strings.Count(x.log.String(), "refused with reason 2085")
		if kept != discard.MaxTallies || logged != 10 || strings.Contains(x.log.String(), `\u001b`) {
			x.Errorf("%d are kept, and the log is %s", kept, &x.log)
		}
	})
}
