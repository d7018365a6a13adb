package diff_test

import (
	"cmp"
	"io"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// templates of commands. {a|b} is a choice, and @ a queue: FULL holds messages, and OPEN is open twice, once through ALIAS.
var templates = []string{
	"DEFINE QLOCAL(@) {|REPLACE|REPLACE} {|MAXDEPTH(7)|MAXDEPTH(8)} {|DEFPSIST(YES)} {|||USAGE(XMITQ)} {|||NOSHARE} {|||LIKE(@)}",
	"ALTER QLOCAL({@|@|SYSTEM.DEFAULT.LOCAL.QUEUE}) {DESCR('x')|DESCR(' ')|USAGE(NORMAL)|USAGE(XMITQ)|NOSHARE|QDEPTHLO(90)|CLUSTER(C)}",
	"DELETE QLOCAL(@) {||PURGE} {|AUTHREC(NO)}",
	"CLEAR QLOCAL(@)",
	"DEFINE QALIAS({ALIAS|A}) TARGET(@) {|REPLACE}",
	"DELETE {QALIAS|QREMOTE}({ALIAS|A|B})",
	"DEFINE QREMOTE(B) RNAME(@) RQMNAME(QM2) {|REPLACE}",
	"DEFINE TOPIC({T|U}) TOPICSTR('{t|u}') {|REPLACE} {|DURSUB(NO)}",
	"DELETE TOPIC({T|U})",
	"DEFINE SUB({S|R}) TOPICSTR('{t|v}') {DEST(@)|DESTCLAS(MANAGED)} {|REPLACE} {|USERDATA('d')}",
	"DELETE SUB({S|R})",
	"DEFINE CHANNEL({C|D}) CHLTYPE({SVRCONN|RCVR|SDR}) {|REPLACE} {|MAXMSGL(40000)}",
	"DELETE CHANNEL({C|D})",
	"DEFINE NAMELIST(N) {|NAMES(A,B)|NAMES(B)} {|REPLACE}",
	"ALTER QMGR {DEADQ(@)|MAXHANDS(99)|MAXHANDS(256)|CONFIGEV(ENABLED)|CHAD(ENABLED)}",
	"SET AUTHREC OBJTYPE(QUEUE) PROFILE(@) GROUP('{g|h}') {AUTHADD|AUTHADD|AUTHRMV}({PUT|GET|BROWSE,INQ})",
	"DELETE AUTHREC OBJTYPE(QUEUE) PROFILE(@) GROUP('{g|h}')",
	"SET CHLAUTH({C|D}) TYPE(ADDRESSMAP) ADDRESS('10.{1|2}.*') {USERSRC(NOACCESS)|MCAUSER('u')} {|DESCR('d')} ACTION({ADD|REPLACE|REMOVE})",
	"DEFINE FLOW(F) {|REPLACE} {|DESCR('f')}",
	"DEFINE QLOCAL(@) {MAXDEPTH(x)|QSGDISP(SHARED)}",
}

var choice = regexp.MustCompile(`\{[^}]*\}`)

func generate(rng *rand.Rand) string { return expand(rng, templates[rng.IntN(len(templates))]) }

func expand(rng *rand.Rand, template string) string {
	text := strings.ReplaceAll(template, "@", "\x00")
	text = choice.ReplaceAllStringFunc(text, func(list string) string {
		options := strings.Split(strings.Trim(list, "{}"), "|")
		return options[rng.IntN(len(options))]
	})
	for strings.Contains(text, "\x00") {
		text = strings.Replace(text, "\x00", []string{"A", "B", "C", "FULL", "OPEN"}[rng.IntN(5)], 1)
	}
	return text
}

func export(t *testing.T, n *testnet.Node, query string) string {
	resp, err := n.HTTP().Get("http://qmgrd/qmgrd/export?" + query)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	script, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(script)
}

// state has every attribute by the type and name that a report uses.
type state map[string]map[string]string

// stateOf reads a full export, which shares no code with the comparison.
func stateOf(t *testing.T, n *testnet.Node) state {
	s := state{}
	for line := range strings.Lines(export(t, n, "all=true&format=1line")) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '*' {
			continue
		}
		c, err := mqsc.ParseCommand(line)
		if err != nil {
			t.Fatal(line, err)
		}
		if action, _ := c.Get("ACTION"); action == "REMOVE" { // a default rule that is gone
			continue
		}
		v := map[string]string{}
		for _, p := range c.Params {
			if p.Attr != nil && p.Key != "REPLACE" && p.Key != "ACTION" && p.Key != "AUTHRMV" {
				v[strings.Replace(p.Key, "AUTHADD", "AUTHLIST", 1)] = strings.TrimSpace(strings.ReplaceAll(p.Val, attr.ListSep, ","))
			}
		}
		name := c.Name
		switch c.Object {
		case "QMGR":
			name = n.Name
		case "CHLAUTH": // the export leaves out what does not apply to a rule
			v["WARN"], v["CHCKCLNT"] = cmp.Or(v["WARN"], "NO"), cmp.Or(v["CHCKCLNT"], "ASQMGR")
			name = strings.TrimSpace(name + " " + v["TYPE"] + " " + v["ADDRESS"])
		case "AUTHREC":
			name = v["OBJTYPE"] + " " + v["PROFILE"] + " GROUP " + v["GROUP"]
			v = map[string]string{"AUTHLIST": v["AUTHLIST"]}
		}
		if key := string(c.Kind) + " " + name; s[key] == nil {
			s[key] = v
		} else {
			maps.Copy(s[key], v)
		}
	}
	return s
}

// apply makes the predicted changes. The values that a report leaves open are taken from actual.
func (s state) apply(t *testing.T, r *diff.Report, actual state) {
	for _, c := range r.Changes {
		key := c.Type + " " + c.Name
		if strings.HasPrefix(c.Name, "SYSTEM.MANAGED.") { // not exported
			continue
		}
		if (s[key] == nil) != (c.Action == diff.Create) {
			t.Errorf("%s %s, which was %v", c.Action, key, s[key])
			continue
		}
		if c.Action == diff.Delete {
			delete(s, key)
			continue
		}
		if c.Action == diff.Create {
			s[key] = map[string]string{}
			schema, _ := attr.SchemaOf(attr.Kind(c.Type))
			for name := range actual[key] {
				a, _ := schema.Lookup(name)
				s[key][name] = strings.TrimSpace(strings.ReplaceAll(a.Default, attr.ListSep, ","))
			}
		}
		for _, a := range c.Attributes {
			value, exported := actual[key][a.Name]
			if was, known := s[key][a.Name]; c.Action == diff.Alter && (known && was != a.Old || a.Old == a.New) {
				t.Errorf("%s: %+v, but it was %q", key, a, was)
			}
			if !strings.Contains(a.New, "<generated>") {
				value = a.New
			}
			if s[key][a.Name] = value; !exported && c.Action == diff.Create {
				delete(s[key], a.Name)
			}
		}
	}
}

func (s state) mustEqual(t *testing.T, what string, actual state) {
	for key := range actual {
		if s[key] == nil {
			t.Errorf("%s: %s exists", what, key)
		}
	}
	for key, values := range s {
		if actual[key] == nil {
			t.Errorf("%s: %s does not exist", what, key)
			continue
		}
		for _, name := range slices.Concat(slices.Collect(maps.Keys(values)), slices.Collect(maps.Keys(actual[key]))) {
			if values[name] != actual[key][name] {
				t.Errorf("%s: %s has %s(%s), not %q", what, key, name, actual[key][name], values[name])
			}
		}
	}
}

func TestDiffPredictsWhatScriptsDo(t *testing.T) {
	testtier.Long(t)
	rng, n := testnet.Rand(t), start(t)
	n.MQSC("DEFINE QLOCAL(OPEN)\nDEFINE QALIAS(ALIAS) TARGET(OPEN)")
	open(t, n, "OPEN")
	open(t, n, "ALIAS")
	changes, failures := 0, 0
	for range testnet.Rounds(t, 8, 100) {
		n.MQSC("DELETE QLOCAL(FULL) PURGE IGNSTATE(YES)\nDEFINE QLOCAL(FULL) USAGE(NORMAL) CLUSTER(' ')")
		n.Put("FULL", "message")
		lines := make([]string, 25)
		for i := range lines {
			lines[i] = generate(rng)
		}
		script, before := strings.Join(lines, "\n"), stateOf(t, n)
		r := n.Diff(script)
		before.mustEqual(t, "after diff", stateOf(t, n))
		if n.Depth("FULL") != 1 {
			t.Error("diff removed the message")
		}
		for i, line := range lines {
			predicted := slices.ContainsFunc(r.Failures, func(f diff.Note) bool { return f.Line == i+1 })
			if _, err := n.TryMQSC(line); predicted != (err != nil) {
				t.Errorf("line %d: failure predicted: %t, result: %v", i+1, predicted, err)
			}
		}
		after := stateOf(t, n)
		before.apply(t, r, after)
		before.mustEqual(t, "after the script", after)
		for _, query := range []string{"", "all=true"} {
			if own := n.Diff(export(t, n, query)); len(own.Changes) > 0 || own.ExitCode() != 0 && !danglingSub(after) {
				t.Errorf("the export (%s) differs:\n%s", query, text(t, own))
			}
		}
		if t.Failed() {
			t.Fatalf("%s\n%s", script, text(t, r))
		}
		changes, failures = changes+len(r.Changes), failures+len(r.Failures)
	}
	if changes == 0 || failures == 0 {
		t.Errorf("the scripts had %d changes and %d failures", changes, failures)
	}
}

// danglingSub reports whether the queue of a subscription has been deleted. Defining that subscription again fails.
func danglingSub(s state) bool {
	for key, v := range s {
		q := " " + v["DEST"]
		if strings.HasPrefix(key, "SUB ") && q != " " && s["QLOCAL"+q] == nil && s["QALIAS"+q] == nil && s["QREMOTE"+q] == nil {
			return true
		}
	}
	return false
}
