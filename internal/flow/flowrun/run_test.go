package flowrun

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// moduleFlow defines flow F, which runs statements on the messages of queue IN and puts the results on OUT. They begin at line 2.
func moduleFlow(domain, statements string) string {
	source := "DECLARE air NAMESPACE 'urn:air'; CREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN\n" + statements +
		"\nRETURN TRUE; END; END MODULE;"
	return "DEFINE ESQL(E) SOURCE('" + strings.Join(mqsc.SourceLines([]byte(source)), "") + `')
DEFINE QLOCAL(BO)
DEFINE QLOCAL(IN) BOTHRESH(3) BOQNAME(BO)
DEFINE QLOCAL(OUT)
DEFINE FLOW(F) ADDINST(5)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN) DOMAIN(` + domain + `)
DEFINE FNODE(M) FLOW(F) NTYPE(COMPUTE) MODULE(M)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT)
DEFINE FWIRE(F) FROM(IN) TO(M)
DEFINE FWIRE(F) FROM(M) TO(OUT)
`
}

const copyMessage = "SET OutputRoot = InputRoot;"

func run(t *testing.T, script, body string, edits ...func(*Spec)) (result *Result) {
	spec := Spec{QMgr: "QM1", Scripts: []diff.Script{{Name: "f.mqsc", Text: []byte(script)}}, Now: time.Date(2000, 1, 1, 0, 0, 0, 0,
		time.UTC),
		Inputs: []Input{{Queue: "IN", Body: []byte(body)}}}
	for _, edit := range edits {
		edit(&spec)
	}
	synctest.Test(t, func(*testing.T) { result = RunInBubble(spec) })
	return result
}

// wantInOrder checks that a run has succeeded, and that its transcript has the texts.
func wantInOrder(t *testing.T, r *Result, texts ...string) {
	t.Helper()
	rest := r.Transcript(true)
	for _, text := range texts {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found || r.Err != nil {
			t.Fatalf("error %v, or no %q in:\n%s", r.Err, text, r.Transcript(true))
		}
	}
}

func TestPathWarnings(t *testing.T) {
	const json, xml = `{"fare":1,"legs":[{"to":"A"},{"to":"B"}]}`, `<a:Fare xmlns:a="urn:air" xmlns:b="urn:b"><b:Tax>1</b:Tax></a:Fare>`
	for _, c := range []struct{ domain, body, value, want string }{
		{"JSON", json, "InputRoot.JSON.Data.Fare", "InputRoot.JSON.Data.Fare finds nothing; did you mean InputRoot.JSON.Data.fare?"},
		{"JSON", json, "InputRoot.JSON.fare", "mean InputRoot.JSON.Data.fare?"},
		{"JSON", json, "InputRoot.JSON.Data.legs.to", "mean InputRoot.JSON.Data.legs.Item.to?"},
		{"JSON", json, "InputRoot.JSON.Data.legs[2].to", "mean InputRoot.JSON.Data.legs.Item[2].to?"},
		{"JSON", json, "CARDINALITY(InputRoot.JSON.Data.legs[])", "selects the array itself; did you mean InputRoot.JSON.Data.legs.Item[]?"},
		{"JSON", json, "CARDINALITY(InputRoot.JSON.Data.legs.item[])", "mean InputRoot.JSON.Data.legs.Item[]?"},
		{"JSON", json, "InputRoot.XMLNSC.fare", "the body has the domain JSON"},
		{"BLOB", json, "InputRoot.JSON.Data.fare", "the body has the domain BLOB"},
		{"BLOB", json, "InputBody.Data.fare", "the body has the domain BLOB"},
		{"XMLNSC", xml, "InputRoot.XMLNSC.Fare.Tax", "mean InputRoot.XMLNSC.air:Fare.Tax?"},
		{"XMLNSC", xml, "InputRoot.XMLNSC.air:Fare.air:Tax", "mean InputRoot.XMLNSC.air:Fare.{'urn:b'}:Tax?"},
		{"JSON", json, "InputRoot.JSON.Data.optional", ""},
		{"JSON", json, "InputRoot.JSON.Data.legs.Item[3]", ""},
		{"JSON", json, "CARDINALITY(InputRoot.JSON.Data.legs.Item[]) + CARDINALITY(InputRoot.JSON.Data.*[])", ""},
		{"JSON", json, "InputRoot.MQRFH2.usr.color", ""},
		{"JSON", json, "OutputRoot.XMLNSC.x", ""},
	} {
		twice := func(s *Spec) { s.Inputs = append(s.Inputs, s.Inputs[0]) }
		r := run(t, moduleFlow(c.domain, copyMessage+"SET Environment.x = "+c.value+";"), c.body, twice)
		wantInOrder(t, r, c.want, "0s OUT")
		if got := r.Transcript(false); strings.Count(got, "F M path warning: E: ") != min(len(c.want), 1) {
			t.Errorf("%s:\n%s", c.value, got)
		}
	}
}

func TestFieldsThatAreLeftOutGetAWarning(t *testing.T) {
	const json, xml = "SET OutputRoot.JSON.Data.a = 1;", "SET OutputRoot.XMLNSC.r.a = 1;"
	for _, c := range []struct{ before, line, want string }{
		{json, "SET OutputRoot.JSON.risk = 1;",
			"E:3:1: OutputRoot.JSON.risk is left out of the message; did you mean OutputRoot.JSON.Data.risk?"},
		{json, "DECLARE r REFERENCE TO OutputRoot.JSON; SET r.data.b = 1;", "did you mean OutputRoot.JSON.Data?"},
		{json, "CREATE LASTCHILD OF OutputRoot.JSON NAME 'b'; PROPAGATE; RETURN FALSE;", "E:3:1: OutputRoot.JSON.b is left out"},
		{json, "SET OutputRoot.JSON.Data[2].b = 1;", "only the first Data"},
		{json, "SET OutputRoot.Properties.priority = 1;", "did you mean OutputRoot.Properties.Priority?"},
		{"SET OutputRoot.BLOB.BLOB = X'00';", "SET OutputRoot.BLOB.Data = X'01';", "did you mean OutputRoot.BLOB.BLOB?"},
		{xml, "SET OutputRoot.XMLNSC.(XMLNSC.Attribute)id = 1;", "E:3:1: OutputRoot.XMLNSC.id is left out"},
		{xml, "SET OutputRoot.XMLNSC.r.(XMLNSC.Attribute)id.b = 1;", "OutputRoot.XMLNSC.r.id.b is left out"},
		{json, "SET OutputRoot.JSON.scratch = 1; DELETE FIELD OutputRoot.JSON.scratch;", ""},
		{copyMessage, "SET OutputRoot.JSON.Data.b = 1;", ""},
		{xml, "SET OutputRoot.XMLNSC.r.(XMLNSC.Attribute)id = 1;", ""},
	} {
		r := run(t, moduleFlow("JSON", c.before+"\n"+c.line+"\nSET Environment.x = 1;"), `{"a":1}`)
		wantInOrder(t, r, c.want, "0s OUT")
		if got := r.Transcript(false); strings.Count(got, "path warning") != min(len(c.want), 1) {
			t.Errorf("%s:\n%s", c.line, got)
		}
	}
}

func TestAHeaderFieldInTheWrongCaseGetsItsSpelling(t *testing.T) {
	wantInOrder(t, run(t, moduleFlow("JSON", copyMessage+"SET OutputRoot.MQMD.report = 0;"), "{}"), "no field report; write MQMD.Report")
}

func TestSteps(t *testing.T) {
	script := moduleFlow("JSON", copyMessage+"\nSET OutputRoot.JSON.Data.a = 2;\nSET OutputRoot.JSON.Data.b = InputRoot.JSON.Data.none;\n"+
		"SET Environment.\"x y\" = 'z';")
	const body = `{"a":1,"b":[true],"c":null}`
	wantInOrder(t, run(t, script, body, func(s *Spec) { s.Steps = NodeSteps }),
		"0s F IN -> OUT\n", "+ JSON.Data.a = 1\n  + JSON.Data.b (array)\n  + JSON.Data.b.Item[1] = TRUE\n  + JSON.Data.c = NULL\n",
		"0s F M -> OUT\n  - JSON.Data.b\n  ~ JSON.Data.a = 2\n  E:4  ? InputRoot.JSON.Data.none finds nothing\n  + Environment.\"x y\" = 'z'\n",
		"0s F OUT -> OUT (not wired)\n  + LocalEnvironment.WrittenDestination")
	wantInOrder(t, run(t, script, body, func(s *Spec) { s.Steps = ESQLSteps }), "E:3  ~ JSON.Data.a = 2\n", "E:4  - JSON.Data.b\n",
		"E:5  + Env")

	unparsed := run(t, moduleFlow("JSON", copyMessage), "{ bad", func(s *Spec) { s.Steps = ESQLSteps })
	wantInOrder(t, unparsed, "cannot be parsed", "0s OUT", "\n  { bad\n") // looking has not parsed the flow's own body
	wantInOrder(t, run(t, moduleFlow("JSON", copyMessage), "["+strings.Repeat("0,", maxFields)+"0]", func(s *Spec) { s.Steps = NodeSteps }),
		"only the first 10000 fields")
}

func TestGeneratedIdentifiersAreNumbered(t *testing.T) {
	const given = "123e4567-e89b-12d3-a456-426614174000"
	r := run(t, moduleFlow("JSON", copyMessage+`SET OutputRoot.JSON.Data.hex = InputRoot.MQMD.MsgId;
		SET OutputRoot.JSON.Data.b64 = BASE64ENCODE(InputRoot.MQMD.MsgId); SET OutputRoot.JSON.Data.uuid = UUIDASCHAR;
		SET OutputRoot.MQRFH2.usr.color = 'red'; SET OutputRoot.MQMD.Priority = 7; SET OutputRoot.MQMD.Expiry = 50;`), `{"id":"`+given+`"}`)
	wantInOrder(t, r, "0s IN msgid=<id1> (input)\n0s OUT msgid=<id1> replyto=RUN.REPLY priority=7 expiry=50", `property:color="red"`,
		`{"id":"`+given+`","hex":"<id1>","b64":"<id1>","uuid":"<id2>"}`)
}

func TestBackEndsAnswerInTurn(t *testing.T) {
	script := moduleFlow("BLOB", copyMessage) + "DELETE QLOCAL(OUT)\nDEFINE QREMOTE(OUT) RNAME(X) RQMNAME(FAR)\nALTER FNODE(OUT) FLOW(F) REQUEST(YES)"
	r := run(t, script, "x", func(s *Spec) {
		s.Inputs = []Input{{Queue: "IN"}, {Queue: "IN", At: time.Second}, {Queue: "IN", At: time.Minute}, {Queue: "IN", At: 24 * time.Hour}}
		s.BackEnds = []BackEnd{{Queue: "OUT", After: 5 * time.Second}, {Queue: "OUT", Silent: true}, {Queue: "OUT"}}
	})
	wantInOrder(t, r, "\n5s RUN.REPLY correlid=<id1> (reply of OUT)", "\n1m0s RUN.REPLY correlid=<id2>",
		"\n24h0m0s RUN.REPLY correlid=<id3>")
}

func TestOnlyCommittedWorkIsShown(t *testing.T) {
	script := moduleFlow("BLOB", copyMessage) + `ALTER FLOW(F) USERID('app')
DEFINE SUB(S) TOPICSTR('prices') DESTCLAS(MANAGED)
DEFINE FNODE(P) FLOW(F) NTYPE(PUBLISH) TOPIC('prices')
DEFINE FWIRE(F) FROM(M) TO(P)
`
	wantInOrder(t, run(t, script, "\xFF\x01"), "0s OUT", "X'FF01'", "0s subscription S ", "0s topic prices", "X'FF01'")
	r := run(t, script+"DEFINE FNODE(T) FLOW(F) NTYPE(THROW) EXCTEXT('no')\nDEFINE FWIRE(F) FROM(M) TO(T)", "a \n")
	wantInOrder(t, r, "(input)\n0s F T error: ", "no (3 times)\n", "0s BO", "  a \\n\n")
	if got := r.Transcript(true); strings.Contains(got, "topic") || strings.Contains(got, "0s OUT") {
		t.Error(got)
	}
}

func TestThreadsThatWakeTogetherRunInOrder(t *testing.T) {
	script := moduleFlow("BLOB", copyMessage+"SET Environment.x = SLEEP(1000);")
	for i := range 4 {
		script += fmt.Sprintf("DEFINE QLOCAL(IN%d)\nDEFINE QLOCAL(OUT%[1]d)\nDEFINE FLOW(F%[1]d) LIKE(F)\n"+
			"ALTER FNODE(IN) FLOW(F%[1]d) QNAME(IN%[1]d)\nALTER FNODE(OUT) FLOW(F%[1]d) QNAME(OUT%[1]d)\n", i)
	}
	for range 10 {
		wantInOrder(t, run(t, script, "x", func(s *Spec) {
			s.Inputs = []Input{{Queue: "IN3"}, {Queue: "IN1"}, {Queue: "IN2"}, {Queue: "IN0"}}
		}), "1s OUT0", "1s OUT1", "1s OUT2", "1s OUT3")
	}
}

func TestAFlowThatDoesNotEndFails(t *testing.T) {
	testtier.Long(t)
	const get = "DEFINE FNODE(G) FLOW(F) NTYPE(MQGET) QNAME(BO) WAITINT(%d)\nDEFINE FWIRE(F) FROM(M) TO(G)\n"
	for script, want := range map[string]string{
		moduleFlow("BLOB", copyMessage) + "ALTER FNODE(OUT) FLOW(F) QNAME(IN)":                                 "feed itself",
		moduleFlow("BLOB", "LOOP SET Environment.x = SLEEP(60000); END LOOP;"):                                 "does not end",
		moduleFlow("BLOB", "WHILE TRUE DO END WHILE;"):                                                         "does not end",
		moduleFlow("BLOB", copyMessage) + fmt.Sprintf(get, -1):                                                 "has not finished",
		moduleFlow("BLOB", copyMessage) + fmt.Sprintf(get, 0) + "DEFINE FWIRE(F) FROM(G) FTERM(NOMSG) TO(G)\n": "does not end",
	} {
		if r := run(t, script, "x"); r.Err == nil || !strings.Contains(r.Err.Error(), want) {
			t.Errorf("got %v, want %s from:\n%s", r.Err, want, script)
		}
	}
}
