package export_test

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func exported(r *qmgrtest.Rig, o export.Options) string {
	r.T.Helper()
	var b strings.Builder
	if err := export.Write(context.Background(), r.Manager, &b, o); err != nil {
		r.T.Fatal(err)
	}
	return b.String()
}

// A new queue manager has nothing to export.
func TestExportNew(t *testing.T) {
	if got := exported(qmgrtest.NewRig(t), export.Options{}); strings.Count(got, "\n") != 1 {
		t.Errorf("export of a new queue manager:\n%s", got)
	}
}

// notDefault gives a value that an attribute may have and does not have by default; "" when there is none.
func notDefault(a *attr.Attr) string {
	switch a.Type {
	case attr.TInt:
		n := a.Min + 1
		if strconv.FormatInt(n, 10) == a.Default {
			n++
		}
		return strconv.FormatInt(min(n, a.Max), 10)
	case attr.TIntOrEnum:
		if a.Max > a.Min {
			return strconv.FormatInt(a.Min+1, 10)
		}
		return otherWord(a)
	case attr.TEnum:
		return otherWord(a)
	case attr.TListEnum:
		return otherWord(a)
	case attr.TFlag:
		if a.Default == "YES" {
			return "NO"
		}
		return "YES"
	case attr.TName:
		return "SOME.NAME"[:min(9, max(1, a.MaxLen))]
	case attr.TListName:
		return "ONE" + attr.ListSep + "TWO"
	case attr.TListString:
		return "it's one" + attr.ListSep + "two"
	case attr.THex:
		return strings.Repeat("AB", max(1, a.MaxLen/2))
	case attr.TString:
		s := "it's (a) 'value' + - *"
		return s[:min(len(s), max(1, a.MaxLen))]
	}
	return ""
}

func otherWord(a *attr.Attr) string {
	for _, e := range a.Enum {
		if e.Word != a.Default && !e.ShowOnly {
			return e.Word
		}
	}
	return ""
}

// leftOut are attributes whose other values a rule forbids, or that follow from something else.
var leftOut = regexp.MustCompile(`^(QSGDISP|CFSTRUCT|CHLTYPE|AUTHTYPE|TYPE|CLUSNL|TOPICSTR|TOPICOBJ|DEST|DESTCLAS|SELECTOR|USAGE|REPOSNL|LOGGEREV|DEFXMITQ|LDAPPWD|PASSWORD|KEYRPWD|INITKEY|SSLKEYP|QDEPTHLO|CONNAME|TRPTYPE|NAMES|STREAMQ|MAXPROPL|CCSID)$`)

// fill gives every attribute of a definition another value than its default.
func fill(d *qmgr.Def) {
	for i := range d.Schema.Attrs {
		a := &d.Schema.Attrs[i]
		if a.Positional || leftOut.MatchString(a.Name) {
			continue
		}
		if d.Kind == "QMGR" && a.Alter != attr.Yes || d.Kind != "QMGR" && a.Define != attr.Yes {
			continue
		}
		if v := notDefault(a); v != "" {
			d.SetVal(i, v)
		}
	}
}

// Objects of every kind with every attribute at another value than its default: export, replay on a new queue manager,
// export again, equal.
func TestExportRoundTrip(t *testing.T) {
	r := qmgrtest.NewRig(t)
	var script strings.Builder
	must := map[string]string{"CONNAME": "host(1414)", "XMITQ": "X", "TOPICSTR": "some/topic", "DEST": "EXP.QLOCAL", "OCSPURL": "http://h", "SSLPEER": "CN=app",
		"QDEPTHLO": "0", "SELECTOR": "colour = 'blue' AND n > 3"}
	kinds := 0
	for _, k := range attr.Kinds() {
		switch objdef.ClassOf(k) {
		case qmgr.ClassQueue, qmgr.ClassTopic, qmgr.ClassSub, qmgr.ClassChannel, qmgr.ClassClntconn, qmgr.ClassProcess, qmgr.ClassNamelist, qmgr.ClassAuthinfo, qmgr.ClassComminfo,
			qmgr.ClassListener, qmgr.ClassService:
		default:
			continue
		}
		name := "EXP." + strings.NewReplacer("(", ".", ")", "").Replace(string(k))
		d, err := objdef.New(k, name[:min(len(name), 20)])
		if err != nil {
			t.Fatal(err)
		}
		fill(d)
		for key, v := range must {
			if i, ok := d.Schema.Index(key); ok && d.Schema.Attrs[i].Define == attr.Yes {
				d.SetVal(i, v)
			}
		}
		var items []attr.Item
		for i := range d.Schema.Attrs {
			items = append(items, attr.Item{Key: d.Schema.Attrs[i].Name, Val: d.Val(i), Attr: &d.Schema.Attrs[i]})
		}
		if err := mqsc.FormatDefine(&script, k, d.Name, items, mqsc.FormatOptions{}); err != nil {
			t.Fatal(err)
		}
		kinds++
	}
	if kinds < 22 {
		t.Fatalf("%d kinds", kinds)
	}
	qm, err := objdef.New("QMGR", "QM1")
	if err != nil {
		t.Fatal(err)
	}
	fill(qm)
	var items []attr.Item
	for i := range qm.Schema.Attrs {
		if a := &qm.Schema.Attrs[i]; a.Alter == attr.Yes && !a.Hidden {
			items = append(items, attr.Item{Key: a.Name, Val: qm.Val(i), Attr: a})
		}
	}
	if err := mqsc.FormatDefine(&script, "QMGR", "", items, mqsc.FormatOptions{Verb: "ALTER"}); err != nil {
		t.Fatal(err)
	}
	script.WriteString(`
DEFINE SUB(MANAGED) TOPICSTR('m/#') DESTCLAS(MANAGED)
SET CHLAUTH('EXP.*') TYPE(ADDRESSMAP) ADDRESS('10.*') USERSRC(MAP) MCAUSER('u') DESCR('it''s')
SET CHLAUTH('EXP.*') TYPE(BLOCKUSER) USERLIST('a','b') WARN(YES)
SET CHLAUTH('*') TYPE(BLOCKUSER) USERLIST('*MQADMIN') ACTION(REMOVE)
SET CHLAUTH('SYSTEM.*') TYPE(ADDRESSMAP) ADDRESS('*') ACTION(REMOVE)
SET AUTHREC PROFILE('EXP.**') OBJTYPE(QUEUE) GROUP('g') AUTHADD(GET,PUT)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('p') AUTHADD(CONNECT)
ALTER QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE) MAXDEPTH(77)
DEFINE QLOCAL(FROM.TEMPLATE)
DEFINE QLOCAL(A.BEFORE.TEMPLATE) MAXDEPTH(5000)
`)
	if out, res := r.Script(script.String()); res.Failed+res.SyntaxErrors > 0 {
		t.Fatalf("%+v\n%s", res, out)
	}
	for _, o := range []export.Options{{}, {All: true}} {
		first := exported(r, o)
		fresh := qmgrtest.NewRig(t)
		if out, res := fresh.Script(first); res.Failed+res.SyntaxErrors > 0 {
			t.Fatalf("replay %+v: %+v\n%s", o, res, failedOnly(out))
		}
		if second := exported(fresh, o); second != first {
			t.Errorf("exports differ with %+v:\n%s", o, firstDifference(first, second))
		}
	}
	before := exported(r, export.Options{All: true})
	r.Restart()
	if after := exported(r, export.Options{All: true}); after != before {
		t.Errorf("a restart changes definitions:\n%s", firstDifference(before, after))
	}
	if all := exported(r, export.Options{All: true}); strings.Contains(all, "argon2") {
		t.Error("the export holds what is kept of a password")
	}
}

// failedOnly drops the echo of commands that worked.
func failedOnly(out string) string {
	var keep []string
	for l := range strings.Lines(out) {
		if !regexp.MustCompile(`^AMQ\d+I`).MatchString(l) || strings.HasPrefix(l, "AMQ8405I") {
			keep = append(keep, l)
		}
	}
	return strings.Join(keep, "")
}

func firstDifference(a, b string) string {
	x, y := strings.Split(a, "\n"), strings.Split(b, "\n")
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return fmt.Sprintf("line %d\n%s\n---\n%s", i+1, strings.Join(x[max(0, i-8):min(len(x), i+3)], "\n"), strings.Join(y[max(0, i-8):min(len(y), i+3)], "\n"))
		}
	}
	return fmt.Sprintf("%d lines and %d lines", len(x), len(y))
}

// SELF is a name of any queue; an entity's name may hold a quote.
func TestAuthrecOfOddNames(t *testing.T) {
	r := qmgrtest.NewRig(t)
	r.OK("DEFINE QLOCAL(SELF)")
	r.OK("SET AUTHREC PROFILE(SELF) OBJTYPE(QUEUE) PRINCIPAL('o''brien') AUTHADD(GET)")
	r.OK("SET AUTHREC PROFILE('self') OBJTYPE(QUEUE) PRINCIPAL('u') AUTHADD(PUT)")
	r.Want("DISPLAY ENTAUTH OBJNAME(SELF) OBJTYPE(QUEUE) PRINCIPAL('o''brien') AUTHLIST", "ENTITY(o'brien) ENTTYPE(PRINCIPAL) OBJTYPE(QUEUE) AUTHLIST(GET)")
	want := "setmqaut -m 'QM1' -n 'SELF' -t queue -p 'o'\\''brien' +get\nsetmqaut -m 'QM1' -n 'self' -t queue -p 'u' +put\n"
	if got := exported(r, export.Options{Format: "setmqaut"}); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	first := exported(r, export.Options{Export: "authrec"})
	fresh := qmgrtest.NewRig(t)
	if out, res := fresh.Script(first); res.Failed+res.SyntaxErrors > 0 || res.Commands != 2 {
		t.Fatalf("%+v\n%s", res, out)
	}
	if again := exported(fresh, export.Options{Export: "authrec"}); again != first {
		t.Error(firstDifference(first, again))
	}
}

// What export writes with every attribute is what DISPLAY ALL shows, for each kind of object.
func TestExportAllIsShown(t *testing.T) {
	r := qmgrtest.NewRig(t)
	r.OK("DEFINE QLOCAL(Q)")
	r.OK("DEFINE TOPIC(T) TOPICSTR('t')")
	var out strings.Builder
	if err := export.Write(t.Context(), r.Manager, &out, export.Options{All: true}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ define, display string }{
		{"DEFINE QLOCAL('Q')", "DISPLAY QLOCAL(Q) ALL"}, {"ALTER QMGR", "DISPLAY QMGR ALL"},
		{"DEFINE TOPIC('T')", "DISPLAY TOPIC(T) ALL"}, {"DEFINE QALIAS('SYSTEM.DEFAULT.ALIAS.QUEUE')", "DISPLAY QALIAS(SYSTEM.DEFAULT.ALIAS.QUEUE) ALL"},
		{"DEFINE QMODEL('SYSTEM.DEFAULT.MODEL.QUEUE')", "DISPLAY QUEUE(SYSTEM.DEFAULT.MODEL.QUEUE) ALL"},
		{"DEFINE CHANNEL('SYSTEM.DEF.SVRCONN')", "DISPLAY CHANNEL(SYSTEM.DEF.SVRCONN) ALL"},
	} {
		_, rest, ok := strings.Cut(out.String(), c.define)
		if !ok {
			t.Errorf("export lacks %s", c.define)
			continue
		}
		shown := " " + strings.Join(r.Show(c.display), " ") + " "
		n := 0
		for i, l := range strings.Split(rest, "\n") {
			l = strings.TrimSuffix(strings.TrimSpace(l), " +")
			if i > 0 && (l == "" || strings.HasPrefix(l, "DEFINE") || strings.HasPrefix(l, "*")) {
				break
			}
			for _, w := range strings.Fields(l) {
				key, _, ok := strings.Cut(w, "(")
				if !ok || strings.Trim(key, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789") != "" {
					continue
				}
				n++
				if !strings.Contains(shown, " "+key+"(") {
					t.Errorf("%s writes %s, %s does not show it", c.define, key, c.display)
				}
			}
		}
		if n < 10 {
			t.Errorf("%s: %d attributes looked at", c.define, n)
		}
	}
}

// A password that is set is a comment of the export, with the command that sets it again, and no attribute.
func TestExportNamesSecrets(t *testing.T) {
	r := qmgrtest.NewRig(t)
	r.OK("DEFINE AUTHINFO(A) AUTHTYPE(IDPWLDAP) CONNAME('h(389)') SHORTUSR('uid') LDAPUSER('u') LDAPPWD('geheim')")
	r.OK("DEFINE CHANNEL(C) CHLTYPE(SDR) CONNAME(h) XMITQ(X) USERID('u') PASSWORD('geheim')")
	r.OK("ALTER QMGR KEYRPWD('geheim')")
	var out strings.Builder
	if err := export.Write(t.Context(), r.Manager, &out, export.Options{}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"* LDAPPWD of AUTHINFO(A) is set", "ALTER AUTHINFO(A) AUTHTYPE(IDPWLDAP) LDAPPWD('...')",
		"* PASSWORD of CHANNEL(C) is set", "ALTER CHANNEL(C) CHLTYPE(SDR) PASSWORD('...')", "* KEYRPWD of QMGR is set"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("export lacks %q", want)
		}
	}
	for _, no := range []string{"geheim", "********", "sha256:"} {
		if strings.Contains(out.String(), no) {
			t.Errorf("export holds %q", no)
		}
	}
}
