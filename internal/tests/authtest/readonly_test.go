package authtest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// exampleOf returns a command that parses.
func exampleOf(t *testing.T, v attr.Verb) string {
	name := map[bool]string{true: "(*)", false: "(ORDERS)"}[v.Verb == "DISPLAY"]
	if v.Object == "TPSTATUS" {
		name = "('#')"
	}
	for _, rest := range []string{"", "CHLTYPE(SVRCONN)", "CHLTYPE(AMQP)", "AUTHTYPE(IDPWOS)", "TRPTYPE(TCP)", "CLRTYPE(RETAINED)", "FLOW(F)",
		"FLOW(F) NTYPE(MQINPUT)", "FROM(A) TO(B)", "SOURCE('x')", "TOPICSTR(T) DEST(ORDERS)", "OBJTYPE(QMGR) GROUP('monitors')",
		"OBJTYPE(QMGR) GROUP('monitors') AUTHADD(CHG)", "TYPE(BLOCKUSER) USERLIST(X)", "TYPE(CONFIGEV)", "TYPE(PUBSUB)", "ACTION(FAIL)",
		"ACTION(COMMIT)", "ACTION(FORCEREMOVE) QMNAME(X)", "ACTION(DISCARD) AGGRNAME(X)", "CLUSTER(C)", "DESCR(X)",
		"TOQLOCAL(OTHER)"} {
		for _, name := range []string{name, "", "(0000000000000001)"} {
			text := v.Verb + " " + v.Object + name + " " + rest
			if v.Verb == "DEFINE" && v.Object == "SUB" && !strings.Contains(rest, "DEST") {
				continue
			}
			if _, err := mqsc.ParseCommand(text); err == nil {
				return text
			}
		}
	}
	t.Fatalf("no example of %s %s", v.Verb, v.Object)
	return ""
}

func TestReadOnlyUserDisplaysEverythingAndChangesNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC("ALTER QMGR CONNAUTH(FILE)\n%s", recipe(t, "security.md", "GROUP('monitors')"))
	r.addUser("monitor", "monitors")
	o := as("monitor")
	c, err := r.connect(o)
	check(t, err)
	defer c.Close()
	replies, err := c.OpenWith(t.Context(), "SYSTEM.MQSC.REPLY.QUEUE", mq.InputExclusive, mq.OpenOptions{DynamicName: "MONITOR"})
	check(t, err)
	coding := mqi.Coding{Encoding: 546, CCSID: 1208}
	byPCF := func(command int32, params ...mqi.CFParam) (text string) {
		request := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 1, Command: command, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST, Params: params}
		body, err := request.Append(nil, coding)
		check(t, err)
		m := mq.NewMessage(body)
		m.Format, m.Encoding, m.Type, m.ReplyTo = "MQADMIN", 546, mqi.MQMT_REQUEST, "MONITOR"
		check(t, c.Put1(t.Context(), "SYSTEM.ADMIN.COMMAND.QUEUE", m, mq.PutOptions{}))
		for {
			m, err := replies.Get(t.Context(), mq.GetOptions{Wait: testnet.Timeout})
			check(t, err)
			if text += string(m.Body); m.Body[20] == mqi.MQCFC_LAST { // MQCFH.Control
				return text
			}
		}
	}
	console, before := r.logIn("monitor"), r.local("", "GET", "/qmgrd/export?all=true", "")
	for _, v := range attr.Verbs() {
		if _, listed := access.CommandRule(v.Verb, v.Object); !listed || v.Object == "QSTATS" {
			continue
		}
		text, allowed := exampleOf(t, v), v.Verb == "DISPLAY" || v.Verb+v.Object == "PINGQMGR"
		for way, reply := range map[string]string{
			"PCF":  byPCF(mqi.MQCMD_ESCAPE, mqi.CFInt(mqi.MQIACF_ESCAPE_TYPE, mqi.MQET_MQSC), mqi.CFString(mqi.MQCACF_ESCAPE_TEXT, text)),
			"REST": r.post(200, console, "", mqscPath, text+"\n"),
		} {
			if strings.Contains(reply, "AMQ8135E") == allowed {
				t.Errorf("%s by %s: %.300q", text, way, reply)
			}
		}
	}
	contains(t, byPCF(mqi.MQCMD_INQUIRE_TOPIC_STATUS, mqi.CFString(mqi.MQCA_TOPIC_STRING, "#")), "SYSTEM.BASE.TOPIC")
	for _, row := range access.Routes {
		for _, route := range row.Expand() {
			if row.Auth&auth.Display != 0 && row.Scope != access.Every { // those need input, and have the next test
				method, path, _ := strings.Cut(route, " ")
				r.send(200, console, r.request("", method, path+"?kind=QLOCAL", nil))
			}
		}
	}
	r.post(403, console, "", ordersPath, "hi")
	if after := r.local("", "GET", "/qmgrd/export?all=true", ""); withoutComments(after) != withoutComments(before) {
		t.Error("the definitions have changed")
	}
}

func withoutComments(script string) (text string) {
	var b strings.Builder
	for line := range strings.Lines(script) {
		if !strings.HasPrefix(line, "*") {
			fmt.Fprint(&b, line)
		}
	}
	return b.String()
}

// diffAs returns the report on a script, from /qmgrd/diff or /qmgrd/drift.
func (r *rig) diffAs(status int, user, path, script string) string {
	body, err := json.Marshal([]diff.Script{{Name: "script", Text: []byte(script)}})
	check(r.t, err)
	return r.post(status, r.browser(), user, path, string(body))
}

func lacks(t *testing.T, text string, unwanted ...string) {
	t.Helper()
	for _, word := range unwanted {
		if strings.Contains(text, word) {
			t.Errorf("%q is in %s", word, text)
		}
	}
}

func TestReadOnlyUserSeesOnlyWhatDisplayShows(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	const secrets = `DEFINE AUTHINFO(DIR) AUTHTYPE(CRLLDAP) CONNAME(localhost) LDAPUSER('u') LDAPPWD('%[1]s') REPLACE
DEFINE CHANNEL(OUT) CHLTYPE(SDR) CONNAME(localhost) XMITQ(X) PASSWORD('%[1]s') REPLACE
ALTER QMGR KEYRPWD('%[1]s')
DEFINE ESQL(E) SOURCE('DECLARE k CONSTANT CHAR ''%[1]s'';') REPLACE
`
	r.MQSC("ALTER QMGR CONNAUTH(FILE)\nDEFINE QLOCAL(PAYROLL)\nDEFINE SUB(S) TOPICSTR('t') DEST(PAYROLL)\n%s\n%s",
		recipe(t, "security.md", "GROUP('monitors')"), fmt.Sprintf(secrets, "right-guess"))
	r.addUser("chief", "mqm")
	r.addUser("monitor", "monitors")
	get := func(status int, path string) string {
		return r.send(status, r.browser(), r.request("monitor", "GET", path, nil))
	}

	export, changes := get(200, "/qmgrd/export"), get(200, "/qmgrd/changes?limit=1000")
	contains(t, export, "PAYROLL", "SUB('S')", "SET AUTHREC", "a part of the configuration", "ESQL(E) is exported only")
	contains(t, changes, "PAYROLL", `"SUB"`, "AUTHREC")
	lacks(t, export+changes, "right-guess", "chief")
	contains(t, get(200, "/qmgrd/explain?queue=PAYROLL&user=chief"), "the put would succeed")
	contains(t, r.diffAs(200, "monitor", "/qmgrd/diff", export), `"changes":[]`, `"failures":[]`)
	contains(t, r.diffAs(200, "monitor", "/qmgrd/diff", "ALTER QLOCAL(PAYROLL) MAXDEPTH(7)"), `"new":"7"`, `"failures":[]`)
	r.post(403, r.browser(), "monitor", "/qmgrd/explain?queue=PAYROLL", "") // --route sends a message

	for _, path := range []string{"/qmgrd/diff", "/qmgrd/drift"} {
		guess := func(user, secret string) string { // a report repeats the commands
			return strings.ReplaceAll(r.diffAs(200, user, path, fmt.Sprintf(secrets, secret)), secret, "")
		}
		if right, wrong := guess("monitor", "right-guess"), guess("monitor", "wrong-guess"); right != wrong {
			t.Errorf("%s tells a right guess:\n%s\nfrom a wrong one:\n%s", path, right, wrong)
		}
		contains(t, guess("monitor", "wrong-guess"), "LDAPPWD is compared only for an administrator")
		contains(t, guess("chief", "wrong-guess"), `"name":"LDAPPWD"`, `"name":"SOURCE"`)
	}
	mistyped := fmt.Sprintf("ALTER QMGR SSLKEYR('%s/ssl/typo')", r.Dir())
	contains(t, r.diffAs(200, "monitor", "/qmgrd/diff", mistyped), `"failures":[]`)
	lacks(t, r.diffAs(200, "chief", "/qmgrd/diff", mistyped), `"failures":[]`)

	r.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(PAYROLL) GROUP('monitors') AUTHADD(INQ)")
	lacks(t, get(200, "/qmgrd/export?export=object"), "PAYROLL")
	lacks(t, get(200, "/qmgrd/changes?object=PAYROLL"), "QLOCAL")
	lacks(t, get(403, "/qmgrd/explain?queue=ORDERS")+r.diffAs(403, "monitor", "/qmgrd/diff", "")+
		r.diffAs(403, "monitor", "/qmgrd/drift", ""), "PAYROLL")
	r.WaitLog("AMQ8077W", "monitor lacks DSP for QUEUE PAYROLL")
}
