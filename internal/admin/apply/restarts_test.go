package apply_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func applyWith(n *testnet.Node, script string, mode apply.Mode, restart apply.Restart) *apply.Report {
	return n.ApplyRequest(apply.Request{Scripts: []diff.Script{{Name: "script", Text: []byte(script)}}, Mode: mode, Restart: restart,
		ID: "test"})
}

func mustExit(t *testing.T, r *apply.Report, code int, texts ...string) {
	t.Helper()
	if r.ExitCode() != code {
		t.Fatalf("exit code %d, want %d:\n%s%s", r.ExitCode(), code, r.Script(), r.Text())
	}
	contains(t, r.Text(), texts...)
}

// isReported checks that the status, top, drift and apply have the same line.
func isReported(t *testing.T, n *testnet.Node, script, line string) {
	t.Helper()
	contains(t, strings.Join(n.Status().Warnings, "\n"), line)
	n.WaitTop("Not in effect " + line)
	var drift strings.Builder
	_ = n.Drift(script).WriteText(&drift)
	contains(t, drift.String(), line)
	contains(t, applyWith(n, script, apply.DryRun, apply.RestartNone).Script(), line)
}

func allInEffect(t *testing.T, n *testnet.Node) {
	t.Helper()
	if items := n.Drift("DEFINE QLOCAL(ANY)").NotInEffect; len(items) > 0 {
		t.Errorf("not in effect: %v", items)
	}
}

// traffic puts numbered messages on one connection until it is stopped.
type traffic struct {
	t        *testing.T
	accepted atomic.Int64
	stop     func()
}

func startTraffic(t *testing.T, c *mq.Conn, queue string, persistence mq.Persistence) *traffic {
	q, err := c.Open(t.Context(), queue, mq.Output)
	if err != nil {
		t.Fatal(err)
	}
	var ending atomic.Bool
	var putter sync.WaitGroup
	f := &traffic{t: t, stop: func() { ending.Store(true); putter.Wait() }}
	t.Cleanup(f.stop)
	putter.Go(func() {
		for !ending.Load() {
			m := mq.NewText(strconv.FormatInt(f.accepted.Load(), 10))
			m.Persistence = persistence
			if err := q.Put(t.Context(), m, mq.PutOptions{}); err != nil {
				t.Errorf("put: %v", err)
				return
			}
			f.accepted.Add(1)
		}
	})
	return f
}

// flows waits for further messages.
func (f *traffic) flows() {
	f.t.Helper()
	until := f.accepted.Load() + 20
	testnet.Eventually(f.t, "more puts", func() bool { return f.accepted.Load() >= until })
}

// arrives stops the traffic, and checks that a queue has each message once, in order.
func (f *traffic) arrives(n *testnet.Node, queue string) {
	f.t.Helper()
	f.flows()
	f.stop()
	n.WaitDepth(queue, int(f.accepted.Load()))
	for i, body := range n.Drain(queue) {
		if body != strconv.Itoa(i) {
			f.t.Fatalf("message %d of %d is %q", i, f.accepted.Load(), body)
		}
	}
}

func portOf(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

func isOpen(addr string) bool {
	c, err := net.Dial("tcp", addr)
	if err == nil {
		c.Close()
	}
	return err == nil
}

func wantOpen(t *testing.T, open, closed string) {
	t.Helper()
	if !isOpen(open) || isOpen(closed) {
		t.Fatalf("%s is open: %t; %s is open: %t", open, isOpen(open), closed, isOpen(closed))
	}
}

func listenerAt(name, addr string) string {
	return fmt.Sprintf("DEFINE LISTENER(%s) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(%s)\n", name, portOf(addr))
}

func occupy(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", testnet.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func TestListenerMovesUnderTraffic(t *testing.T) {
	n, old, next := start(t), testnet.FreeAddr(t), testnet.FreeAddr(t)
	mustApply(t, n, listenerAt("L", old)+"START LISTENER(L); DEFINE QLOCAL(Q) MAXDEPTH(999999)", false)
	options := n.ClientOptions(testnet.ClientChannel)
	options.Addr = old
	c, err := mq.Connect(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	puts := startTraffic(t, c, "Q", mq.Persistent)
	puts.flows()

	line := fmt.Sprintf("LISTENER(L) runs with PORT(%s), but is defined with PORT(%s)", portOf(old), portOf(next))
	mustExit(t, applyWith(n, listenerAt("L", next), apply.Run, apply.RestartNone), 0, line)
	isReported(t, n, listenerAt("L", next), line)
	mustExit(t, applyWith(n, listenerAt("L", next), apply.DryRun, apply.RestartNone), 2)
	mustExit(t, n.Apply("ALTER LISTENER(L) TRPTYPE(TCP) DESCR('not its port')", apply.Run, false), 0, line, "the files do not define that")
	wantOpen(t, old, next)

	contains(t, mustApply(t, n, listenerAt("L", next), false), "STOP LISTENER('L'); START LISTENER('L')")
	wantOpen(t, next, old)
	allInEffect(t, n)
	puts.arrives(n, "Q")
}

func TestListenerThatCannotBindKeepsItsPort(t *testing.T) {
	n, old, taken := start(t), testnet.FreeAddr(t), occupy(t)
	next := taken.Addr().String()
	mustApply(t, n, listenerAt("L", old)+"START LISTENER(L)", false)
	mustExit(t, n.Apply(listenerAt("L", next), apply.Run, false), 10, "it still listens on "+old, "LISTENER(L) runs with PORT(")
	taken.Close()
	wantOpen(t, old, next)

	foreign := strings.Replace(listenerAt("L", old), "127.0.0.1", "192.0.2.1", 1) // no interface has it, so the bind fails
	mustExit(t, n.Apply(foreign, apply.Run, false), 0, "--restart restarts it")
	mustExit(t, applyWith(n, foreign, apply.Run, apply.RestartAll), 10, "it still listens on "+old)
	wantOpen(t, old, next)

	mustExit(t, applyWith(n, listenerAt("L", old)+"ALTER LISTENER(L) TRPTYPE(TCP) BACKLOG(7)", apply.Run, apply.RestartAll), 0, "START")
	wantOpen(t, old, next)
	allInEffect(t, n)
}

func TestListenerTakesThePortThatAnotherLeaves(t *testing.T) {
	n, a, b, c := start(t), testnet.FreeAddr(t), testnet.FreeAddr(t), testnet.FreeAddr(t)
	mustApply(t, n, listenerAt("A", a)+listenerAt("B", b)+"START LISTENER(A); START LISTENER(B)", false)
	mustApply(t, n, listenerAt("A", b)+listenerAt("B", c)+listenerAt("NEW", a)+"START LISTENER(NEW)", false)
	for name, addr := range map[string]string{"NEW": a, "A": b, "B": c} {
		n.WaitFor("DISPLAY LSSTATUS("+name+") PORT", "PORT("+portOf(addr)+")")
	}
}

func TestNeutralChangesRestartNothing(t *testing.T) {
	n, addr := start(t), testnet.FreeAddr(t)
	mustApply(t, n, listenerAt("L", addr)+"START LISTENER(L)", false)
	contains(t, mustApply(t, n, "ALTER LISTENER(L) TRPTYPE(TCP) IPADDR('localhost') DESCR('x') CONTROL(QMGR)", false), "Commands run: 1")
	allInEffect(t, n)
}

// pair is two queue managers, with a sender that can reach its partner by either of two links.
type pair struct {
	from, to *testnet.Node
	links    [2]*testnet.Link
}

func startPair(t *testing.T) *pair {
	p := &pair{from: start(t), to: testnet.Start(t, "QM2", testnet.Options{Embedded: true})}
	p.links = [2]*testnet.Link{testnet.Channel(p.from, p.to, "BATCHSZ(7)"), testnet.NewLink(t, p.to.Addr)}
	p.to.MQSC("DEFINE QLOCAL(Q) MAXDEPTH(999999)")
	p.from.MQSC("DEFINE QREMOTE(Q) RNAME(Q) RQMNAME(QM2); START CHANNEL(QM1.QM2)")
	p.runsOver(0)
	return p
}

func (p *pair) over(link int) string {
	return "ALTER CHANNEL(QM1.QM2) CHLTYPE(SDR) CONNAME('" + p.links[link].ConnName() + "')"
}

func (p *pair) runsOver(link int) {
	p.from.WaitFor("DISPLAY CHSTATUS(QM1.QM2)", "STATUS(RUNNING)", p.links[link].ConnName())
}

func TestSenderRestartsUnderTraffic(t *testing.T) {
	testtier.Long(t)
	for name, persistence := range map[string]mq.Persistence{"persistent": mq.Persistent, "fast": mq.NonPersistent} {
		t.Run(name, func(t *testing.T) {
			p := startPair(t)
			puts := startTraffic(t, p.from.Connect(), "Q", persistence)
			for round := 1; round <= 20; round++ {
				puts.flows()
				contains(t, mustApply(t, p.from, p.over(round%2), false), "STOP CHANNEL('QM1.QM2'); START CHANNEL('QM1.QM2')")
				p.runsOver(round % 2)
			}
			puts.arrives(p.to, "Q")
			if log := p.from.Log() + p.to.Log(); strings.Contains(log, "AMQ9999E") {
				t.Errorf("a restart has ended abnormally:\n%s", log)
			}
		})
	}
}

func TestRetryingSenderRestartsUnlessItIsInDoubt(t *testing.T) {
	p := startPair(t)
	mustApply(t, p.from, "ALTER CHANNEL(QM1.QM2) CHLTYPE(SDR) SHORTTMR(3600)", false)
	awaitsRetry := func() {
		testnet.Eventually(t, "the long wait", func() bool {
			return p.from.Attr("DISPLAY CHSTATUS(QM1.QM2) ALL", "SHORTRTS") == "999997" &&
				p.from.Attr("DISPLAY CHSTATUS(QM1.QM2)", "STATUS") == "RETRYING"
		})
	}
	mustApply(t, p.from, "ALTER CHANNEL(QM1.QM2) CHLTYPE(SDR) CONNAME('"+testnet.ConnName(testnet.FreeAddr(t))+"')", false)
	awaitsRetry()
	mustApply(t, p.from, p.over(0), false)
	p.runsOver(0)

	p.links[0].Mute(false, true)
	p.from.Put("Q", "in doubt")
	p.from.WaitFor("DISPLAY CHSTATUS(QM1.QM2) INDOUBT", "INDOUBT(YES)")
	p.links[0].Cut()
	awaitsRetry()
	mustExit(t, applyWith(p.from, p.over(1), apply.Run, apply.RestartAll), 0, "a batch is in doubt with QM2", "Commands run: 1")
}

func TestRestartStartsNothingThatIsStopped(t *testing.T) {
	p, old, next := startPair(t), testnet.FreeAddr(t), testnet.FreeAddr(t)
	p.from.MQSC("%sSTART LISTENER(L); STOP LISTENER(L); STOP CHANNEL(QM1.QM2)", listenerAt("L", old))
	mustExit(t, applyWith(p.from, listenerAt("L", next)+p.over(1), apply.Run, apply.RestartAll), 0, "Commands run: 2")
	p.from.WaitFor("DISPLAY CHSTATUS(QM1.QM2)", "STATUS(STOPPED)")
	if isOpen(old) || isOpen(next) {
		t.Error("the stopped listener has been started")
	}
}

func TestStopDuringRestartOfSenderWins(t *testing.T) {
	p := startPair(t)
	p.links[0].Mute(false, true) // the restart waits for this batch
	p.from.Put("Q", "0")
	p.from.WaitFor("DISPLAY CHSTATUS(QM1.QM2) INDOUBT", "INDOUBT(YES)")
	var applying sync.WaitGroup
	applying.Go(func() { p.from.Apply(p.over(1), apply.Run, false) })
	p.from.WaitFor("DISPLAY CHSTATUS(QM1.QM2)", "STATUS(STOPPING)")
	p.from.MQSC("STOP CHANNEL(QM1.QM2) MODE(FORCE)")
	applying.Wait()
	p.from.WaitFor("DISPLAY CHSTATUS(QM1.QM2)", "STATUS(STOPPED)")
	if p.links[1].Bytes() > 0 {
		t.Error("the stopped channel has called its new address")
	}
	p.from.MQSC("START CHANNEL(QM1.QM2)")
	p.from.Put("Q", "1")
	p.to.WaitDepth("Q", 2)
	if got := p.to.Drain("Q"); !slices.Equal(got, []string{"0", "1"}) {
		t.Errorf("arrived: %q", got)
	}
}

func TestOpenInstancesAreOnlyCounted(t *testing.T) {
	p := startPair(t)
	p.to.Connect()
	p.to.Connect()
	script := "ALTER CHANNEL(QM1.QM2) CHLTYPE(RCVR) HBINT(77); ALTER CHANNEL(" + testnet.ClientChannel + ") CHLTYPE(SVRCONN) HBINT(77)"
	job := p.to.Attr("DISPLAY CHSTATUS(QM1.QM2) ALL", "JOBNAME")
	lines := []string{"CHANNEL(QM1.QM2) has 1 open instance with an earlier HBINT",
		"CHANNEL(" + testnet.ClientChannel + ") has 2 open instances with an earlier HBINT"}
	mustExit(t, applyWith(p.to, script, apply.Run, apply.RestartAll), 0, lines[0], lines[1], "Commands run: 2")
	mustExit(t, applyWith(p.to, script, apply.DryRun, apply.RestartAll), 0, lines[0], lines[1], "Nothing to change.")
	isReported(t, p.to, script, lines[1])
	noDrift(t, p.to, export(p.to))
	if now := p.to.Attr("DISPLAY CHSTATUS(QM1.QM2) ALL", "JOBNAME"); now != job || job == "" {
		t.Errorf("the receiver was %q, and is %q", job, now)
	}
}

func TestPortChannelMovesOnlyOnRequest(t *testing.T) {
	for _, protocol := range []string{"AMQP", "MQTT"} {
		t.Run(protocol, func(t *testing.T) {
			n, old, taken := start(t), testnet.FreeAddr(t), occupy(t)
			next := taken.Addr().String()
			at := func(addr string) string {
				return fmt.Sprintf("DEFINE CHANNEL(C) CHLTYPE(%s) LOCLADDR('127.0.0.1') PORT(%s)\n", protocol, portOf(addr))
			}
			mustApply(t, n, at(old)+"START CHANNEL(C)", false)
			mustExit(t, n.Apply(at(next), apply.Run, false), 0, "--restart restarts it")
			mustExit(t, n.Apply(at(next), apply.Run, false), 0, "not all definitions are in effect")
			isReported(t, n, at(next), "CHANNEL(C) runs with PORT("+portOf(old)+")")
			mustExit(t, applyWith(n, at(next), apply.Run, apply.RestartAll), 10, "It still listens on "+old)
			taken.Close()
			wantOpen(t, old, next)
			mustExit(t, applyWith(n, strings.Replace(at(old), "127.0.0.1", "192.0.2.1", 1), apply.Run, apply.RestartAll), 10,
				"still listens")
			wantOpen(t, old, next)
			mustExit(t, applyWith(n, at(next), apply.Run, apply.RestartAll), 0)
			wantOpen(t, next, old)
			allInEffect(t, n)
		})
	}
}

func TestServiceRestartsOnlyOnRequest(t *testing.T) {
	n, dir := start(t), t.TempDir()
	program, starts, mayEnd := filepath.Join(dir, "server"), filepath.Join(dir, "starts"), filepath.Join(dir, "may-end")
	text := fmt.Sprintf("#!/bin/sh\ntrap 'ending=1' TERM\necho $1 >>%s\nuntil [ -n \"$ending\" ] && [ -e %s ]; do sleep 0.02; done\n",
		starts, mayEnd)
	if err := os.WriteFile(program, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { authtest.WriteFile(t, mayEnd, "") })
	with := func(argument string) string {
		return "DEFINE SERVICE(S) SERVTYPE(SERVER) CONTROL(QMGR) STARTCMD('" + program + "') STARTARG('" + argument + "')\n"
	}
	started := func(want string) {
		testnet.Eventually(t, "the starts "+want, func() bool { got, _ := os.ReadFile(starts); return string(got) == want })
	}
	mustApply(t, n, with("one")+"START SERVICE(S)", false)
	started("one\n")
	mustExit(t, n.Apply(with("two"), apply.Run, false), 0, "--restart restarts it")
	isReported(t, n, with("two"), "SERVICE(S) runs with an earlier STARTARG")
	authtest.WriteFile(t, mayEnd, "")
	mustExit(t, applyWith(n, with("two"), apply.Run, apply.RestartAll), 0)
	started("one\ntwo\n")
	allInEffect(t, n)

	if err := os.Remove(mayEnd); err != nil {
		t.Fatal(err)
	}
	report := make(chan *apply.Report, 1)
	go func() { report <- applyWith(n, with("three"), apply.Run, apply.RestartAll) }()
	n.WaitFor("DISPLAY SVSTATUS(S)", "STATUS(STOPPING)")
	n.MQSC("STOP SERVICE(S) IGNSTATE(YES)")
	authtest.WriteFile(t, mayEnd, "")
	mustExit(t, <-report, 10, "it has been stopped meanwhile")
	started("one\ntwo\n")
}

// esqlFor defines a module that copies a message to the queue that a function of another ESQL object names.
func esqlFor(queue string) string {
	return "DEFINE ESQL(LIB) REPLACE SOURCE('CREATE FUNCTION Target() RETURNS CHARACTER BEGIN RETURN ''" + queue + "''; END;')\n"
}

const routingFlow = `DEFINE QLOCAL(IN) MAXDEPTH(999999); DEFINE QLOCAL(A) MAXDEPTH(999999); DEFINE QLOCAL(B) MAXDEPTH(999999)
DEFINE ESQL(E) SOURCE('CREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN SET OutputRoot = InputRoot; +
  SET OutputLocalEnvironment.Destination.MQ.DestinationData[1].queueName = Target(); RETURN TRUE; END; END MODULE;')
DEFINE FLOW(F); DEFINE FNODE(I) FLOW(F) NTYPE(MQINPUT) QNAME(IN); DEFINE FNODE(C) FLOW(F) NTYPE(COMPUTE) MODULE('M') CMPMODE(ALL)
DEFINE FNODE(O) FLOW(F) NTYPE(MQOUTPUT) DESTMODE(LIST); DEFINE FWIRE(F) FROM(I) TO(C); DEFINE FWIRE(F) FROM(C) TO(O)
`

func TestFlowWithReplacedESQLIsDeployedUnderTraffic(t *testing.T) {
	n := start(t)
	const other = "DEFINE ESQL(OTHER) REPLACE SOURCE('CREATE FUNCTION Unused() RETURNS INTEGER BEGIN RETURN %d; END;')"
	n.MQSC(other, 1)
	mustApply(t, n, esqlFor("A")+routingFlow+"START FLOW(F)", false)
	puts := startTraffic(t, n.Connect(), "IN", mq.Persistent)
	n.MQSC(other, 2)
	allInEffect(t, n)

	const line = "FLOW(F) runs with an earlier version of ESQL(LIB)"
	script := esqlFor("B") + routingFlow
	mustExit(t, applyWith(n, script, apply.Run, apply.RestartNone), 0, line)
	isReported(t, n, script, line)
	mustExit(t, applyWith(n, strings.Replace(script, "FLOW(F);", "FLOW(F) ADDINST(1);", 1), apply.Run, apply.RestartNone), 10,
		"omit --no-restart", "Nothing was changed")
	puts.flows()
	if n.Depth("B") > 0 {
		t.Fatal("--no-restart has restarted the flow")
	}

	contains(t, mustApply(t, n, script, false), "START FLOW('F')")
	allInEffect(t, n)
	puts.flows()
	puts.stop()
	total := int(puts.accepted.Load())
	testnet.Eventually(t, "all messages", func() bool { return n.Depth("IN") == 0 && n.Depth("A")+n.Depth("B") >= total })
	before, after := n.Drain("A"), n.Drain("B")
	if len(before) == 0 || len(after) == 0 || len(before)+len(after) != total {
		t.Fatalf("of %d messages, %d took the old route and %d the new one", total, len(before), len(after))
	}
	for i, body := range append(before, after...) {
		if body != strconv.Itoa(i) {
			t.Fatalf("message %d is %q", i, body)
		}
	}

	n.MQSC("%sSTOP FLOW(F)", esqlFor("A"))
	mustExit(t, applyWith(n, esqlFor("A")+routingFlow+"START FLOW(F)", apply.Run, apply.RestartAll), 0, "Nothing to change.")
	n.WaitFor("DISPLAY FLSTATUS(F)", "STATUS(STOPPED)")
}

func TestFlowWithAlteredPolicyIsDeployed(t *testing.T) {
	n := start(t)
	const script = `DEFINE AGGRPOL(T) TIMEOUT(%d); DEFINE QLOCAL(IN); DEFINE QLOCAL(OUT); DEFINE FLOW(F)
DEFINE FNODE(I) FLOW(F) NTYPE(MQINPUT) QNAME(IN); DEFINE FNODE(R) FLOW(F) NTYPE(AGGREPLY) AGGRNAME('T')
DEFINE FNODE(O) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT); DEFINE FWIRE(F) FROM(I) TO(R); DEFINE FWIRE(F) FROM(R) TO(O); START FLOW(F)`
	mustApply(t, n, fmt.Sprintf(script, 5), false)
	n.MQSC("ALTER AGGRPOL(T) TIMEOUT(9)")
	isReported(t, n, fmt.Sprintf(script, 9), "FLOW(F) runs with TIMEOUT(5), but AGGRPOL(T) is defined with TIMEOUT(9)")
	mustApply(t, n, fmt.Sprintf(script, 9), false)
	allInEffect(t, n)
}

func TestKeysAreRefreshedIfTheyCanBeLoaded(t *testing.T) {
	n, keys := start(t), t.TempDir()
	authtest.NewCA(t).Install(keys, "QM1")
	script := "ALTER QMGR SSLKEYR('" + filepath.Join(keys, "ssl") + "')"
	contains(t, mustApply(t, n, script, false), "REFRESH SECURITY TYPE(SSL)")
	allInEffect(t, n)

	missing := "ALTER QMGR SSLKEYR('" + filepath.Join(keys, "missing") + "')"
	mustExit(t, n.Apply(missing, apply.Run, false), 0, "they cannot be read", "Commands run: 1")
	mustExit(t, n.Apply(missing+"; REFRESH SECURITY TYPE(SSL)", apply.Run, false), 10, "The previous keys remain in use")
	contains(t, mustApply(t, n, script, false), "Commands run: 1")
}

func TestUndoMovesAListenerBack(t *testing.T) {
	n, old, next := start(t), testnet.FreeAddr(t), testnet.FreeAddr(t)
	n.MQSC("%sSTART LISTENER(L)", listenerAt("L", old))
	mustApply(t, n, listenerAt("L", next), false)
	n.MQSC("%s", n.Undo(apply.UndoRequest{Apply: "test"}).Script())
	wantOpen(t, old, next)
}
