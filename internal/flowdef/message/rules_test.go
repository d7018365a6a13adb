package message

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// rulesDir holds the rules of ESQL with their sources. Its README describes the format.
const rulesDir = "../../../testdata/esql/rules"

// rule is an example with the settings of its group.
type rule struct {
	where, code, want string
	domain, body      string
	definitions       string
	now               time.Time
	module            string
}

func readRules(t *testing.T) (rules []rule) {
	t.Helper()
	files, err := filepath.Glob(rulesDir + "/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no rules in", rulesDir, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		r := rule{domain: "BLOB", module: "COMPUTE", now: timeIn(t, "Europe/Berlin 2026-03-05T13:30:15Z")}
		for i, line := range strings.Split(string(text), "\n") {
			r.where = fmt.Sprintf("%s:%d", filepath.Base(file), i+1)
			switch word, rest, _ := strings.Cut(line, " "); word {
			case "", "#":
			case "input":
				r.domain, r.body, _ = strings.Cut(rest, " ")
			case "define":
				r.definitions = rest
			case "now":
				r.now = timeIn(t, rest)
			case "module":
				r.module = rest
			case "doc", "run", "ref", "own", "doc*", "run*", "ref*", "own*":
				var ok bool
				if r.code, r.want, ok = strings.Cut(strings.TrimSpace(rest), " => "); !ok {
					t.Fatalf("%s: no result", r.where)
				}
				rules = append(rules, r)
			default:
				t.Fatalf("%s: unknown word %q", r.where, word)
			}
		}
	}
	return rules
}

func timeIn(t *testing.T, zoneAndInstant string) time.Time {
	t.Helper()
	zone, instant, _ := strings.Cut(zoneAndInstant, " ")
	location, err := time.LoadLocation(zone)
	if err != nil {
		t.Fatal(err)
	}
	now, err := time.Parse(time.RFC3339, instant)
	if err != nil {
		t.Fatal(err)
	}
	return now.In(location)
}

// ruleHost lists what a module does to its flow.
type ruleHost struct{ events []string }

func (h *ruleHost) Propagate(p esql.Propagation) error {
	m, err := Serialize(p.Message, esql.ParseOptions{})
	h.events = append(h.events, p.Terminal+p.Label+":"+string(m.Data))
	return err
}

func (h *ruleHost) Log(r esql.LogRecord) {
	h.events = append(h.events, fmt.Sprintf("log %d %d %v", r.Severity, r.Number, r.Values))
}

func (h *ruleHost) Sleep(d time.Duration) error {
	h.events = append(h.events, "sleep "+d.String())
	return nil
}

var ruleShorthand = strings.NewReplacer("In.", "InputBody.", "Out.", "OutputRoot.XMLNSC.", "Json.", "OutputRoot.JSON.Data.", "Env.",
	"Environment.")

// result runs the rule's code. It returns the events, the outcome unless that is TRUE, Environment.r and the output body.
func (r rule) result() (string, error) {
	code := r.code
	isExpression := !strings.HasSuffix(code, ";")
	if isExpression {
		code = "SET Env.r VALUE = " + code + ";"
	}
	source := fmt.Sprintf("%s CREATE %s MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN %s END; END MODULE;", r.definitions,
		r.module, code)
	program, err := esql.Compile("", []byte(ruleShorthand.Replace(source)), esql.Options{})
	if err != nil {
		return "", err
	}
	host := &ruleHost{}
	run := esql.Invocation{Domain: Domain, Charsets: Charsets{}, Now: r.now, Host: host, External: map[string]string{"rate": "7"},
		MessageFlowLabel: "F", NodeLabel: "N", ApplicationLabel: "A", QueueManagerName: "QM1", BrokerUserID: "mqm", ProcessID: 42}
	if run.InputRoot, err = Parse(textMessage(r.domain, r.body, 1208, 546)); err != nil {
		return "", err
	}
	outcome, err := program.Modules()[0].Run(&run)
	if err != nil {
		return "", err
	}
	parts := host.events
	if outcome != esql.True {
		parts = append(parts, outcome.String())
	}
	if n := run.Environment.Child("r"); n != nil {
		parts = append(parts, n.Value().String())
	}
	if run.OutputRoot.First() == nil {
		return strings.Join(parts, " "), nil
	}
	Reconcile(run.OutputRoot, run.InputRoot)
	out, err := Serialize(run.OutputRoot, esql.ParseOptions{Now: r.now})
	if len(out.Data) > 0 {
		parts = append(parts, string(out.Data))
	}
	return strings.Join(parts, " "), err
}

func TestLanguageRules(t *testing.T) {
	for _, r := range readRules(t) {
		got, err := r.result()
		if err != nil {
			got = "! " + err.Error()
		}
		if part, fails := strings.CutPrefix(r.want, "! "); got != r.want && !(fails && err != nil && strings.Contains(got, part)) {
			t.Errorf("%s: %s\n gave %s\n want %s", r.where, r.code, got, r.want)
		}
	}
}

func TestRulesCoverTheReference(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/esql.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "## Supported language")
	table, _, _ = strings.Cut(table, "Not supported:")
	keywords := regexp.MustCompile(`\b[A-Z][A-Z0-9_]+\b|\b(?:[A-Z][a-z]+){2,}\b`)
	used := map[string]bool{"GMT": true, "MQ": true} // these two are prose
	for _, r := range readRules(t) {
		for _, word := range keywords.FindAllString(r.definitions+" "+r.module+" "+r.code, -1) {
			used[word] = true
		}
	}
	listed := keywords.FindAllString(table, -1)
	if len(listed) < 150 {
		t.Fatalf("found only %d keywords in the reference", len(listed))
	}
	for _, word := range listed {
		if !used[word] {
			t.Errorf("no rule uses %s", word)
		}
	}
}
