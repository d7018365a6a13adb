//go:build !race && !invariants

// The sweep runs one command at a time, so the race detector would add only minutes. The plain long tier runs it.

package daemon

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

const sender = "CHLTYPE(SDR) CONNAME('127.0.0.1(1)') XMITQ(XQ)"

// definable gives, by object, the parameters of each variant that DEFINE accepts. Other objects need none.
var definable = map[string][]string{
	"AUTHINFO": {"AUTHTYPE(IDPWOS)", "AUTHTYPE(OCSP) OCSPURL('http://127.0.0.1:1')", "AUTHTYPE(CRLLDAP) CONNAME('127.0.0.1(1)')",
		"AUTHTYPE(IDPWLDAP) CONNAME('127.0.0.1(1)') SHORTUSR('uid')"},
	"CHANNEL": {sender, "CHLTYPE(SVRCONN)", "CHLTYPE(RCVR)", "CHLTYPE(SVR) XMITQ(XQ)", "CHLTYPE(RQSTR) CONNAME('127.0.0.1(1)')",
		"CHLTYPE(CLNTCONN) CONNAME('127.0.0.1(1)')", "CHLTYPE(CLUSSDR) CONNAME('127.0.0.1(1)')", "CHLTYPE(CLUSRCVR)",
		"CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(1)"},
	"COMMINFO": {"TYPE(MULTICAST)"},
	"ESQL":     {"SOURCE('/* empty */')"},
	"FNODE":    {"FLOW(F) NTYPE(MQINPUT) QNAME(Q)", "FLOW(F) NTYPE(MQOUTPUT) QNAME(Q)"},
	"LISTENER": {"TRPTYPE(TCP) IPADDR('127.0.0.1')"},
	"SERVICE":  {"SERVTYPE(SERVER) STARTCMD('/bin/sleep') STARTARG('60')"},
	"SUB":      {"TOPICSTR('t') DEST(Q)"},
	"TOPIC":    {"TOPICSTR('x')"},
}

const authorityRecord = "AUTHREC PROFILE(Q) OBJTYPE(QUEUE) GROUP('g')"

// special gives the commands whose form does not follow from definable. Each runs after the part before its last semicolon.
var special = map[string][]string{
	"SET AUTHREC":     {"SET " + authorityRecord + " AUTHADD(GET)"},
	"DELETE AUTHREC":  {"SET " + authorityRecord + " AUTHADD(GET);DELETE " + authorityRecord},
	"DISPLAY ENTAUTH": {"DISPLAY ENTAUTH OBJNAME(Q) OBJTYPE(QUEUE) GROUP('mqm')"},
	"SET CHLAUTH": {"SET CHLAUTH(X) TYPE(ADDRESSMAP) ADDRESS('10.*') USERSRC(NOACCESS) ACTION(REPLACE)", "SET CHLAUTH(X) TYPE(BLOCKUSER) USERLIST('u')",
		"SET CHLAUTH(X) TYPE(BLOCKUSER) USERLIST('u');SET CHLAUTH(X) TYPE(BLOCKUSER) USERLIST('u') ACTION(REMOVE)"},
	"MOVE QLOCAL":      {"DEFINE QLOCAL(TARGET) REPLACE;MOVE QLOCAL(Q) TOQLOCAL(TARGET)"},
	"CLEAR TOPICSTR":   {"CLEAR TOPICSTR('t') CLTRTYPE(RETAINED)"},
	"DEFINE FWIRE":     {"DELETE FWIRE(F) FROM(IN) TO(OUT);DEFINE FWIRE(F) FROM(IN) TO(OUT)"},
	"DELETE FWIRE":     {"DEFINE FWIRE(F) FROM(IN) TO(OUT);DELETE FWIRE(F) FROM(IN) TO(OUT)"},
	"DISPLAY FWIRE":    {"DEFINE FWIRE(F) FROM(IN) TO(OUT);DISPLAY FWIRE(*)"},
	"DISPLAY TPSTATUS": {"DISPLAY TPSTATUS('t')", "DISPLAY TPSTATUS('t') TYPE(SUB)"},
	"DISPLAY CHSTATUS": {"STOP CHANNEL(SYSTEM.DEF.SVRCONN);DISPLAY CHSTATUS(*)"},
	"DISPLAY SVSTATUS": {"DEFINE SERVICE(S) " + definable["SERVICE"][0] + ";START SERVICE(S);DISPLAY SVSTATUS(*)"},
	"STOP SERVICE":     {"DEFINE SERVICE(S) " + definable["SERVICE"][0] + ";START SERVICE(S);STOP SERVICE(S)"},
	"START CHANNEL":    {"START CHANNEL(SYSTEM.DEF.SVRCONN)", "STOP CHANNEL(S);START CHANNEL(S)"},
	"STOP CHANNEL":     {"START CHANNEL(SYSTEM.DEF.SVRCONN);STOP CHANNEL(SYSTEM.DEF.SVRCONN)", "START CHANNEL(S);STOP CHANNEL(S)"},
	"START FLOW":       {"DEFINE FWIRE(F) FROM(IN) TO(OUT);STOP FLOW(F);START FLOW(F)"},
	"STOP FLOW":        {"START FLOW(F);STOP FLOW(F)"},
	"RESET CHANNEL":    {"RESET CHANNEL(R)"},
	"REFRESH QMGR":     {"REFRESH QMGR TYPE(PROXYSUB)", "ALTER QMGR CONFIGEV(ENABLED);REFRESH QMGR TYPE(CONFIGEV) OBJECT(NAMELIST)"},
	"RESET QMGR":       {"RESET QMGR TYPE(STATISTICS)"},
	"ALTER QMGR":       {"ALTER QMGR DESCR('x')"},
	"REFRESH SECURITY": {"REFRESH SECURITY(*)", "REFRESH SECURITY"},
	"DISPLAY ESQL":     {"DEFINE ESQL(E) " + definable["ESQL"][0] + ";DISPLAY ESQL(*)"},
	"START LISTENER":   {"START LISTENER(ABSENT)"}, // with IPADDR it would bind any address
	"DISPLAY LSSTATUS": {"START LISTENER(L);DISPLAY LSSTATUS(*)"},
	"REFRESH CLUSTER":  {"REFRESH CLUSTER(C)"},
	"SUSPEND QMGR":     {"RESUME QMGR CLUSTER(C);SUSPEND QMGR CLUSTER(C)"},
	"RESUME QMGR":      {"SUSPEND QMGR CLUSTER(C);RESUME QMGR CLUSTER(C)"},
}

// formsOf returns commands for a row of the command table, in the form of special.
func formsOf(v *attr.Verb) (forms []string) {
	name := v.Verb + " " + v.Object
	switch {
	case special[name] != nil:
		return special[name]
	case v.NeedName == attr.NameNone:
		return []string{name}
	case v.Verb == "DISPLAY":
		return []string{name + "(*)", name}
	}
	variants := definable[v.Object]
	if variants == nil {
		variants = []string{""}
	}
	for i, params := range variants {
		object := fmt.Sprintf("%s(%.3s%.7s%d) ", v.Object, v.Verb, v.Object, i)
		// The first parameter of these identifies the object or its type.
		identity, _, _ := strings.Cut(params, " ")
		define, remove, form := "DEFINE "+object+params, "DELETE "+object, v.Verb+" "+object
		if v.Object == "FNODE" {
			remove, form = remove+identity, form+identity
		} else if v.Verb == "ALTER" && slices.Contains([]string{"AUTHINFO", "CHANNEL", "LISTENER"}, v.Object) {
			form += identity
		}
		if v.Verb == "DEFINE" {
			forms = append(forms, remove+";"+define)
		} else {
			forms = append(forms, remove+";"+define+";"+form)
		}
	}
	return forms
}

// spellingsOf returns the ways in which a keyword can be added to a command: alone, with each of its words, or with one value.
func spellingsOf(text, keyword string, row *attr.Attr) (valid []string) {
	add := func(param string) bool {
		_, syntaxError := mqsc.ParseCommand(text + " " + param)
		if syntaxError == nil {
			valid = append(valid, text+" "+param)
		}
		return syntaxError == nil
	}
	add(keyword)
	values := []string{"'*'", "1", "X", "'00'", "YES", "'2026-01-01'"}
	defines := strings.HasPrefix(text, "DEFINE") || strings.HasPrefix(text, "ALTER")
	switch {
	case row == nil:
	case defines && (row.Define == attr.Yes || row.Alter == attr.Yes): // the default has no effect on later commands
		values = append([]string{row.Default, "'" + row.Default + "'", "' '"}, values...)
	default:
		for _, e := range row.Enum {
			add(keyword + "(" + e.Word + ")")
		}
	}
	for _, value := range values {
		if add(keyword + "(" + value + ")") {
			break
		}
	}
	return valid
}

// Every keyword of every command goes through an executor that fails a command which ignores one.
func TestNoParameterIsIgnored(t *testing.T) {
	testtier.Long(t)
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free.Close()
	port := fmt.Sprint(free.Addr().(*net.TCPAddr).Port)
	strict := executor.For(managerWithFeatures(t)).Strict()
	run := func(text string) *attr.Reply {
		c, syntaxError := mqsc.ParseCommand(text)
		if syntaxError != nil {
			return &attr.Reply{CC: 2}
		}
		return strict.Execute(t.Context(), c, auth.System("root"))
	}
	for _, text := range []string{"DEFINE QLOCAL(Q)", "DEFINE QLOCAL(XQ) USAGE(XMITQ)", "DEFINE SUB(S) TOPICSTR('t') DEST(Q)", "DEFINE FLOW(F)",
		"DEFINE CHANNEL(S) " + sender, "DEFINE CHANNEL(R) CHLTYPE(RCVR)", "DEFINE AGGRPOL(P)",
		"DEFINE CHANNEL(C) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('127.0.0.1(1)')", "DEFINE QLOCAL(C) CLUSTER(C)",
		"DEFINE TOPIC(C) TOPICSTR('c') CLUSTER(C)", "DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(" + port + ")",
		"DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(Q)", "DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(Q)"} {
		if reply := run(text); reply.Failed() {
			t.Fatalf("%s: %v", text, reply.Msgs)
		}
	}
	reported, succeeded := map[string]bool{}, 0
	for i := range attr.Verbs() {
		v := &attr.Verbs()[i]
		if v.Object == "" || v.Priority == 3 {
			continue
		}
		before := succeeded
		for _, form := range formsOf(v) {
			steps := strings.Split(form, ";")
			base, syntaxError := mqsc.ParseCommand(steps[len(steps)-1])
			if syntaxError != nil {
				continue
			}
			for _, text := range withEachKeyword(steps[len(steps)-1], base) {
				if v.Verb != "ALTER" || succeeded == before || text == steps[len(steps)-1] {
					for _, step := range steps[:len(steps)-1] {
						run(step)
					}
				}
				switch reply := run(text); {
				case !reply.Failed():
					succeeded++
				case len(reply.Msgs) > 0 && strings.Contains(reply.Msgs[0].Text(), " ignored "):
					_, keys, _ := strings.Cut(reply.Msgs[0].Text(), " ignored ")
					if finding := v.Verb + v.Object + keys; !reported[finding] {
						reported[finding] = true
						t.Errorf("%s: ignored %s", text, keys)
					}
				}
			}
			if v.Verb == "DEFINE" || v.Verb == "ALTER" {
				run(steps[0]) // frees its topic string
			}
		}
		if name := v.Verb + " " + v.Object; succeeded == before && !slices.Contains(needMore, name) && !slices.Contains(needMore, v.Object) {
			t.Errorf("no form of %s succeeds; add one to special", name)
		}
	}
}

// needMore are the commands and objects that need a group, a partner, a port or work in progress, or are not
// implemented. They cannot succeed here, so the test says nothing about them.
var needMore = []string{"CFSTRUCT", "CFSTATUS", "GROUP", "RESET CLUSTER", "APSTATUS",
	"PING CHANNEL", "PURGE CHANNEL", "RESOLVE CHANNEL", "START LISTENER", "STOP CONN", "AGGRSTATUS", "AGGR", "POLICY"}

// withEachKeyword returns the command itself, and with each keyword that it lacks.
func withEachKeyword(text string, c *attr.Command) []string {
	keywords := slices.Concat(c.Spec.Optional, c.Spec.Display)
	schema, hasSchema := attr.SchemaOf(c.Kind)
	for i := 0; hasSchema && i < len(schema.Attrs); i++ {
		keywords = append(keywords, schema.Attrs[i].Name)
	}
	slices.Sort(keywords)
	texts := []string{text}
	for _, keyword := range slices.Compact(keywords) {
		var row *attr.Attr
		if hasSchema {
			row, _ = schema.Lookup(keyword)
		}
		if !c.Has(keyword) {
			texts = append(texts, spellingsOf(text, keyword, row)...)
		}
	}
	return texts
}
