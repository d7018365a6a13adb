package message

import (
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func jmsMessage(t testing.TB) Message {
	md := mqi.DefaultMD()
	md.Version, md.Format, md.CodedCharSetID, md.Persistence, md.PutDate, md.PutTime = 2, mqi.MQFMT_RF_HEADER_2, 819, 1, "20260102", "03040560"
	header := mqi.RFH2{Encoding: md.Encoding, CodedCharSetID: 1208, Format: mqi.MQFMT_STRING, NameValueCCSID: 1208,
		Folders: []string{"<mcd><Msd>jms_text</Msd></mcd>", `<usr><n dt="i4">7</n><none xsi:nil="true"></none></usr>`}}
	data, err := header.Append(nil, mqi.NativeCoding(819))
	if err != nil {
		t.Fatal(err)
	}
	return Message{MD: md, Data: append(data, "<a >é</a>"...), Domain: "XMLNSC"}
}

// transform runs statements on a copy of a JMS message.
func transform(t *testing.T, statements string) (Message, error) {
	t.Helper()
	return compute(t, jmsMessage(t), "SET OutputRoot = InputRoot;"+statements)
}

var shorthand = strings.NewReplacer("In.", "InputRoot.XMLNSC.", "Out.", "OutputRoot.XMLNSC.", "COPY;", "SET OutputRoot = InputRoot;")

func compute(t testing.TB, in Message, statements string) (Message, error) {
	t.Helper()
	program, err := esql.Compile("", []byte("CREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN "+
		shorthand.Replace(statements)+" RETURN TRUE; END; END MODULE;"), esql.Options{})
	run := esql.Invocation{Domain: Domain, Charsets: Charsets{}, Now: time.Unix(1e9, 0)}
	if err == nil {
		run.InputRoot, err = Parse(in)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err = program.Modules()[0].Run(&run); err != nil {
		return Message{}, err
	}
	Reconcile(run.OutputRoot, run.InputRoot)
	return Serialize(run.OutputRoot, esql.ParseOptions{Now: run.Now})
}

func TestMessageSurvivesCopies(t *testing.T) {
	for _, statements := range []string{
		"",
		"SET Environment.h = InputRoot.MQRFH2; SET OutputRoot.MQRFH2 = Environment.h;",
		"SET OutputRoot.MQMD = NULL; CREATE NEXTSIBLING OF OutputRoot.Properties DOMAIN 'MQMD' PARSE(ASBITSTREAM(InputRoot.MQMD));",
		`CREATE LASTCHILD OF Environment DOMAIN 'XMLNSC'; SET Environment.XMLNSC.md = InputRoot.MQMD;
		 CREATE LASTCHILD OF Environment DOMAIN 'XMLNSC' PARSE(ASBITSTREAM(Environment.XMLNSC)); SET OutputRoot.MQMD = Environment.*[<].md;`,
	} {
		got, err := transform(t, statements)
		if want := jmsMessage(t); err != nil || got.MD != want.MD || string(got.Data) != string(want.Data) {
			t.Errorf("%s\ngave %+v, %q, %v", statements, got.MD, got.Data, err)
		}
	}
}

func TestChangesReachTheMessage(t *testing.T) {
	hasSuffix := func(text string) func(Message) bool {
		return func(m Message) bool { return strings.HasSuffix(string(m.Data), text) }
	}
	for statements, ok := range map[string]func(Message) bool{
		"SET OutputRoot.Properties.Persistence = FALSE;":  func(m Message) bool { return m.MD.Persistence == 0 },
		"SET OutputRoot.MQMD.CorrelId = X'01';":           func(m Message) bool { return m.MD.CorrelID == mqi.ID{1} },
		"SET OutputRoot.MQRFH2 = NULL;":                   func(m Message) bool { return m.MD.Format == mqi.MQFMT_STRING && m.MD.CodedCharSetID == 1208 },
		"SET OutputRoot.ComIbmAggregateReplyBody.a = 1;":  hasSuffix("</a>"),
		"SET OutputRoot.Properties.CodedCharSetId = 500;": hasSuffix("\x4c\x81\x6e\x51\x4c\x61\x81\x6e"),
		"SET OutputRoot.MQRFH2.usr.m = InputRoot.MQRFH2.usr.n || '!';": func(m Message) bool {
			p, _, err := mqi.SplitProps(&m.MD, m.Data, true)
			return err == nil && len(p) == 4 && p[1].Value.Int == 7 && p[2].Value.Type == mqi.MQTYPE_NULL && p[3].Value.Text == "7!"
		},
	} {
		if m, err := transform(t, statements); err != nil || !ok(m) {
			t.Errorf("%s\ngave %+v, %q, %v", statements, m.MD, m.Data, err)
		}
	}
}

func TestNewBodyReplacesAnAggregate(t *testing.T) {
	m, err := transform(t, "SET OutputRoot.XMLNSC = NULL; SET OutputRoot.ComIbmAggregateReplyBody.a = 1; SET Out.b = 2;")
	if err != nil || !strings.HasSuffix(string(m.Data), "<b>2</b>") {
		t.Errorf("%q, %v", m.Data, err)
	}
}

func TestMalformedTreesAreRejected(t *testing.T) {
	for statements, reason := range map[string]string{
		"SET OutputRoot.MQMD.CorrelID = X'01';":         "no field CorrelID",
		"SET OutputRoot.MQMD.Feedback = 'high';":        "MQMD.Feedback",
		"SET OutputRoot.MQMD.Format = 'NINECHARS';":     "longer than 8",
		"CREATE LASTCHILD OF OutputRoot DOMAIN 'MQMD';": "two MQMD",
		"SET OutputRoot.JSON.Data.a = 1;":               "both XMLNSC and JSON",
	} {
		if _, err := transform(t, statements); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s gave %v, want %s", statements, err, reason)
		}
	}
}
