package admin_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// A command of a table: what must come of it. id "" means success; show is checked after it when not empty.
type step struct {
	cmd, id, show, want string
}

func runSteps(r *qmgrtest.Rig, list []step) {
	r.T.Helper()
	for _, s := range list {
		if s.id == "" {
			r.OK(s.cmd)
		} else {
			r.Refuse(s.id, s.cmd)
		}
		if s.show != "" {
			r.Want(s.show, s.want)
		}
	}
}

func TestQueueCommands(t *testing.T) {
	runSteps(qmgrtest.NewRig(t), []step{
		{cmd: "DEFINE QLOCAL(A) MAXDEPTH(42) DESCR('x')", show: "DISPLAY QLOCAL(A) MAXDEPTH DESCR", want: "QUEUE(A) TYPE(QLOCAL) DESCR(x) MAXDEPTH(42)"},
		{cmd: "DEFINE QLOCAL(A)", id: "AMQ8150E", show: "DISPLAY QLOCAL(A) MAXDEPTH", want: "QUEUE(A) TYPE(QLOCAL) MAXDEPTH(42)"},
		{cmd: "DEFINE QLOCAL(B) LIKE(A)", show: "DISPLAY QLOCAL(B) MAXDEPTH DESCR", want: "QUEUE(B) TYPE(QLOCAL) DESCR(x) MAXDEPTH(42)"},
		{cmd: "DEFINE QLOCAL(C) LIKE(NONE)", id: "AMQ8147E"},
		{cmd: "DEFINE QLOCAL(C) LIKE(SYSTEM.DEFAULT.ALIAS.QUEUE)", id: "AMQ8207E"},
		// REPLACE resets what is not named.
		{cmd: "DEFINE QLOCAL(A) REPLACE MAXMSGL(1000)", show: "DISPLAY QLOCAL(A) MAXDEPTH MAXMSGL DESCR", want: "QUEUE(A) TYPE(QLOCAL) DESCR( ) MAXDEPTH(5000) MAXMSGL(1000)"},
		// Defaults are those of the SYSTEM.DEFAULT object as it is now.
		{cmd: "ALTER QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE) MAXDEPTH(7)"},
		{cmd: "DEFINE QLOCAL(D)", show: "DISPLAY QLOCAL(D) MAXDEPTH", want: "QUEUE(D) TYPE(QLOCAL) MAXDEPTH(7)"},
		{cmd: "DELETE QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE)"},
		{cmd: "DEFINE QLOCAL(E)", show: "DISPLAY QLOCAL(E) MAXDEPTH", want: "QUEUE(E) TYPE(QLOCAL) MAXDEPTH(5000)"},
		// All queue kinds are one name space.
		{cmd: "DEFINE QALIAS(A) TARGET(B) REPLACE", id: "AMQ8207E"},
		{cmd: "DEFINE QMODEL(A)", id: "AMQ8150E"},
		{cmd: "ALTER QREMOTE(A) RNAME(X)", id: "AMQ8207E"},
		{cmd: "DELETE QALIAS(A)", id: "AMQ8207E", show: "DISPLAY QLOCAL(A) MAXMSGL", want: "QUEUE(A) TYPE(QLOCAL) MAXMSGL(1000)"},
		{cmd: "ALTER QLOCAL(A) NOSHARE TRIGGER GET(DISABLED)", show: "DISPLAY QLOCAL(A) SHARE TRIGGER GET", want: "QUEUE(A) TYPE(QLOCAL) GET(DISABLED) TRIGGER NOSHARE"},
		{cmd: "ALTER QLOCAL(NONE) MAXDEPTH(1)", id: "AMQ8147E"},
		{cmd: "DELETE QLOCAL(NONE)", id: "AMQ8147E"},
		{cmd: "DELETE QLOCAL(NONE) IGNSTATE(YES)"},
		{cmd: "CLEAR QLOCAL(A)"},
		{cmd: "CLEAR QLOCAL(NONE)", id: "AMQ8147E"},
		{cmd: "DEFINE QALIAS(AL) TARGQ(A)", show: "DISPLAY QUEUE(AL) TARGET", want: "QUEUE(AL) TYPE(QALIAS) TARGET(A)"},
		{cmd: "CLEAR QLOCAL(AL)", id: "AMQ8207E"},
		{cmd: "DEFINE QLOCAL(CL) CLUSTER(X) CLUSNL(Y)", id: "AMQ8203E"},
		{cmd: "DEFINE QLOCAL(CL) CLUSTER(X) USAGE(XMITQ)", id: "AMQ8203E"},
		{cmd: "DEFINE QLOCAL(CL) QDEPTHHI(10) QDEPTHLO(20)", id: "AMQ8203E"},
		{cmd: "DEFINE QLOCAL(CL) STREAMQ(CL)", id: "AMQ8203E"},
		{cmd: "DEFINE QLOCAL(SH) QSGDISP(SHARED) CFSTRUCT(APP1)", id: "AMQ8202E"},
		{cmd: "DEFINE QLOCAL(SH) CFSTRUCT(APP1)", show: "DISPLAY QLOCAL(SH) CFSTRUCT", want: "QUEUE(SH) TYPE(QLOCAL) CFSTRUCT(APP1)"},
		{cmd: "DELETE QLOCAL(A)"},
		{cmd: "DISPLAY QLOCAL(A)", id: "AMQ8147E"},
		{cmd: "DISPLAY QLOCAL(CL)", id: "AMQ8147E"},
	})
}

func TestChannelCommands(t *testing.T) {
	runSteps(qmgrtest.NewRig(t), []step{
		{cmd: "DEFINE CHANNEL(C) CHLTYPE(SVRCONN) MAXINST(5)", show: "DISPLAY CHANNEL(C) MAXINST", want: "CHANNEL(C) CHLTYPE(SVRCONN) MAXINST(5)"},
		{cmd: "DEFINE CHANNEL(C) CHLTYPE(SVRCONN)", id: "AMQ8226E"},
		{cmd: "DEFINE CHANNEL(C) CHLTYPE(RCVR) REPLACE", id: "AMQ8207E"},
		// A client connection channel may have the name of its server connection channel.
		{cmd: "DEFINE CHANNEL(C) CHLTYPE(CLNTCONN) CONNAME('h(1)')"},
		{cmd: "ALTER CHANNEL(C) CHLTYPE(SVRCONN) MAXINST(6)", show: "DISPLAY CHANNEL(C) CHLTYPE(SVRCONN) MAXINST", want: "CHANNEL(C) CHLTYPE(SVRCONN) MAXINST(6)"},
		{cmd: "ALTER CHANNEL(C) CHLTYPE(SDR) CONNAME(X)", id: "AMQ8207E"},
		{cmd: "ALTER CHANNEL(NONE) CHLTYPE(SDR) CONNAME(X)", id: "AMQ8227E"},
		{cmd: "DELETE CHANNEL(C) CHLTABLE(CLNTTBL)", show: "DISPLAY CHANNEL(C) MAXINST", want: "CHANNEL(C) CHLTYPE(SVRCONN) MAXINST(6)"},
		{cmd: "DELETE CHANNEL(C)"},
		{cmd: "DELETE CHANNEL(C)", id: "AMQ8227E"},
		{cmd: "DEFINE CHANNEL(S) CHLTYPE(SDR) CONNAME('h') XMITQ(X)"},
		{cmd: "ALTER CHANNEL(S) CHLTYPE(SDR) CONNAME(' ')", id: "AMQ8214E"},
		{cmd: "ALTER CHANNEL(S) CHLTYPE(SDR) XMITQ(' ')", id: "AMQ8215E"},
		{cmd: "DEFINE CHANNEL(L) CHLTYPE(SDR) LIKE(S)", show: "DISPLAY CHANNEL(L) CONNAME XMITQ", want: "CHANNEL(L) CHLTYPE(SDR) CONNAME(h) XMITQ(X)"},
		{cmd: "DEFINE CHANNEL(L2) CHLTYPE(SDR) LIKE(NONE)", id: "AMQ8227E"},
		{cmd: "START CHANNEL(NONE)", id: "AMQ8227E"},
		{cmd: "START CHANNEL(S)", id: "AMQ8199E"},
		{cmd: "PING CHANNEL(S)", id: "AMQ8199E"},
		{cmd: "DEFINE CHANNEL(SV) CHLTYPE(SVRCONN)"},
		{cmd: "PING CHANNEL(SV)", id: "AMQ9502E"},
		{cmd: "RESET CHANNEL(SV)", id: "AMQ9502E"},
		{cmd: "RESOLVE CHANNEL(SV) ACTION(COMMIT)", id: "AMQ9502E"},
		{cmd: "RESOLVE CHANNEL(S) ACTION(COMMIT)", id: "AMQ8199E"},
		{cmd: "STOP CHANNEL(S)", id: "AMQ8199E"},
		{cmd: "DISPLAY CHSTATUS(S)", id: "AMQ8420I"},
	})
}

func TestTopicAndSubCommands(t *testing.T) {
	r := qmgrtest.NewRig(t)
	runSteps(r, []step{
		{cmd: "DEFINE TOPIC(T) TOPICSTR('a/b') DEFPSIST(YES)", show: "DISPLAY TPSTATUS('a/b') ADMIN DEFPSIST", want: "TOPICSTR(a/b) ADMIN(T) DEFPSIST(YES)"},
		{cmd: "DISPLAY TPSTATUS('a/b') WHERE(DURABLE EQ NO)", id: "AMQ8203E"},
		{cmd: "DISPLAY TPSTATUS('a/b') TYPE(SUB) WHERE(RETAINED EQ NO)", id: "AMQ8203E"},
		{cmd: "ALTER TOPIC(T) DESCR('d')", show: "DISPLAY TPSTATUS('a/b') ADMIN DURABLE", want: "TOPICSTR(a/b) ADMIN(T)"},
		{cmd: "DEFINE TOPIC(T2) TOPICSTR('a/b')", id: "AMQ8211E"},
		{cmd: "DEFINE TOPIC(T) TOPICSTR('a/c') REPLACE", id: "AMQ8208E"},
		{cmd: "DEFINE TOPIC(T) TOPICSTR('a/b') REPLACE", show: "DISPLAY TPSTATUS('a/b') DEFPSIST", want: "TOPICSTR(a/b) DEFPSIST(NO)"},
		{cmd: "DEFINE QLOCAL(Q)"},
		{cmd: "DEFINE SUB(S) TOPICOBJ(T) TOPICSTR('c/+') DEST(Q)", show: "DISPLAY SUB(S) TOPICSTR DEST", want: "SUBID(" + subIDOf(r, 2) + ") SUB(S) TOPICSTR(a/b/c/+) DEST(Q)"},
		{cmd: "DISPLAY SUB(S) TOPICSTR DISTYPE(DEFINED)", show: "DISPLAY SUB(S) TOPICSTR DISTYPE(DEFINED)", want: "SUBID(" + subIDOf(r, 2) + ") SUB(S) TOPICSTR(c/+)"},
		{cmd: "DEFINE SUB(S) TOPICSTR('x') DEST(Q)", id: "AMQ8150E"},
		{cmd: "DEFINE SUB(S) TOPICSTR('x') DEST(Q) REPLACE", id: "AMQ8208E"},
		{cmd: "DEFINE SUB(S2) TOPICSTR('x') DEST(NONE)", id: "AMQ8147E"},
		{cmd: "DEFINE SUB(S2) TOPICOBJ(NONE) DEST(Q)", id: "AMQ8147E"},
		{cmd: "DEFINE SUB(S2) TOPICSTR('x') DEST(Q) DESTCLAS(MANAGED)", id: "AMQ8203E"},
		{cmd: "DISPLAY SUB(S)", show: "DISPLAY SUB(*) SUB DURABLE WHERE(SUB EQ 'S')", want: "SUBID(" + subIDOf(r, 2) + ") SUB(S) DURABLE(YES)"},
		{cmd: "ALTER SUB(S) USERDATA('u')", show: "DISPLAY SUB(S) USERDATA", want: "SUBID(" + subIDOf(r, 2) + ") SUB(S) USERDATA(u)"},
		{cmd: "DEFINE SUB(S2) TOPICSTR('x') DEST(Q) SELECTOR('a = ')", id: "AMQ8213E"},
		{cmd: "DELETE SUB(NONE)", id: "AMQ8147E"},
		{cmd: "CLEAR TOPICSTR('a/#') CLRTYPE(RETAINED)"},
	})
	r.Want("DISPLAY PUBSUB TYPE(LOCAL)", "QMNAME(QM1) TYPE(LOCAL) STATUS(ACTIVE) SUBCOUNT(1) TPCOUNT(7)")
	r.OK("DELETE SUB(S)")
	r.OK("DELETE TOPIC(T)")
	r.Want("DISPLAY PUBSUB TYPE(LOCAL)", "QMNAME(QM1) TYPE(LOCAL) STATUS(ACTIVE) SUBCOUNT(0) TPCOUNT(7)")
	// The topic string is free again, and its unused nodes end with TREELIFE.
	r.OK("DEFINE TOPIC(T3) TOPICSTR('a/b')")
	r.Clock.Advance(31 * time.Minute)
	eventually(t, "the unused nodes end", func() bool {
		r.Clock.Advance(time.Minute) // the loop may have set its timer only now, from what the clock said before
		return r.Manager.Topics().Count() == 6
	})
	r.Want("DISPLAY PUBSUB TYPE(LOCAL)", "QMNAME(QM1) TYPE(LOCAL) STATUS(ACTIVE) SUBCOUNT(0) TPCOUNT(6)")
}

// subIDOf is the SUBID that the n-th subscription of a rig gets.
func subIDOf(_ *qmgrtest.Rig, n uint64) string {
	return strings.ToUpper(fmt.Sprintf("%x%016x", "AMQ QM1         ", uint64(qmgrtest.Created.UnixNano())+n))
}

func TestManagedSubscription(t *testing.T) {
	r := qmgrtest.NewRig(t)
	r.OK("DEFINE SUB(M) TOPICSTR('a') DESTCLAS(MANAGED)")
	q := r.Manager.Lookup(qmgr.ClassSub, "M").Def().Get("DEST")
	if !strings.HasPrefix(q, "SYSTEM.MANAGED.DURABLE.") {
		t.Fatalf("managed queue %q", q)
	}
	r.Want("DISPLAY QLOCAL('"+q+"') DEFTYPE MAXDEPTH", "QUEUE("+q+") TYPE(QLOCAL) DEFTYPE(PERMDYN) MAXDEPTH(999999999)")
	r.Restart() // both are durable
	if r.Manager.Lookup(qmgr.ClassQueue, q) == nil || r.Manager.Lookup(qmgr.ClassSub, "M") == nil || r.Manager.Topics().SubCount() != 1 {
		t.Fatal("managed subscription lost by a restart")
	}
	r.OK("DELETE SUB(M)")
	if r.Manager.Lookup(qmgr.ClassQueue, q) != nil {
		t.Fatal("managed queue stays behind its subscription")
	}
	r.OK("DEFINE TOPIC(NOMODEL) TOPICSTR('n') MDURMDL(SYSTEM.DEFAULT.MODEL.QUEUE)")
	r.Refuse("AMQ8203E", "DEFINE SUB(N) TOPICSTR('n/x') DESTCLAS(MANAGED)")
	if r.Manager.Lookup(qmgr.ClassSub, "N") != nil {
		t.Fatal("a refused subscription is there")
	}
}

func TestOtherObjects(t *testing.T) {
	r := qmgrtest.NewRig(t)
	runSteps(r, []step{
		{cmd: "DEFINE NAMELIST(N) NAMES(A,B)", show: "DISPLAY NAMELIST(N) NAMES NAMCOUNT", want: "NAMELIST(N) NAMCOUNT(2) NAMES(A,B)"},
		{cmd: "ALTER NAMELIST(N) NAMES( )", show: "DISPLAY NAMELIST(N) NAMCOUNT", want: "NAMELIST(N) NAMCOUNT(0)"},
		{cmd: "DEFINE PROCESS(P) APPLTYPE(UNIX) APPLICID('/bin/true')", show: "DISPLAY PROCESS(P) APPLICID", want: "PROCESS(P) APPLICID(/bin/true)"},
		{cmd: "DELETE PROCESS(P)"},
		{cmd: "DELETE PROCESS(P)", id: "AMQ8147E"},
		{cmd: "DEFINE AUTHINFO(X) AUTHTYPE(IDPWOS) FAILDLAY(5)", show: "DISPLAY AUTHINFO(X) FAILDLAY", want: "AUTHINFO(X) AUTHTYPE(IDPWOS) FAILDLAY(5)"},
		{cmd: "ALTER AUTHINFO(X) AUTHTYPE(OCSP) DESCR('a')", id: "AMQ8207E"},
		{cmd: "DEFINE AUTHINFO(X) AUTHTYPE(OCSP) OCSPURL('http://h') REPLACE", id: "AMQ8207E"},
		{cmd: "DELETE AUTHINFO(NONE)", id: "AMQ8147E"},
		{cmd: "DEFINE AUTHINFO(L) AUTHTYPE(IDPWLDAP) CONNAME('h') LDAPPWD('secret')", show: "DISPLAY AUTHINFO(L) LDAPPWD", want: "AUTHINFO(L) AUTHTYPE(IDPWLDAP) LDAPPWD(********)"},
		{cmd: "DEFINE COMMINFO(CI) TYPE(MULTICAST) PORT(99)", show: "DISPLAY COMMINFO(CI) PORT", want: "COMMINFO(CI) TYPE(MULTICAST) PORT(99)"},
		{cmd: "DEFINE CFSTRUCT(APP1)", id: "AMQ8202E"},
		{cmd: "DISPLAY CFSTATUS(*)", id: "AMQ8202E"},
		{cmd: "MOVE QLOCAL(NONE) TOQLOCAL(A)", id: "AMQ8147E"},
		{cmd: "ARCHIVE LOG", id: "AMQ8200E"},
		{cmd: "SET POLICY(A) SIGNALG(SHA256)", id: "AMQ8199E"},
		{cmd: "REFRESH CLUSTER(X)", id: "AMQ8199E"},
		{cmd: "PING QMGR"},
		{cmd: "ALTER QMGR CONNAUTH(NONE)"},
		{cmd: "REFRESH SECURITY TYPE(CONNAUTH)", id: "AMQ8147E"},
		{cmd: "ALTER QMGR CONNAUTH(X)"},
		{cmd: "REFRESH SECURITY TYPE(CONNAUTH)"},
		{cmd: "ALTER QMGR REPOS(A) REPOSNL(B)", id: "AMQ8203E"},
		{cmd: "ALTER QMGR LOGGEREV(ENABLED)", id: "AMQ8518E"},
		{cmd: "ALTER QMGR CCSID(1)", id: "AMQ8203E"},
		{cmd: "ALTER QMGR CCSID(500)", id: "AMQ8203E"},  // EBCDIC
		{cmd: "ALTER QMGR CCSID(1200)", id: "AMQ8203E"}, // UTF-16
		{cmd: "ALTER QMGR CCSID(819)", show: "DISPLAY QMGR CCSID", want: "QMNAME(QM1) CCSID(819)"},
		{cmd: "DEFINE LISTENER(LT) TRPTYPE(TCP)"},
		{cmd: "ALTER LISTENER(LT) TRPTYPE(LU62)", id: "AMQ8207E"},
		{cmd: "ALTER QMGR DEADQ(DLQ) IGQ(ENABLED)", show: "DISPLAY QMGR DEADQ IGQ", want: "QMNAME(QM1) DEADQ(DLQ) IGQ(ENABLED)"},
		{cmd: "ALTER QMGR PARENT(HQ)", show: "DISPLAY QMGR PARENT", want: "QMNAME(QM1) PARENT(HQ)"},
		{cmd: "ALTER QMGR PARENT(QM1)", id: "AMQ8203E"},
	})
	for _, o := range r.Manager.List("*", qmgr.ClassAuthinfo) {
		for i := range o.Def().Schema.Attrs {
			if strings.Contains(o.Def().Val(i), "secret") {
				t.Fatal("a password is kept in clear")
			}
		}
	}
}

// Dates are those of the clock: CRDATE stays, ALTDATE moves.
func TestTimes(t *testing.T) {
	r := qmgrtest.NewRig(t)
	r.OK("DEFINE QLOCAL(A)")
	r.Clock.Advance(25 * time.Hour)
	r.OK("ALTER QLOCAL(A) MAXDEPTH(1)")
	r.Want("DISPLAY QLOCAL(A) CRDATE CRTIME ALTDATE ALTTIME",
		"QUEUE(A) TYPE(QLOCAL) ALTDATE(2026-05-15) ALTTIME(15.38.28) CRDATE(2026-05-14) CRTIME(14.38.28)")
	r.Clock.Advance(time.Hour)
	r.OK("DEFINE QLOCAL(A) REPLACE")
	r.Want("DISPLAY QLOCAL(A) CRDATE ALTTIME", "QUEUE(A) TYPE(QLOCAL) ALTTIME(16.38.28) CRDATE(2026-05-14)")
}

// Only an administrator may give commands.
func TestNotAuthorized(t *testing.T) {
	r := qmgrtest.NewRig(t)
	c, _ := mqsc.ParseCommand("DEFINE QLOCAL(A)")
	id := auth.Identity{User: "root"}
	rep := executor.For(r.Manager).Execute(t.Context(), c, id)
	if !rep.Failed() || rep.RC != 2035 || rep.Msgs[0].ID != "AMQ8135E" {
		t.Fatalf("reply %+v", rep)
	}
	if r.Manager.Lookup(qmgr.ClassQueue, "A") != nil {
		t.Fatal("a refused command left something behind")
	}
}

// Every message id used here has a text.
func TestMessageTexts(t *testing.T) {
	for _, id := range []string{command.MsgUnexpected, command.MsgNotAuthorized, command.MsgInUse, command.MsgNotEmpty, command.MsgNotFound, command.MsgExists, command.MsgQuiescing,
		command.MsgNotBuilt, command.MsgOtherPlatform, command.MsgNeedsGroup, command.MsgConflict, command.MsgWrongType, command.MsgFixed, command.MsgTopicStrTaken, command.MsgBadSelector, command.MsgConnameNeeded,
		command.MsgXmitqNeeded, command.MsgChannelExists, command.MsgChannelNotFound, command.MsgNoConnection, command.MsgNoChannelStatus, command.MsgLoggerEvents, command.MsgNoQueueStatus,
		command.MsgBadFilter, command.MsgListenerActive, command.MsgListenerIdle, command.MsgServiceActive, command.MsgServiceFailed, command.MsgServiceIdle,
		command.MsgNoTopicStatus, command.MsgNoSubStatus, command.MsgNoAuthrec, command.MsgUnknownEntity, command.MsgChlauthExists, command.MsgNoChlauth, command.MsgNoApplStatus,
		command.MsgNoClusQmgr, command.MsgNoServiceStatus, command.MsgNoListenerStatus} {
		if attr.MessageText(id) == "" {
			t.Errorf("%s has no text", id)
		}
	}
}

// eventually waits for what a loop of the manager does after the clock moved.
func eventually(t *testing.T, what string, f func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if f() {
			return
		}
	}
	t.Fatal("never: " + what)
}

// A subscription ends EXPIRY tenths of a second after its creation, with its managed queue, also after a restart.
func TestSubExpiry(t *testing.T) {
	r := qmgrtest.NewRig(t)
	r.OK("DEFINE SUB(SHORT) TOPICSTR('a') DESTCLAS(MANAGED) EXPIRY(100)")
	r.OK("DEFINE SUB(LONG) TOPICSTR('a') DESTCLAS(MANAGED) EXPIRY(600)")
	r.OK("DEFINE SUB(EVER) TOPICSTR('a') DESTCLAS(MANAGED)")
	r.Clock.Advance(9 * time.Second)
	if r.Manager.Lookup(qmgr.ClassSub, "SHORT") == nil {
		t.Fatal("ended too early")
	}
	r.Clock.Advance(time.Second)
	ends := func(name string) {
		eventually(t, name+" ends", func() bool {
			r.Clock.Advance(50 * time.Millisecond) // the loop may have read the clock before, and set its timer after, the step above
			return r.Manager.Lookup(qmgr.ClassSub, name) == nil
		})
	}
	ends("SHORT")
	eventually(t, "its queue goes", func() bool { return len(r.Show("DISPLAY QLOCAL(SYSTEM.MANAGED*)")) == 2 })
	if n := r.Manager.Topics().SubCount(); n != 2 {
		t.Errorf("%d subscriptions", n)
	}
	r.Restart()
	r.Clock.Advance(50 * time.Second)
	ends("LONG")
	if r.Manager.Lookup(qmgr.ClassSub, "EVER") == nil {
		t.Error("EXPIRY(UNLIMITED) ended")
	}
}

// Seed 000, examples 6 to 12: a topic object pins its topic; TREELIFE decides when the rest goes.
func TestTreeLife(t *testing.T) {
	r := qmgrtest.NewRig(t)
	r.Want("DISPLAY QMGR TREELIFE", "QMNAME(QM1) TREELIFE(1800)")
	start := r.Manager.Topics().Count()
	r.OK("DEFINE TOPIC(ALABAMA) TOPICSTR('USA/Alabama')")
	r.Want("DISPLAY TPSTATUS('USA/Alabama') ADMIN", "TOPICSTR(USA/Alabama) ADMIN(ALABAMA)")
	r.Want("DISPLAY TPSTATUS('USA') ADMIN", "TOPICSTR(USA) ADMIN( )")
	r.OK("ALTER QMGR TREELIFE(2)")
	r.Clock.Advance(20 * time.Second)
	r.Want("DISPLAY TPSTATUS('USA/+') ADMIN", "TOPICSTR(USA/Alabama) ADMIN(ALABAMA)")
	r.OK("DELETE TOPIC(ALABAMA)")
	for range 4 { // each level has its own life
		r.Clock.Advance(3 * time.Second)
		time.Sleep(5 * time.Millisecond)
	}
	eventually(t, "the unused topics go", func() bool { r.Clock.Advance(time.Second); return r.Manager.Topics().Count() == start })
	r.OK("ALTER QMGR TREELIFE(0)")
	r.OK("DEFINE TOPIC(Z) TOPICSTR('z')")
	r.OK("DELETE TOPIC(Z)")
	r.Clock.Advance(time.Hour)
	time.Sleep(5 * time.Millisecond)
	r.Want("DISPLAY TPSTATUS('z') ADMIN", "TOPICSTR(z) ADMIN( )")
	// Seed 000, example 43: TPCOUNT is the number of blocks of TPSTATUS('#').
	if n := len(r.Show("DISPLAY TPSTATUS('#')")); n != r.Manager.Topics().Count() {
		t.Errorf("%d topics shown, TPCOUNT is %d", n, r.Manager.Topics().Count())
	}
}

// TestAlterAgain: an attribute that goes to the table's default and away from it again has each value, for the channel's clients
// too, whatever the definition keeps.
func TestAlterAgain(t *testing.T) {
	r := qmgrtest.NewRig(t, func(*qmgr.Options) {})
	r.OK("DEFINE CHANNEL(X) CHLTYPE(SVRCONN)")
	r.OK("DEFINE CHANNEL(OTHER) CHLTYPE(SVRCONN)") // with the same attributes
	for _, n := range []int32{104857600, 50000, 4194304, 104857600, 4194304, 1000, 104857600} {
		r.OK(fmt.Sprintf("ALTER CHANNEL(X) CHLTYPE(SVRCONN) MAXMSGL(%d)", n))
		if sc, _ := r.Manager.ServerConn("X"); sc.MaxMsg != n {
			t.Errorf("MAXMSGL %d after ALTER to %d", sc.MaxMsg, n)
		}
		if sc, _ := r.Manager.ServerConn("OTHER"); sc.MaxMsg != 4194304 {
			t.Errorf("MAXMSGL of the other channel is %d", sc.MaxMsg)
		}
	}
}
