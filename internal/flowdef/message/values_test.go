package message

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func textMessage(domain, text string, ccsid, encoding int32) Message {
	md := mqi.DefaultMD()
	md.Format, md.CodedCharSetID, md.Encoding = mqi.MQFMT_STRING, ccsid, encoding
	charset, _ := mqi.LookupCharset(ccsid, encoding)
	return Message{MD: md, Data: charset.Append(nil, text), Domain: domain}
}

func textOf(m Message) string {
	charset, _ := mqi.LookupCharset(m.MD.CodedCharSetID, m.MD.Encoding)
	text, _ := charset.Decode(m.Data)
	return strings.TrimPrefix(text, "\uFEFF")
}

// expect checks a result. A leading ! marks part of an error.
func expect(t *testing.T, in Message, statements, want string) {
	t.Helper()
	out, err := compute(t, in, statements)
	if part, fails := strings.CutPrefix(want, "!"); fails != (err != nil) || fails && !strings.Contains(err.Error(), part) || !fails && textOf(out) != want {
		t.Errorf("%s\n gave %q, %v\n want %s", statements, textOf(out), err, want)
	}
}

func TestBodies(t *testing.T) {
	const mixed = `<a><!--c--><t>1</t><p>Pay <b>10</b> now<?x y?></p><d><![CDATA[<]]></d></a>`
	const numbers = `{"t":1,"n":[123456789012345678901234567890123456789,1e3,-0,1.10]}`
	const items = `<a><i id="1"><x>1</x></i><i id="2"/><i id="3"><x>1</x></i></a>`
	changed := func(s string) string { return strings.Replace(s, "1", "2", 1) }
	for _, c := range []struct{ domain, in, statements, want string }{
		{"XMLNSC", mixed, "SET Environment.t = In.a.t; COPY; SET Out.a.t = '1'; SET Out.a.none = NULL;", mixed},
		{"XMLNSC", mixed, "SET Environment.m = InputRoot; SET Environment.t = Environment.m.XMLNSC.a.t; SET OutputRoot = Environment.m;", mixed},
		{"XMLNSC", mixed, "SET Environment.t = In.a.t; SET OutputRoot.BLOB.BLOB = ASBITSTREAM(InputBody);", mixed},
		{"XMLNSC", mixed, "COPY; SET Out.a.t = 2;", `<a><t>2</t><p><b>10</b></p><d><![CDATA[<]]></d></a>`},
		{"XMLNS", mixed, "COPY; SET OutputRoot.XMLNS.a.t = 2;", changed(mixed)},
		{"XMLNS", "<a>1<!---->2</a>", "COPY; SET OutputRoot.XMLNS.a = InputBody.a || '3';", "<a>123<!----></a>"},
		{"XMLNS", "<a> <b>1</b> </a>", "SET OutputRoot.JSON.Data = InputBody.a;", `{"b":"1"}`},
		{"XMLNSC", "<a><b/></a>", "COPY; SET Out.a.b NAME = 'c';", "<a><c/></a>"},
		{"XMLNSC", "<a><b/></a>", "COPY; SET Out.a.b TYPE = XMLNSC.Attribute;", `<a b=""/>`},
		{"XMLNSC", "<a><b/></a>", "COPY; DETACH Out.a.b;", "<a/>"},
		{"XMLNSC", "<a>1</a>", "COPY; SET Out.a.(XMLNSC.Value)* = '2';", "<a>2</a>"},
		{"JSON", numbers, "COPY; SET OutputRoot.JSON.Data.t = 2;", changed(numbers)},
		{"JSON", numbers, "COPY; SET OutputRoot.JSON.Data.n = -InputBody.Data.n.Item[4];", `{"t":1,"n":-1.10}`},
		{"JSON", `{"l":[1],"n":2}`, "COPY; SET OutputRoot.JSON.Data.l = InputBody.Data.n;", `{"l":2,"n":2}`},
		{"XMLNSC", "<l/>", "CREATE FIELD OutputRoot.JSON.Data IDENTITY (JSON.Array)Data; SET OutputRoot.JSON.Data = In.l;", "[]"},
		{"XMLNSC", `<a xmlns:dt="u">5</a>`, "SET OutputRoot.JSON.Data = In.a;", `"5"`},
		{"BLOB", "", "SET Out.(XMLNSC.Folder)a = 1; SET Out.(XMLNSC.Folder)a.b = 2;", "<a>1<b>2</b></a>"},
		{"BLOB", "", "SET Out.(XMLNSC.Folder)a VALUE = 1; SET Out.(XMLNSC.Folder)a.b = 2;", "<a>1<b>2</b></a>"},
		{"XMLNSC", "<a><b/></a>", "SET Out.(XMLNSC.Field)r = In.a; SET Out.(XMLNSC.Field)r.c = 2;", "<r><b/><c>2</c></r>"},
		{"XMLNSC", "<a><b/></a>", "SET Out.(XMLNSC.Field)r = ROW(In.a.b); SET Out.(XMLNSC.Field)r.c = 2;", "<r><b/><c>2</c></r>"},
		{"XMLNSC", "<a><![CDATA[<]]></a>", "SET Out.r.(XMLNSC.Field)x = In.a; SET Out.r.(XMLNSC.Field)y[] = In.a[];", "<r><x>&lt;</x><y>&lt;</y></r>"},
		{"JSON", "\uFEFF[7]", "SET Out.r = InputBody.Data.Item;", "<r>7</r>"},
		{"JSON", "[7]", "SET OutputRoot.JSON.Data = THE(SELECT d.Item, d.absent FROM InputBody.Data[] AS d);", `{"Item":7,"absent":null}`},
		{"JSON", "[7]", "SET Environment.b = InputBody; SET OutputRoot.XMLNSC = Environment.b;", "<Data><Item>7</Item></Data>"},
		{"BLOB", "", "SET Out.r.c = '1'; SET Out.r = 't';", "<r>t<c>1</c></r>"},
		{"BLOB", "", "SET Out.r.a.b = NULL; SET Out.r.c.d = In.none; SET Out.r.*:e.f = NULL;", "<r><a/><c/></r>"},
		{"BLOB", "x", "COPY; SET OutputRoot.MQRFH2.jms.Rto = NULL; SET Out.a.b = NULL;", "x"},
		{"BLOB", "", "SET Out.o.(XMLNSC.NamespaceDecl)xmlns = 'u';", "!o has no namespace"},
		{"XMLNS", "<o/>", "COPY; SET OutputRoot.XMLNS.o.(XML.NamespaceDecl)xmlns = 'u';", "!o has no namespace"},
		{"BLOB", "", "SET Out.{'u'}:o.(XMLNSC.NamespaceDecl)xmlns = 'u'; SET Out.*:o.p.(XMLNSC.NamespaceDecl)xmlns = '';", `<o xmlns="u"><p xmlns=""/></o>`},
		{"XMLNSC", `<a xmlns="u"><b/></a>`, "SET Out.r = In.*:a;", `<r xmlns=""><NS1:b xmlns:NS1="u"/></r>`},
		{"XMLNSC", `<a dt="i4">1</a>`, "COPY; SET Out.a = 'x';", `<a dt="i4">x</a>`},
		{"BLOB", "", "SET Out.a = 1; SET Out.b = 2;", "!two root elements"},
		{"BLOB", "", "CREATE LASTCHILD OF OutputRoot DOMAIN 'XMLNSC' PARSE('<a>é</a>' CCSID 500);", "<a>é</a>"},
		{"BLOB", "", `SET Out.a.(XMLNSC.Attribute)"xmlns:p" = 'u'; SET Out.a.(XMLNSC.Attribute)"p:x" = 1;`, `<a xmlns:p="u" p:x="1"/>`},
		{"XMLNSC", `<b cur="EUR">10.5</b>`, "SET OutputRoot.JSON.Data.b = In.b;", `{"b":"10.5"}`},
		{"BLOB", "", "SET OutputRoot.JSON.Data.b = 1; SET OutputRoot.JSON.Data.b.c = 2;", "!both a value and children"},
		{"XMLNSC", `<b xmlns:p="u">10.5</b>`, "SET OutputRoot.JSON.Data.b = In.b;", `{"b":"10.5"}`},
		{"XMLNSC", items, "SET Out.r = FIELDTYPE(In.a) = Name AND FIELDTYPE(In.a.i.x) = NameValue AND FIELDTYPE(In.a.i.id) = 0x03000100;", "<r>true</r>"},
		{"XMLNSC", items, "SET Out.r = FIELDNAME(In.a.i.(XMLNSC.Field)*) || FIELDNAME(In.a.i.(NameValue)*);", "<r>xid</r>"},
		{"XMLNSC", items, "SET Out.a.*[] = In.a.*[];", items},
		{"XMLNSC", items, `DECLARE r REFERENCE TO In.a.i; SET Out.r = '';
			WHILE LASTMOVE(r) DO SET Out.r = Out.r || r.id; MOVE r NEXTSIBLING REPEAT TYPE NAME; END WHILE;`, "<r>123</r>"},
		{"XML", `<a xmlns="u"><b>1</b><p:c/></a>`, "COPY; SET OutputRoot.XML.a.b = InputRoot.XML.a.b || '2';", `<a xmlns="u"><b>12</b><p:c/></a>`},
		{"XMLNSC", `<n xmlns:xsi="` + xsiNamespace + `" xsi:nil="true"/>`, "SET Out.r = FIELDVALUE(In.n) IS NULL AND In.n IS NULL;", "<r>true</r>"},
		{"XMLNSC", "<a x='1\r\n2&#10;'>3\r\n</a>", "SET Out.r = In.a;", "<r x=\"1 2&#10;\">3\n</r>"},
		{"XMLNSC", `<!DOCTYPE a SYSTEM "none.dtd" [<!ENTITY c "Acme"><!ENTITY m "<b>&c;</b>"><!ATTLIST a x (p|q) "p" y CDATA #IMPLIED z CDATA #FIXED "&c;">]><a x="q">&m;</a>`,
			"SET Out.r = In.a;", `<r x="q" z="Acme"><b>Acme</b></r>`},
		{"XMLNSC", `<!DOCTYPE a [<!ENTITY e SYSTEM "none.txt">]><a>&e;</a>`, "SET Out.r = In.a;", "!not declared in the document"},
		{"XMLNSC", `<!DOCTYPE a [<!ENTITY e "&e;">]><a>&e;</a>`, "SET Out.r = In.a;", "!nested more than"},
		{"XMLNSC", `<!DOCTYPE a [<!ENTITY e ""><!ENTITY f "` + strings.Repeat("&e;", 1000) + `">]><a>` + strings.Repeat("&f;", 1000) + "</a>", "SET Out.r = In.a;", "!the DTD adds more"},
	} {
		expect(t, textMessage(c.domain, c.in, 1208, 546), c.statements, c.want)
	}
}

func TestDeclaredEncodingMatchesTheBytes(t *testing.T) {
	document := func(encoding, text string) string {
		return `<?xml version="1.0" encoding="` + encoding + `"?><a>` + text + "</a>"
	}
	for ccsid, name := range map[int32]string{1252: "windows-1252", 500: "IBM500", 819: "ISO-8859-1", 1200: "UTF-16"} {
		expect(t, textMessage("XMLNSC", document(name, ""), ccsid, 546), "COPY; SET Out.a = 'ü';", document(name, "ü"))
		expect(t, textMessage("XMLNSC", document("UTF-8", "ü"), 1208, 546), fmt.Sprintf("COPY; SET OutputRoot.MQMD.CodedCharSetId = %d;", ccsid), document(name, "ü"))
	}
	const declare = "COPY; SET Out.(XMLNSC.XmlDeclaration)*.(XMLNSC.Attribute)Encoding = 'iso-8859-1';"
	expect(t, textMessage("XMLNSC", "<a>ü</a>", 819, 546), declare, document("iso-8859-1", "ü"))
	expect(t, textMessage("XMLNSC", "<a>ü</a>", 1208, 546), declare, document("iso-8859-1", "&#252;"))
	marked := textMessage("XMLNSC", "\uFEFF<a>ü</a>", 1200, 546)
	marked.MD.Encoding = 273
	expect(t, marked, "SET Out.r = In.a;", "<r>ü</r>")
}

func TestHeaders(t *testing.T) {
	jms := jmsMessage(t)
	expect(t, jms, "SET OutputRoot.JSON.Data = InputRoot.MQRFH2.usr; SET OutputRoot.JSON.Data.m = InputRoot.MQRFH2.usr.n;", `{"n":7,"none":null,"m":7}`)
	expect(t, jms, "SET Out.r = ROW(InputProperties.CreationTime AS t, InputProperties.MessageSet = '' AS s, CARDINALITY(InputProperties.*[]) AS n, InputRoot.MQMD.Format AS f);",
		"<r><t>2026-01-02T03:04:05.600000Z</t><s>true</s><n>22</n><f>MQHRF2  </f></r>")
	for _, name := range []string{"MQMD.Expiry", "Properties.ExpirationTime"} {
		if m, err := transform(t, "SET OutputRoot."+name+" = CURRENT_GMTTIMESTAMP + INTERVAL '60' SECOND;"); err != nil || m.MD.Expiry != 600 {
			t.Errorf("%s gave %d, %v", name, m.MD.Expiry, err)
		}
	}
	jms.Domain = ""
	expect(t, jms, "SET Out.r = FIELDNAME(InputBody);", "<r>BLOB</r>")
	jms.Data = bytes.Replace(jms.Data, []byte("jms_text</Msd></mcd>"), []byte("xmlnsc</Msd></mcd>  "), 1)
	expect(t, jms, "SET Out.r = In.a;", "<r>é</r>")
	for _, body := range []string{"SET OutputRoot.JSON.Data = 1;", "CREATE LASTCHILD OF OutputRoot DOMAIN 'JSON' PARSE('1');"} {
		converted, _ := compute(t, jms, "COPY; SET OutputRoot.XMLNSC = NULL;"+body)
		converted.Domain = ""
		expect(t, converted, "SET Out.r = InputRoot.JSON.Data;", "<r>1</r>")
	}
	if m, err := compute(t, jms, "COPY; SET Environment.n = OutputRoot.MQRFH2.usr.n; SET Out.a = 'é';"); err != nil || !bytes.Equal(m.Data, jms.Data) {
		t.Errorf("a header that was only read became %q, %v", m.Data, err)
	}
}

func TestDeadLetterHeader(t *testing.T) {
	dead, err := transform(t, "CREATE NEXTSIBLING OF OutputRoot.MQMD DOMAIN 'MQDLH'; SET OutputRoot.MQDLH.Reason = 2053;")
	if h, _, _ := mqi.ParseDLH(dead.Data, mqi.NativeCoding(819)); err != nil || h.Reason != 2053 || h.Format != mqi.MQFMT_RF_HEADER_2 {
		t.Fatal(h, err)
	}
	expect(t, dead, "SET Out.r = InputRoot.MQDLH.Reason;", "<r>2053</r>")
	if m, err := compute(t, dead, "COPY; SET OutputRoot.MQDLH = NULL;"); err != nil || m.MD != jmsMessage(t).MD || !bytes.Equal(m.Data, jmsMessage(t).Data) {
		t.Errorf("without the header: %+v %q %v", m.MD, m.Data, err)
	}
}

func TestPropertyTypeFollowsItsValue(t *testing.T) {
	for statements, want := range map[string]string{
		"SET P = 'abc';":                "<n>abc</n>",
		"SET P = '007';":                "<n>007</n>",
		"SET P = '7';":                  `<n dt="i4">7</n>`,
		"SET P = 8;":                    `<n dt="i4">8</n>`,
		"SET P = 4294967296;":           "<n>4294967296</n>",
		"SET P = 1.5;":                  "<n>1.5</n>",
		"SET P VALUE = '8';":            `<n dt="i4">8</n>`,
		"SET P VALUE = 'abc';":          "<n>abc</n>",
		"SET P.dt = 'i8'; SET P = '8';": `<n dt="i8">8</n>`,
	} {
		m, err := transform(t, strings.ReplaceAll(statements, "P", "OutputRoot.MQRFH2.usr.n"))
		if err != nil || !bytes.Contains(m.Data, []byte(want)) {
			t.Errorf("%s gave %q, %v; want %s", statements, m.Data, err, want)
		}
	}
}

func TestNamesLeaveOutPadding(t *testing.T) {
	in := textMessage("XMLNSC", "<a><bob>1</bob></a>", 1208, 546)
	in.MD.ReplyToQ, in.MD.ReplyToQMgr, in.MD.UserIdentifier = "Q", "a  b", "bob"
	fields := strings.NewReplacer("$Q", "InputRoot.MQMD.ReplyToQ", "$U", "InputRoot.MQMD.UserIdentifier")
	for statements, want := range map[string]string{
		"SET Out.{$Q || '.X'} = In.a.{$U};":                              "<Q.X>1</Q.X>",
		"CREATE LASTCHILD OF Out.r NAME $U; SET Out.r NAME = $Q;":        "<Q><bob/></Q>",
		"SET OutputRoot.JSON.Data.{'by ' || $U} = $U || '|';":            `{"by bob":"bob         |"}`,
		"SET OutputRoot.JSON.Data.{TRIM($U) || ' x '} = 1;":              `{"bob x ":1}`,
		"SET OutputRoot.JSON.Data.{REPLACE($U, 'o', ' ')} = 1;":          `{"b b         ":1}`,
		"COPY; SET OutputRoot.MQMD.ReplyToQ = $Q || REPLICATE('X', 48);": "!longer than 48",
	} {
		expect(t, in, fields.Replace(statements), want)
	}
	m, err := compute(t, in, fields.Replace(`COPY; DECLARE q CHAR $Q || '.'; SET OutputRoot.MQMD.ReplyToQ = q || $U || '.X';
		SET OutputRoot.MQMD.ApplIdentityData = $U || 'x'; SET OutputRoot.MQMD.PutApplName = $Q || 'x';`))
	got := []string{m.MD.ReplyToQ, m.MD.ReplyToQMgr, m.MD.ApplIdentityData, m.MD.PutApplName}
	if want := "Q.bob.X|a  b|bob         x|Qx"; err != nil || strings.Join(got, "|") != want {
		t.Errorf("got %q, %v; want %s", got, err, want)
	}
}
