package apply_test

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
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
	"DEFINE AUTHINFO(I) {AUTHTYPE(IDPWOS)|AUTHTYPE(IDPWOS) CHCKCLNT(NONE)|AUTHTYPE(OCSP) OCSPURL('http://127.0.0.1')} REPLACE",
	"DELETE {TOPIC(T)|TOPIC(U)|SUB(S)|SUB(R)|CHANNEL(C)|CHANNEL(D)|CHANNEL(E)|CHANNEL(K)|CHANNEL(P)}",
	"DELETE {NAMELIST(N)|PROCESS(P)|LISTENER(L)|SERVICE(V)|COMMINFO(M)|AUTHINFO(I)|AGGRPOL(G)|FLOW(F)|FNODE(N) FLOW(F)}",
	"ALTER QMGR {DEADQ(FULL)|DEADQ(' ')|MAXHANDS(99)|MAXHANDS(256)|DESCR('d')}",
	"DEFINE {FLOW(F)|AGGRPOL(G)} REPLACE {|DESCR('f')}",
	"DEFINE FNODE({N|O}) FLOW(F) NTYPE({PASSTHRU|TRACE}) REPLACE",
	"DEFINE FNODE(N) FLOW(F) NTYPE(MQHEADER) SETHDR('MQMD.ReplyToQ={a,b|c}') REPLACE",
	"DEFINE FWIRE(F) FROM(N) TO(O) {|SEQ(2)} REPLACE",
	"SET AUTHREC OBJTYPE({CHANNEL) PROFILE(C|TOPIC) PROFILE(T|QMGR|QUEUE) PROFILE('@class'}) PRINCIPAL('a b') AUTHADD({DSP|CHG})",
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

// restores checks a way back to an earlier export, after random changes.
func restores(t *testing.T, templates []string, mark func(*testnet.Node), restore func(n *testnet.Node, saved string) string) {
	rng, n := testnet.Rand(t), start(t)
	n.MQSC("DEFINE QLOCAL(FULL)")
	n.Put("FULL", "message")
	for range testnet.Rounds(t, 25, 200) {
		changeAtRandom(rng, n, 20, templates)
		saved := export(n)
		mark(n)
		changes := changeAtRandom(rng, n, 40, templates)
		plan := restore(n, saved)
		noDrift(t, n, saved)
		if changes == "" || n.Depth("FULL") != 1 || t.Failed() {
			t.Fatalf("FULL has %d messages after\n%s\nand\n%s", n.Depth("FULL"), changes, plan)
		}
	}
}

func TestPruneRestoresAnExport(t *testing.T) {
	testtier.Long(t)
	templates := slices.Concat([]string{"DELETE ESQL(Q)", "DEFINE ESQL(Q) SOURCE('-- {a|b}') REPLACE"}, objectTemplates, accessTemplates)
	byScript := false
	restores(t, templates, func(*testnet.Node) {}, func(n *testnet.Node, saved string) string {
		if byScript = !byScript; !byScript {
			return mustApply(t, n, saved, true)
		}
		plan := n.Apply(saved, apply.DryRun, true).Script()
		n.MQSC("%s", plan)
		return plan
	})
}
