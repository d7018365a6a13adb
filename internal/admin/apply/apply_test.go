package apply_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) {
	qsgtest.Enable()
	testnet.Main(m)
}

func start(t testing.TB) *testnet.Node {
	return testnet.Start(t, "QM1", testnet.Options{Embedded: true})
}

func export(n *testnet.Node) string { return string(n.Request(http.MethodGet, "/qmgrd/export")) }

func contains(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
}

// mustApply also checks that a second apply has nothing to do.
func mustApply(t *testing.T, n *testnet.Node, script string, prune bool) string {
	t.Helper()
	r := n.Apply(script, apply.Run, prune)
	if r.ExitCode() != 0 {
		t.Fatal(r.Text())
	}
	if again := n.Apply(script, apply.DryRun, prune); again.ExitCode() != 0 {
		t.Fatalf("after\n%s\nthere is still\n%s", r.Text(), again.Script())
	}
	return r.Text()
}

func mustBeRefused(t *testing.T, n *testnet.Node, script string, prune bool, why string) {
	t.Helper()
	before := export(n)
	contains(t, n.Apply(script, apply.Run, prune).Text(), why, "Nothing was changed.")
	if after := export(n); after != before {
		t.Errorf("the definitions have changed:\n%s", after)
	}
}

func noDrift(t *testing.T, n *testnet.Node, saved string) {
	t.Helper()
	if r := n.Drift(saved); r.ExitCode() != 0 {
		var text strings.Builder
		_ = r.WriteText(&text)
		t.Error(text.String())
	}
}

func TestOnlyWhatTheFilesSayChanges(t *testing.T) {
	n := start(t)
	n.MQSC(`DEFINE QLOCAL(A) DEFPSIST(YES); DEFINE QLOCAL(MANUAL) DESCR('mine'); DEFINE QLOCAL(OLD); DEFINE QLOCAL(EXTRA)
ALTER QMGR MAXHANDS(99); SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP('g') AUTHADD(PUT,GET)`)
	contains(t, mustApply(t, n, `DEFINE QLOCAL(A) MAXDEPTH(7); ALTER QLOCAL(MANUAL) MAXDEPTH(8); DELETE QLOCAL(OLD); ALTER QMGR DEADQ(A)
SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP('g') AUTHADD(PUT); CLEAR QLOCAL(A)`, false),
		"AUTHRMV(GET)", "ALTER QLOCAL('A') DEFPSIST(NO) MAXDEPTH(7)\n", "ALTER QLOCAL('MANUAL') MAXDEPTH(8)\n", "DELETE QLOCAL('OLD')",
		"ALTER QMGR DEADQ('A')\n", "Not run:\n  script:2: CLEAR", "- QLOCAL(EXTRA)", "MAXHANDS(99) -> MAXHANDS(256)")
}

func TestPruneSparesMessagesAndWhatOthersOwn(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE QMODEL(M) DEFTYPE(PERMDYN)")
	saved := export(n)
	q, err := n.Connect().Open(t.Context(), "M", mq.InputShared)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.Connect().Subscribe(t.Context(), mq.SubOptions{Topic: "a", Name: "APP", Durable: true}); err != nil {
		t.Fatal(err)
	}
	n.MQSC("SET AUTHREC PROFILE('%s') OBJTYPE(QUEUE) GROUP('g') AUTHADD(GET); DEFINE QLOCAL(SYSTEM.MINE)", q.Name())
	noDrift(t, n, saved)
	contains(t, mustApply(t, n, saved, true), "Nothing to change.")

	n.MQSC("DEFINE QLOCAL(FULL); DEFINE QLOCAL(EMPTY); DEFINE SUB(S) TOPICSTR('s') DESTCLAS(MANAGED)")
	n.Put("FULL", "kept")
	mustBeRefused(t, n, saved, true, "AMQ8143E")
	n.Drain("FULL")
	n.Put(n.Attr("DISPLAY SUB(S)", "DEST"), "kept")
	mustBeRefused(t, n, saved, true, "it would discard messages (1)")
}

func TestOmittedPasswordsStay(t *testing.T) {
	n := start(t)
	const define = "DEFINE CHANNEL(C) CHLTYPE(CLNTCONN) CONNAME('127.0.0.1') "
	if text := mustApply(t, n, define+"PASSWORD('hush1')", false); strings.Contains(text, "hush") {
		t.Error(text)
	}
	mustApply(t, n, define+"DESCR('new')", false)
	mustApply(t, n, export(n), true)
	if r := n.Diff("ALTER CHANNEL(C) CHLTYPE(CLNTCONN) PASSWORD('hush1')"); r.ExitCode() != 0 {
		t.Error("the password is gone")
	}
	contains(t, mustApply(t, n, define+"DESCR('new') PASSWORD('hush2')", false), "* PASSWORD of CHANNEL(C)", "Commands run: 1")
	contains(t, mustApply(t, n, define+"DESCR('new') PASSWORD(' ')", false), "PASSWORD(' ')")
}

func TestSecondApplyFinishesAfterAFailure(t *testing.T) {
	n := start(t)
	_, port, _ := strings.Cut(n.Addr, ":") // it is in use, which only the real START finds
	script := "DEFINE QLOCAL(A); DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(%s); START LISTENER(L)"
	contains(t, n.Apply(strings.Replace(script, "%s", port, 1), apply.Run, false).Text(),
		"DEFINE QLOCAL('A')", "Failed:\n  script:1: START LISTENER('L')", "2 of 3")
	_, port, _ = strings.Cut(testnet.FreeAddr(t), ":")
	mustApply(t, n, strings.Replace(script, "%s", port, 1), false)
	n.WaitFor("DISPLAY LSSTATUS(L)", "RUNNING")
}

func TestApplyPutsSecuritySettingsIntoEffect(t *testing.T) {
	n := start(t)
	const passwords = "DEFINE AUTHINFO(I) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED); ALTER QMGR CONNAUTH(I)"
	n.MQSC(passwords)
	contains(t, mustApply(t, n, "DEFINE QLOCAL(A)", false), "Commands run: 1")
	contains(t, mustApply(t, n, passwords, false), "REFRESH SECURITY TYPE(CONNAUTH)", "Commands run: 1")

	keys := t.TempDir()
	authtest.NewCA(t).Install(keys, "QM1")
	alter := "ALTER QMGR SSLKEYR('" + filepath.Join(keys, "ssl") + "')"
	n.MQSC("%s", alter) // as an apply that has failed before the REFRESH leaves it
	contains(t, mustApply(t, n, alter+"; REFRESH SECURITY TYPE(SSL)", false), "Commands run: 1")
}

func TestRunningFlowIsDeployed(t *testing.T) {
	n := start(t)
	const script = `DEFINE QLOCAL(IN); DEFINE QLOCAL(OUT); DEFINE FLOW(F)
DEFINE FNODE(I) FLOW(F) NTYPE(MQINPUT) QNAME(IN); DEFINE FNODE(O) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT); DEFINE FWIRE(F) FROM(I) TO(O)
`
	mustApply(t, n, script+"START FLOW(F)", false)
	n.Put("IN", "1")
	n.WaitDepth("OUT", 1)
	mustBeRefused(t, n, strings.Replace(script, "QNAME(OUT)", "QNAME(NONE)", 1)+"DEFINE QLOCAL(B)", false, "NONE is not defined")
	mustApply(t, n, strings.ReplaceAll(script, "(OUT)", "(NEW)"), false)
	n.Put("IN", "2")
	n.WaitDepth("NEW", 1)
	n.MQSC("%s", n.Apply(script, apply.DryRun, false).Script())
	n.Put("IN", "3")
	n.WaitDepth("OUT", 2)
}

func TestStoppedFlowKeepsTheNodesThatItsWorkNeeds(t *testing.T) {
	n := start(t)
	unavailable := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer unavailable.Close()
	const queues = "DEFINE QLOCAL(IN); DEFINE QLOCAL(REPLY); DEFINE QLOCAL(OUT)\n"
	const fanIn = `DEFINE FLOW(FI); DEFINE FNODE(I) FLOW(FI) NTYPE(MQINPUT) QNAME(REPLY)
DEFINE FNODE(R) FLOW(FI) NTYPE(AGGREPLY) AGGRNAME(T)
DEFINE FNODE(O) FLOW(FI) NTYPE(MQOUTPUT) QNAME(OUT); DEFINE FWIRE(FI) FROM(I) TO(R); DEFINE FWIRE(FI) FROM(R) TO(O)
`
	fanOut := `DEFINE FLOW(FO); DEFINE FNODE(I) FLOW(FO) NTYPE(MQINPUT) QNAME(IN); DEFINE FNODE(C) FLOW(FO) NTYPE(AGGRCTL) AGGRNAME(T)
DEFINE FNODE(LEG) FLOW(FO) NTYPE(HTTPREQ) URL('` + unavailable.URL + `') REPLYQ(REPLY) FOLDER(A) REPEAT(YES)
DEFINE FWIRE(FO) FROM(I) TO(C); DEFINE FWIRE(FO) FROM(C) TO(LEG)
`
	script := queues + fanIn + fanOut
	mustApply(t, n, script+"START FLOW(FI); START FLOW(FO)", false)
	n.Put("IN", "1")
	n.WaitFor("DISPLAY FLSTATUS(FO) ALL", "WAITING(1)")
	n.MQSC("STOP FLOW(FO) MODE(FORCE); STOP FLOW(FI)")
	const lostLeg, lostFanIn = "node LEG is removed, so its 1 waiting requests", "1 open aggregations of AGGRNAME(T) would have no"
	mustBeRefused(t, n, strings.ReplaceAll(script, "(LEG)", "(OTHER)"), false, lostLeg)
	mustBeRefused(t, n, strings.ReplaceAll(script, "(LEG)", "(OTHER)")+"DEFINE ESQL(E) SOURCE('-- text')", false, lostLeg)
	mustBeRefused(t, n, queues+fanIn, true, "qmgrd flow deploy --force")
	mustBeRefused(t, n, strings.ReplaceAll(script, "AGGRNAME(T)", "AGGRNAME(U)"), false, lostFanIn)
	mustApply(t, n, strings.Replace(script, "FOLDER(A)", "FOLDER(A) TIMEOUT(9)", 1)+"DEFINE FLOW(INCOMPLETE)", false)
}

func TestDeploymentIsCheckedAfterTheStepsBeforeIt(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE QALIAS(IN) TARGET(NONE)")
	mustApply(t, n, `DEFINE QLOCAL(IN); DEFINE QLOCAL(OUT); DEFINE FLOW(F); DEFINE FNODE(I) FLOW(F) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(O) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT); DEFINE FWIRE(F) FROM(I) TO(O); START FLOW(F)`, false)
	n.Put("IN", "1")
	n.WaitDepth("OUT", 1)
}

func TestSubscriptionsComeBeforeWhatPreventsThem(t *testing.T) {
	mustApply(t, start(t), "DEFINE TOPIC(T) TOPICSTR('t'); DEFINE SUB(S) TOPICOBJ(T) DESTCLAS(MANAGED); ALTER TOPIC(T) DURSUB(NO)", false)
}

func TestUnreplacedVariables(t *testing.T) {
	n := start(t)
	for _, script := range []string{
		"SET CHLAUTH('*') TYPE(BLOCKUSER) USERLIST('*MQADMIN','+TYPO+') ACTION(REPLACE)",
		"SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) GROUP('+TYPO+') AUTHADD(GET)",
		"SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) PRINCIPAL('+TYPO+') AUTHADD(GET)",
		"SET CHLAUTH(C) TYPE(USERMAP) CLNTUSER('+TYPO+') USERSRC(NOACCESS)",
		"DEFINE CHANNEL(C) CHLTYPE(SVRCONN) MCAUSER('+TYPO+')",
		"DEFINE QLOCAL(+TYPO+)",
		"DEFINE QLOCAL(Q) DESCR('+TYPO+')",
		"DEFINE CHANNEL(C) CHLTYPE(CLNTCONN) CONNAME('127.0.0.1') PASSWORD('+TYPO+')",
		"DEFINE TOPIC(T) TOPICSTR('price/+TYPO+')",
		"DEFINE SUB('+TYPO+') TOPICSTR('a') DESTCLAS(MANAGED)",
		"DEFINE SUB(S) TOPICSTR('a') DESTCLAS(MANAGED) SELECTOR('region = ''+TYPO+''')",
	} {
		mustBeRefused(t, n, script, false, "--var TYPO=value")
	}
	contains(t, mustApply(t, n, "DEFINE TOPIC(T) TOPICSTR('price/a+TYPO+')", false), "+TYPO+ stays in TOPICSTR")
	mustApply(t, n, "DEFINE SERVICE(S) STARTCMD('+MQ_INSTALL_PATH+') STARTARG('+OWN+'); DEFINE ESQL(E) SOURCE('-- +A+')", false)
	n.MQSC("DEFINE QLOCAL(TEXT) DESCR('+TEXT+'); DEFINE CHANNEL(TEXT) CHLTYPE(SVRCONN) MCAUSER('+TEXT+')")
	mustApply(t, start(t), export(n), false)
	if text := mustApply(t, n, "DEFINE SUB(S) TOPICSTR('a/+/b/+/+QMNAME+') DESTCLAS(MANAGED)", false); strings.Contains(text, "Warnings") {
		t.Error(text)
	}
}

func TestSubscriptionFollowsItsTopic(t *testing.T) {
	n := start(t)
	const old = "DEFINE TOPIC(T) TOPICSTR('old'); DEFINE SUB(S) TOPICOBJ(T) DESTCLAS(MANAGED)"
	moved := strings.Replace(old, "old", "new", 1)
	n.MQSC("%s", old)
	n.Put(n.Attr("DISPLAY SUB(S)", "DEST"), "kept")
	mustApply(t, n, moved, false)
	if got := n.Drain(n.Attr("DISPLAY SUB(S)", "DEST")); len(got) != 1 {
		t.Errorf("the managed queue has %q", got)
	}
	contains(t, n.MQSC("DISPLAY TPSTATUS('new') SUBCOUNT"), "SUBCOUNT(1)")
	n.MQSC("%s", n.Undo(apply.UndoRequest{Apply: "test"}).Script())
	contains(t, n.MQSC("DISPLAY TPSTATUS('old') SUBCOUNT"), "SUBCOUNT(1)")
	n.MQSC("DELETE TOPIC(T); DEFINE TOPIC(T) TOPICSTR('new')")
	contains(t, driftOf(n, moved), "~ SUB(S)", "TOPICSTR(old) -> TOPICSTR(new)")
}

func driftOf(n *testnet.Node, script string) string {
	var text strings.Builder
	_ = n.Drift(script).WriteText(&text)
	return text.String()
}

func TestDriftNamesTheLineOfTheAttribute(t *testing.T) {
	n := start(t)
	n.MQSC("ALTER QMGR DEADQ(A) MAXHANDS(99)")
	contains(t, driftOf(n, "ALTER QMGR DEADQ(A)"), "~ QMGR(QM1)  not in the files")
	contains(t, driftOf(n, "ALTER QMGR MAXHANDS(7)\nALTER QMGR DEADQ(A)"), "~ QMGR(QM1)  script:1")
}

func TestAddedSystemChannelIsDriftThatPruneLeaves(t *testing.T) {
	n := start(t)
	saved := export(n)
	n.MQSC("DEFINE CHANNEL(SYSTEM.ADMIN.SVRCONN) CHLTYPE(SVRCONN) MCAUSER('mqm'); DEFINE SERVICE(SYSTEM.MINE)")
	contains(t, driftOf(n, saved), "- CHANNEL(SYSTEM.ADMIN.SVRCONN)", "- SERVICE(SYSTEM.MINE)")
	contains(t, mustApply(t, n, saved, true), "- CHANNEL(SYSTEM.ADMIN.SVRCONN)", "Nothing to change.")
}

func TestCommandsForDynamicQueuesAreRefused(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE QMODEL(M) DEFTYPE(PERMDYN)")
	q, err := n.Connect().Open(t.Context(), "M", mq.InputShared)
	if err != nil {
		t.Fatal(err)
	}
	mustBeRefused(t, n, "ALTER QLOCAL('"+q.Name()+"') MAXDEPTH(7)", false, "apply does not manage it")
	mustBeRefused(t, n, "DELETE QLOCAL('"+q.Name()+"')", false, "apply does not manage it")
}
