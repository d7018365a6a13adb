package apply_test

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
)

// Templates of commands. {a|b} is a choice. FULL holds a message, and no template deletes it.
var objectTemplates = []string{
	"DEFINE QLOCAL({A|B|FULL}) REPLACE {|MAXDEPTH(7)} {|DEFPSIST(YES)} {||NOSHARE} {|DESCR('it''s, a')}",
	"ALTER QLOCAL({A|FULL|SYSTEM.DEFAULT.LOCAL.QUEUE}) {DESCR('x')|DESCR(' ')|MAXDEPTH(9)|TRIGGER|NOTRIGGER}",
	"DEFINE {QALIAS(A) TARGET(FULL)|QREMOTE(B) RNAME(X) RQMNAME(QM2)|QMODEL(B) DEFTYPE(PERMDYN)|QMODEL(B)} REPLACE",
	"DELETE {QLOCAL|QALIAS|QREMOTE|QMODEL}({A|B})",
	"DEFINE TOPIC({T|U}) TOPICSTR('{t|u}') REPLACE {|PUB(DISABLED)}",
	"DEFINE SUB({S|R}) TOPICSTR('{t|v}') {DEST(FULL)|DESTCLAS(MANAGED)} REPLACE {|USERDATA('d')} {||SELECTOR('a = 1')}",
	"DEFINE CHANNEL({C|D}) CHLTYPE({SVRCONN|RCVR|CLUSRCVR}) REPLACE {|MAXMSGL(40000)}",
	"DEFINE CHANNEL({C|E}) CHLTYPE({SDR|SVR}) XMITQ(X) CONNAME('127.0.0.1({1|2})') REPLACE",
	"DEFINE CHANNEL({C|E}) CHLTYPE({CLNTCONN|RQSTR}) CONNAME('127.0.0.1({1|2})') REPLACE",
	"DEFINE CHANNEL(K) CHLTYPE(CLUSSDR) CONNAME('127.0.0.1(1)') REPLACE {|DESCR('d')}",
	"DEFINE CHANNEL(P) CHLTYPE({AMQP|MQTT}) LOCLADDR('127.0.0.1') PORT({1|2}) REPLACE",
	"DEFINE NAMELIST(N) {|NAMES(A,B)|NAMES(B)} REPLACE",
	"DEFINE PROCESS(P) APPLICID('{a|b}') REPLACE",
	"DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT({1|2}) REPLACE",
	"DEFINE SERVICE(V) STARTCMD('/bin/{true|false}') REPLACE",
	"DEFINE COMMINFO(M) {|DESCR('d')} REPLACE",
	"DEFINE AUTHINFO({I|J}) AUTHTYPE({CRLLDAP|IDPWLDAP) SHORTUSR('uid') BASEDNU('o=a'}) CONNAME('127.0.0.1({1|2})') REPLACE",
	"DEFINE AUTHINFO(I) {AUTHTYPE(IDPWOS)|AUTHTYPE(IDPWOS) CHCKCLNT(NONE)|AUTHTYPE(OCSP) OCSPURL('http://127.0.0.1')} REPLACE",
	"DELETE {TOPIC(T)|TOPIC(U)|SUB(S)|SUB(R)|CHANNEL(C)|CHANNEL(D)|CHANNEL(E)|CHANNEL(K)|CHANNEL(P)}",
	"DELETE {NAMELIST(N)|PROCESS(P)|LISTENER(L)|SERVICE(V)|COMMINFO(M)|AUTHINFO(I)|AGGRPOL(G)|FLOW(F)|FNODE(N) FLOW(F)}",
	"DELETE {AUTHINFO(J)|ESQL(Q)|ESQL(R)|FNODE(C) FLOW(F)|FWIRE(F) FROM(N) TO(O)|CHANNEL(E) CHLTABLE(CLNTTBL)}",
	"DEFINE {ESQL(Q) SOURCE('CREATE COMPUTE MODULE M|ESQL(R) SOURCE('CREATE COMPUTE MODULE N} " +
		"CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN RETURN {TRUE|FALSE}; END; END MODULE;') {|DESCR('d')} REPLACE",
	"DEFINE FNODE(C) FLOW(F) NTYPE(COMPUTE) MODULE('{M|N}') REPLACE",
	"ALTER QMGR {DEADQ(FULL)|DEADQ(' ')|MAXHANDS(99)|MAXHANDS(256)|DESCR('d')}",
	"DEFINE {FLOW(F)|AGGRPOL(G)} REPLACE {|DESCR('f')}",
	"DEFINE FNODE({N|O}) FLOW(F) NTYPE({PASSTHRU|TRACE}) REPLACE",
	"DEFINE FNODE(N) FLOW(F) NTYPE(MQHEADER) SETHDR('MQMD.ReplyToQ={a,b|c}') REPLACE",
	"DEFINE FWIRE(F) FROM(N) TO(O) {|SEQ(2)} REPLACE",
	"SET AUTHREC OBJTYPE({CHANNEL) PROFILE(C|TOPIC) PROFILE(T|QMGR|QUEUE) PROFILE('@class'}) PRINCIPAL('a b') AUTHADD({DSP|CHG})",
	"DELETE AUTHREC OBJTYPE({CHANNEL) PROFILE(C|TOPIC) PROFILE(T|QMGR|QUEUE) PROFILE('@class'}) PRINCIPAL('a b')",
	"SET AUTHREC OBJTYPE({PROCESS|NAMELIST|AUTHINFO|CLNTCONN|COMMINFO|LISTENER|SERVICE|RQMNAME}) PROFILE('**') GROUP('g') " +
		"{AUTHADD|AUTHADD|AUTHRMV}({ALL|ALLADM|NONE})",
	"DELETE AUTHREC OBJTYPE({PROCESS|NAMELIST|AUTHINFO|CLNTCONN|COMMINFO|LISTENER|SERVICE|RQMNAME}) PROFILE('**') GROUP('g')",
	"SET CHLAUTH(D) TYPE({USERMAP) CLNTUSER('u'|QMGRMAP) QMNAME(QM2|SSLPEERMAP) SSLPEER('CN=a b,O=c'}) ACTION(REMOVE)",
	"SET CHLAUTH(D) TYPE({USERMAP) CLNTUSER('u'|QMGRMAP) QMNAME(QM2|SSLPEERMAP) SSLPEER('CN=a b,O=c'}) USERSRC(NOACCESS) ACTION(REPLACE)",
	"SET CHLAUTH('*') TYPE(BLOCKADDR) ADDRLIST({'10.9.*'|'10.8.*','10.9.*'}) ACTION({ADD|REPLACE|REMOVE})",
	"SET CHLAUTH(D) TYPE(BLOCKUSER) USERLIST({'x'|'y','x'}) ACTION({ADD|REPLACE|REMOVE})",
}

var accessTemplates = []string{
	"SET AUTHREC OBJTYPE(QUEUE) PROFILE('{A|APP.X|APP.*|APP.**|**}') GROUP('g') {AUTHADD|AUTHADD|AUTHRMV}({PUT|GET|BROWSE,GET})",
	"DELETE AUTHREC OBJTYPE(QUEUE) PROFILE('{A|APP.X|APP.*|APP.**|**}') GROUP('g')",
	"SET CHLAUTH('{IN|I*}') TYPE(ADDRESSMAP) ADDRESS('{*|10.*|10.1.*}') {USERSRC(NOACCESS)|MCAUSER('u')|MCAUSER('v')} ACTION(REPLACE)",
	"SET CHLAUTH('{IN|I*}') TYPE(ADDRESSMAP) ADDRESS('{*|10.*|10.1.*}') ACTION(REMOVE)",
}

// groupTemplates need a queue-sharing group. SFULL is a shared queue that holds a message.
var groupTemplates = []string{
	"DEFINE CFSTRUCT({X|Y}) CFLEVEL(5) {|DESCR('d')} {|RECOVER(YES)} REPLACE",
	"DEFINE CFSTRUCT(X) CFLEVEL(5) REPLACE; DEFINE QLOCAL({SH|A}) QSGDISP(SHARED) CFSTRUCT({X|APP}) {|MAXDEPTH(7)} REPLACE",
	"ALTER QLOCAL({SH|SFULL}) QSGDISP(SHARED) MAXDEPTH({8|9})",
	"DELETE {CFSTRUCT(X)|CFSTRUCT(Y)|QLOCAL(SH) QSGDISP(SHARED)|QLOCAL(A) QSGDISP(SHARED)}",
	"DEFINE {QLOCAL(G)|QLOCAL(G)|QALIAS(G)|QLOCAL(B)|NAMELIST(N)|PROCESS(GP)|TOPIC(GT) TOPICSTR('g')} QSGDISP(GROUP) {|DESCR('g')} REPLACE",
	"DEFINE {CHANNEL(GC) CHLTYPE(SVRCONN)|AUTHINFO(GI) AUTHTYPE(IDPWOS)} QSGDISP(GROUP) {|DESCR('g')} REPLACE",
	"ALTER {QLOCAL(G)|NAMELIST(N)|TOPIC(GT)|CHANNEL(GC) CHLTYPE(SVRCONN)} QSGDISP({GROUP|COPY}) DESCR('{x|y}')",
	"ALTER QLOCAL(G) QSGDISP({GROUP|COPY}) MAXDEPTH({8|9})",
	"DELETE {QLOCAL(G)|QALIAS(G)|QLOCAL(B)|NAMELIST(N)|PROCESS(GP)|TOPIC(GT)|CHANNEL(GC)|AUTHINFO(GI)} QSGDISP(GROUP)",
}

var choice = regexp.MustCompile(`\{[^}]*\}`)

// changeAtRandom returns the commands that have succeeded.
func changeAtRandom(rng *rand.Rand, n *testnet.Node, count int, templates []string) string {
	var done []string
	for range count {
		text := choice.ReplaceAllStringFunc(templates[rng.IntN(len(templates))], func(list string) string {
			options := strings.Split(strings.Trim(list, "{}"), "|")
			return options[rng.IntN(len(options))]
		})
		if _, err := n.TryMQSC(text); err == nil {
			done = append(done, text)
		}
	}
	return strings.Join(done, "\n")
}

// everyType lists what a queue manager can define: the kinds of objects, and the types of authority records and channel rules.
func everyType() (types []string) {
	for _, kind := range attr.Kinds() {
		object, _, _ := strings.Cut(string(kind), "(")
		if _, defined := attr.LookupVerb("DEFINE", object); defined || kind == "QMGR" {
			types = append(types, string(kind))
		}
	}
	record, _ := attr.SchemaOf("AUTHREC")
	objectType, _ := record.Lookup("OBJTYPE")
	for _, value := range objectType.Enum {
		if value.Word != "ALL" {
			types = append(types, "AUTHREC "+value.Word)
		}
	}
	for ruleType := range objdef.ChlauthTypes {
		types = append(types, "CHLAUTH "+ruleType)
	}
	return types
}

// typeOf returns an element of everyType.
func typeOf(c diff.Change) string {
	switch words := strings.Fields(c.Name); c.Type {
	case "AUTHREC":
		return c.Type + " " + words[0]
	case "CHLAUTH":
		return c.Type + " " + words[1]
	}
	return c.Type
}

// A restorer returns the queue manager to a saved export, as it was at a time.
type restorer func(t *testing.T, n *testnet.Node, saved string, since time.Time) *apply.Report

// restores checks a way back after random changes, alone and in a queue-sharing group. It goes on until every type has been restored.
func restores(t *testing.T, restore restorer) {
	t.Run("alone", func(t *testing.T) {
		types := slices.DeleteFunc(everyType(), func(kind string) bool { return kind == "CFSTRUCT" })
		restoreTypes(t, start(t), restore, slices.Concat(objectTemplates, accessTemplates), types, "FULL")
	})
	t.Run("group", func(t *testing.T) {
		n := testnet.New(t, "QM1", testnet.Options{Embedded: true})
		qsgtest.Start(t, n)
		n.MQSC("DEFINE QLOCAL(SFULL) QSGDISP(SHARED) CFSTRUCT(APP)")
		n.Put("SFULL", "message")
		templates := slices.Concat(objectTemplates, accessTemplates, slices.Repeat(groupTemplates, 5))
		restoreTypes(t, n, restore, templates, []string{"CFSTRUCT", "group definition"}, "FULL", "SFULL")
	})
}

const maxRounds = 400

func restoreTypes(t *testing.T, n *testnet.Node, restore restorer, templates, missing []string, full ...string) {
	rng := testnet.Rand(t)
	n.MQSC("DEFINE QLOCAL(FULL)")
	n.Put("FULL", "message")
	for round := 0; round < testnet.Rounds(t, 25, 200) || len(missing) > 0; round++ {
		if round == maxRounds {
			t.Fatalf("no template has changed %v", missing)
		}
		changeAtRandom(rng, n, 20, templates)
		saved, since := export(n), nextInstant()
		changes := changeAtRandom(rng, n, 40, templates)
		drift := n.Drift(saved).Changes
		report := restore(t, n, saved, since)
		unrestored := func(c diff.Change) bool {
			return slices.Contains(report.NotRestored, c.Type+"("+c.Name+"): its source")
		}
		after := n.Drift(saved)
		if left := slices.DeleteFunc(after.Changes, unrestored); len(left)+len(after.Failures) > 0 {
			t.Errorf("there is still drift:\n%s", driftOf(n, saved))
		}
		for _, queue := range full {
			if n.Depth(queue) != 1 {
				t.Errorf("%s has lost its message", queue)
			}
		}
		if t.Failed() {
			t.Fatalf("after\n%s\nand\n%s", changes, report.Script())
		}
		for _, c := range slices.DeleteFunc(drift, unrestored) {
			missing = slices.DeleteFunc(missing, func(kind string) bool { return kind == typeOf(c) || kind == "group definition" && c.Group })
		}
	}
}

// runPlan runs the script of a dry run or an undo.
func runPlan(t *testing.T, n *testnet.Node, r *apply.Report) *apply.Report {
	if _, err := n.TryMQSC(r.Script()); err != nil || r.Failed() {
		t.Errorf("the plan fails: %v", err)
	}
	return r
}

func TestPruneRestoresAnExport(t *testing.T) {
	testtier.Long(t)
	byScript := false
	restores(t, func(t *testing.T, n *testnet.Node, saved string, _ time.Time) *apply.Report {
		plan := n.Apply(saved, apply.DryRun, true)
		if byScript = !byScript; byScript || plan.Failed() {
			return runPlan(t, n, plan)
		}
		mustApply(t, n, saved, true)
		return plan
	})
}
