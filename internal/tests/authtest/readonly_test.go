package authtest

import (
	"fmt"
	"strings"
	"testing"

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
		"ACTION(COMMIT)", "ACTION(FORCEREMOVE) QMNAME(X)", "ACTION(DISCARD) AGGRNAME(X)", "CLUSTER(C)", "DESCR(X)"} {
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
			if row.Auth&auth.Display != 0 {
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
