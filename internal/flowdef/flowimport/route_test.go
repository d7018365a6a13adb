package flowimport

import (
	"fmt"
	"html"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func wireFrom(from, terminal, to string) string {
	return strings.Replace(wire(from, to), "OutTerminal.out", terminal, 1)
}

func output(label string) string {
	return node("MQOutput", label, `queueName="`+strings.ToUpper(label)+`"`)
}

// route has a row for each pair of a pattern and a terminal.
func route(attrs string, rows ...string) string {
	table := `<nsMappingTable nsPrefix="o" namespace="urn:o"/><outTerminals terminalNodeID="Match" dynamic="true"/>`
	for i := 0; i < len(rows); i += 2 {
		table += fmt.Sprintf(`<filterTable filterPattern="%s" routingOutputTerminal="%s"/>`, html.EscapeString(rows[i]), rows[i+1])
	}
	return strings.Replace(node("Route", "r", attrs), "</nodes>", table+"</nodes>", 1)
}

func importPattern(t testing.TB, pattern string) *Result {
	return importArchive(t, tree{"F.msgflow": flowXML(input, route("", pattern, "Match"), output("yes"), wire("in", "r"), wireFrom("r",
		"Match", "yes"))})
}

func runPattern(t *testing.T, pattern, domain, body string) esql.Outcome {
	t.Helper()
	r := importPattern(t, pattern)
	if len(r.Problems) > 0 {
		t.Fatal(pattern, r.Problems)
	}
	program, err := esql.Compile("", []byte(r.sources[0].file.text), esql.Options{})
	must(t, err)
	run := esql.Invocation{InputLocalEnvironment: esql.NewRoot(), Environment: esql.NewRoot(), Charsets: message.Charsets{}}
	run.InputRoot, err = message.Parse(message.Message{MD: mqi.MD{ReplyToQ: "R"}, Data: []byte(body), Domain: domain})
	must(t, err)
	outcome, err := program.Modules()[0].Run(&run)
	if err != nil {
		t.Errorf("%s: %v\n%s", pattern, err, r.sources[0].file.text)
	}
	return outcome
}

func TestFilterPatternsFollowXPath(t *testing.T) {
	const xml = `<?xml version="1.0"?><o:order xmlns:o="urn:o" kind="new"><id> 007 </id><name>Ann </name><empty/><flag>TRUE</flag>` +
		`<line n="1"><price>2.50</price></line><line n="2"><price>10</price><gift-wrap>y</gift-wrap></line></o:order>`
	const json = `{"paid":true,"total":1.5e3,"items":[{"sku":"a"},{"sku":"b"}]}`
	for _, c := range []struct {
		domain, body string
		patterns     map[string]bool
	}{
		{"XMLNSC", xml, map[string]bool{
			`$Body/o:order/id = 7`: true, `$Body/o:order/id = '7'`: false, `$Body/order/id = 7`: false,
			`$Root/XMLNSC/*/@kind = "new"`: true, `$InputRoot/XMLNSC/o:order/@kind != "new"`: false,
			`$Body/*/name = 'Ann'`: false, `$Body/*/name/text() = 'Ann '`: true, `normalize-space($Body/*/name) = 'Ann'`: true,
			`$Body/*/line/price > 9`: true, `$Body/*/line/price > '9'`: true, `$Body/*/line[1]/price > 9`: false,
			`2.5 >= $Body/*/line/price`:   true,
			`$Body/*/line[last()]/@n = 2`: true, `$Body/*/line[3]`: false, `$Body/*/line/price != 10`: true,
			`$Body/*/line[@n = 2 and gift-wrap]/price = 10`: true, `$Body/*/line[@n = 1][gift-wrap]`: false,
			`$Body/*/line/price[. < 3]`: true,
			`$Body/*/none = ''`:         false, `$Body/*/none != ''`: false, `not($Body/*/none = 1)`: true, `$Body/*/none < 1`: false,
			`$Body/*/empty`: true, `$Body/*/empty = ''`: true, `$Body/*/empty/text()`: false, `string($Body/*/none) = ''`: true,
			`$Body/*/name > 1`: false, `$Body/*/name <= 1`: false, `$Body/*/name != 1`: true, `number($Body/*/name)`: false,
			`count($Body/*/line) = 2`: true, `count($Body/*/none) = 0`: true, `count($Body/*/*) = 6`: true, `count($Body/*) = 1`: true,
			`true() or false() and false()`: true, `(true() or false()) and false()`: false, `boolean($Body/*/id) = true()`: true,
			`starts-with($Body/*/line/price, '2') and contains($Body/*/name, "n")`: true, `string-length($Body/*/name)`: true,
			`$Body/*/line/@n = $Body/*/line/price`: false, `$Body/*/line/@n < $Body/*/line/price`: true,
			`$Body/*/flag = 'true'`: false, `$Body/*/flag = 'TRUE'`: true,
			`$Root/MQMD/ReplyToQ = 'R'`: true, `$LocalEnvironment/Variables/x`: false, `$Environment/x = "it's"`: false,
		}},
		{"JSON", json, map[string]bool{
			`$Root/JSON/Data/paid = 'true'`: true, `$Body/Data/total = 1500`: true, `$Body/Data/items/Item/sku = 'b'`: true,
			`count($Body/Data/items/Item) > 2`: false, `$Body/Data/items/Item[1]/sku = 'b'`: false, `count($Body/Data/*) = 3`: true,
		}},
	} {
		for pattern, holds := range c.patterns {
			if got := runPattern(t, pattern, c.domain, c.body); got == esql.Unknown || (got == esql.True) != holds {
				t.Errorf("%s gave %v, want %v", pattern, got, holds)
			}
		}
	}
}

func TestOtherFilterPatternsAreRefusedByLine(t *testing.T) {
	for pattern, want := range (tree{
		`$Body/a//b`: "// is not", `$Body/a + 1 > 2`: "+ is not", `$Body/x:a`: "the undeclared prefix x", `a/b`: "the relative path a",
		`$Body/a = true()`: "a comparison of a Boolean", `$Body/a = true`: "the relative path true", `$Body/*[1]`: "a position",
		`$Other/a`: "$Other at this place", `sum($Body/a) > 1`: "sum is not", `$Body/a = `: "an incomplete expression", ``: "an incomplete",
		`$Body/a | $Body/b`: "| is not", `$Body/a/..`: ".. is not", strings.Repeat("(", 2000): "an expression of this length",
	}) {
		r := importPattern(t, pattern)
		wantAll(t, r.Problems, "F.msgflow:3:", want)
		wantAll(t, r.Summary(), faultyRoute)
	}
}

func TestRouteBecomesFilters(t *testing.T) {
	flow := func(mode string) tree {
		return tree{"F.msgflow": flowXML(input, route(mode, "$Body/a", "A.1", "$Body/b", "a.1", "$Body/c", "A.1"),
			output("a"), output("b"), output("other"), output("bad"), node("Trace", "spare", ""), wire("in", "r"),
			wireFrom("r", "A.1", "a"), wireFrom("r", "a.1", "b"), wireFrom("r", "Match", "spare"),
			wireFrom("r", "OutTerminal.default", "other"), wireFrom("r", "OutTerminal.failure", "bad"))}
	}
	inFolder(t, flow(`distributionMode="first"`))
	wantAll(t, importScript(t, "."), "FROM('r') FTERM(TRUE) TO('a')", "FROM('r') FTERM(FALSE) TO('r.2')", "FROM('r.2') FTERM(TRUE) TO('b')",
		"FROM('r.2') FTERM(FALSE) TO('r.3')", "FROM('r.3') FTERM(TRUE) TO('a')", "FROM('r.3') FTERM(FALSE) TO('other')",
		"FROM('r') FTERM(FAILURE) TO('bad')", "FROM('r.3') FTERM(FAILURE) TO('bad')")
	inFolder(t, flow(""))
	wantAll(t, importScript(t, "."), "MODULE('Route_F_r.AnyFilter')", "FROM('r') FTERM(FALSE) TO('other')",
		"FROM('r') FTERM(TRUE) TO('r.A.1')",
		"FROM('r.A.1') FTERM(TRUE) TO('a')", "FROM('r.a.1_2') FTERM(TRUE) TO('b')")
	wantAll(t, importArchive(t, flow("")).Problems, `the wire from terminal "Match" is left out`)
}

func FuzzFilterPattern(f *testing.F) {
	f.Add(`count($Body/o:a[@n = 1 or not(b/text() != "x")]/*) >= 1.5 and contains($Root/MQMD/Format[last()], 'a')`)
	f.Fuzz(func(t *testing.T, pattern string) {
		for _, p := range importPattern(t, pattern).Problems {
			if strings.HasSuffix(p.File, ".esql") && !p.Warning && !strings.Contains(p.Text, "nested") {
				t.Fatalf("%q became faulty ESQL: %v", pattern, p)
			}
		}
	})
}

func TestLogNodeWritesItsTextUnchanged(t *testing.T) {
	const text = `costs ${price} in C:\new`
	r := importArchive(t, tree{"F.msgflow": flowXML(input, node("Log", "l", `logMessage="`+text+`" logLevel="ERROR"`), wire("in", "l"))})
	wantAll(t, r.Problems, "property logLevel is ignored")
	trace := r.Imported[0].Nodes[1]
	pattern, err := esql.CompilePattern(strings.ReplaceAll(trace.Get("TRTEXT"), `\n`, "\n"), esql.Options{})
	must(t, err)
	if got, err := pattern.Expand(&esql.Invocation{}); got != text || err != nil || trace.Type != "TRACE" || trace.Get("TRDEST") != "LOG" {
		t.Errorf("%v writes %q, %v", trace, got, err)
	}
}

func TestUserVariablesBecomeThoseOfTheScript(t *testing.T) {
	inFolder(t, tree{"F.msgflow": flowXML(node("MQInput", "in", `queueName="[iib.user-my-stage].IN" matchCorrelId="[iib.user-1st]"`),
		node("MQGet", "get", `queueName="[iib.user-my_stage]" waitInterval="[iib.user-wait]" policyUrl="[iib.user-unused]"`),
		node("MQOutput", "out", `queueName="[iib.user-qmname]"`), wire("in", "get"), wire("get", "out"))})
	r, err := Import(".")
	must(t, err)
	wantAll(t, r.Problems, "give the value of [iib.user-my-stage] with --var my_stage=VALUE")
	wantAll(t, r.Variables(), "[V1st my_stage my_stage_2 qmname_2 wait]")
	wantAll(t, r.Script(), "DEFINE QLOCAL('+my_stage+.IN')", "WAITINT(+wait+)")
	must(t, r.Write("out"))
	values := tree{"V1ST": "0A", "MY_STAGE": "TEST", "MY_STAGE_2": "GET", "QMNAME_2": "OUT", "WAIT": "5"}
	if problems, _, err := checkFiles(values, "out/"+ScriptName); err != nil || len(problems) > 0 {
		t.Error(problems, err)
	}
	r = importArchive(t, tree{"F.msgflow": flowXML(node("MQInput", "in", `queueName="Q" transactionMode="[iib.user-mode]"`))})
	wantAll(t, r.Problems, `transactionMode="[iib.user-mode]": not supported`)
}
