package domain

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

var typeWords = map[esql.Type]string{esql.XMLNSCFolder: "folder", esql.XMLNSCField: "", esql.XMLNSCAttribute: "@", esql.XMLNSCNamespaceDecl: "ns",
	esql.XMLNSCXMLDeclaration: "decl", esql.JSONArray: "[]"}

// dump writes what is below n in one line: name, type and value, children in parentheses.
func dump(n *esql.Node) string {
	var parts []string
	for c := n.First(); c != nil; c = c.Next() {
		s := c.Name + typeWords[c.Type]
		if c.Namespace != "" {
			s = "{" + c.Namespace + "}" + s
		}
		if !c.Value().IsNull() || c.First() == nil {
			s += "=" + c.Value().String()
		}
		if c.First() != nil {
			s += "(" + dump(c) + ")"
		}
		parts = append(parts, s)
	}
	return strings.Join(parts, " ")
}

func parse(name, body string, o esql.ParseOptions) (*esql.Node, error) {
	root := esql.NewRoot()
	if err := (Set{}).Body(root, name, []byte(body), o); err != nil {
		return nil, err
	}
	return root.Last(), o.Memory.Expand(root.Last())
}

func serialize(n *esql.Node, o esql.ParseOptions) (string, error) {
	d, _ := Set{}.Domain(n.Domain())
	b, err := d.Serialize(n, o)
	return string(b), err
}

// Facts 5: what each domain makes of bytes, and writes again. out "" is the input itself.
func TestDomains(t *testing.T) {
	const soap = `<s:E xmlns:s="urn:s" xmlns="urn:d"><s:B a="1" s:a="2"><x/></s:B></s:E>`
	for _, c := range []struct{ domain, in, tree, out string }{
		{"XMLNSC", "<a/>", "afolder=''", ""},
		{"XMLNSC", "<a></a>", "afolder=''", "<a/>"},
		{"XMLNSC", "<a> x </a>", "a=' x '", ""},
		{"XMLNSC", "<a><b>1</b><b>2</b></a>", "afolder(b='1' b='2')", ""},
		{"XMLNSC", "<a>mixed<b>1</b>content</a>", "afolder(b='1')", "<a><b>1</b></a>"},
		{"XMLNSC", "<!-- c --><a><?pi x?>\n <b/><!-- c --></a>\n", "afolder(bfolder='')", "<a><b/></a>"},
		{"XMLNSC", `<a x="1" y='"'>v</a>`, `a='v'(x@='1' y@='"')`, `<a x="1" y="&quot;">v</a>`},
		{"XMLNSC", "<a>&lt;&amp;&gt;&#65;]]></a>", "", "unescaped ]]> not in CDATA section"},
		{"XMLNSC", "<a>&lt;&amp;&gt;&#65;'</a>", "a='<&>A'''", "<a>&lt;&amp;&gt;A'</a>"},
		{"XMLNSC", "<a><![CDATA[<x>]]></a>", "a='<x>'", ""},
		{"XMLNSC", `<?xml version="1.0" encoding="UTF-8"?><a>ä</a>`, "XmlDeclarationdecl(Version@='1.0' Encoding@='UTF-8') a='ä'", ""},
		{"XMLNSC", "<?xml version='1.0' encoding='ISO-8859-1'?><a>\xe4</a>", "XmlDeclarationdecl(Version@='1.0' Encoding@='ISO-8859-1') a='ä'", `<?xml version="1.0" encoding="UTF-8"?><a>ä</a>`},
		{"XMLNSC", soap, "{urn:s}Efolder({http://www.w3.org/2000/xmlns/}sns='urn:s' xmlnsns='urn:d' {urn:s}Bfolder(a@='1' {urn:s}a@='2' {urn:d}xfolder=''))", ""},
		{"XMLNSC", `<a xml:lang="en"/>`, "afolder=''({http://www.w3.org/XML/1998/namespace}lang@='en')", ""},
		{"XMLNSC", `<a xmlns="urn:a"><b xmlns=""/></a>`, "{urn:a}afolder(xmlnsns='urn:a' bfolder=''(xmlnsns=''))", ""},
		{"XMLNSC", "", "", "there is no element"},
		{"XMLNSC", "text", "", "text outside the element"},
		{"XMLNSC", "<a/><b/>", "", "a second root element <b>"},
		{"XMLNSC", "<a/>tail", "", "text outside"},
		{"XMLNSC", "<a><b></a>", "", "offset 10"},
		{"XMLNSC", "<a", "", "unexpected EOF"},
		{"XMLNSC", "<p:a/>", "", "the prefix p of <a> is not declared"},
		{"XMLNSC", `<a p:x="1"/>`, "", "the prefix p of the attribute x"},
		{"XMLNSC", `<a><b xmlns:p="urn:p"/><p:c/></a>`, "", "the prefix p of <c>"},
		{"XMLNSC", `<s:a xmlns="s"/>`, "", "the prefix s of <a> is not declared"}, // s is a namespace here, and no prefix
		{"XMLNSC", `<a xmlns:p="s" s:x="1"/>`, "", "the prefix s of the attribute x is not declared"},
		{"XMLNSC", `<p:a xmlns:p=""/>`, "", "the prefix p of <a> is not declared"},
		{"XMLNSC", `<xmlns:a xmlns="xmlns"/>`, "", "the prefix xmlns of <a> is not declared"},
		{"XMLNSC", `<a xmlns:xmlns="u"/>`, "", "the prefix xmlns cannot be declared"},
		{"XMLNSC", `<a xmlns:xml="u"/>`, "", "the prefix xml cannot be declared"},
		{"XMLNSC", `<a xmlns:p="u" xmlns:q="u" p:x="1" q:x="2"/>`, "", "the attribute x appears twice"},
		{"XMLNSC", "<a><p:b xmlns:p='u'></b></a>", "", "<p:b> is closed by </b>"},
		{"XMLNSC", "<a><b>", "", "<b> is not closed"},
		{"XMLNSC", "<a/></a>", "", "</a> has no start tag"},
		{"XMLNSC", `<a x="1" x="2"/>`, "", "the attribute x appears twice"},
		{"XMLNSC", "<!DOCTYPE a [<!ENTITY e 'x'>]><a>&e;</a>", "a='x'", "<a>x</a>"},
		{"XMLNSC", strings.Repeat("<a>", 2000), "", "nested deeper than 1000"},
		{"XMLNSC", "\xff", "", "it is not UTF-8"},
		// EQ-13
		{"JSON", `{"a":1,"b":[true,null,"x"],"c":{}}`, "Datafolder(a=1 b[](Item=TRUE Item=NULL Item='x') cfolder=NULL)", ""},
		{"JSON", `[1.50,2e3,-0.1,12345678901234567890]`, "Data[](Item=1.50 Item=2E+3 Item=-0.1 Item=12345678901234567890)", ""},
		{"JSON", ` "a\u00e4\n<" `, "Data='aä\n<'", `"aä\n<"`},
		{"JSON", "null", "Data=NULL", ""},
		{"JSON", "[[],{}]", "Data[](Item[]=NULL Itemfolder=NULL)", ""},
		{"JSON", `{"a":1,"a":2}`, "Datafolder(a=1 a=2)", ""},
		{"JSON", "", "", "it ends too early"},
		{"JSON", "{", "", "it ends too early"},
		{"JSON", "1 2", "", "2 after the value"},
		{"JSON", `{1:2}`, "", "offset"},
		{"JSON", "[1e999999]", "", "is out of range"},
		{"JSON", strings.Repeat("[", 2000), "", "nested deeper than 1000"},
		{"BLOB", "\x00\x01", "BLOB=X'0001'", ""},
		{"BLOB", "", "BLOB=X''", ""},
	} {
		n, err := parse(c.domain, c.in, esql.ParseOptions{})
		if c.tree == "" {
			if err == nil || !strings.Contains(err.Error(), c.out) {
				t.Errorf("%s %.50q: %v, want %s", c.domain, c.in, err, c.out)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s %q: %v", c.domain, c.in, err)
			continue
		}
		if got := dump(n); got != c.tree {
			t.Errorf("%s %q\n  is   %s\n  want %s", c.domain, c.in, got, c.tree)
		}
		want := c.out
		if want == "" {
			want = c.in
		}
		if got, err := serialize(n, esql.ParseOptions{}); got != want || err != nil {
			t.Errorf("%s %q\n  is   %s %v\n  want %s", c.domain, c.in, got, err, want)
		}
	}
}

// Trees that no parser made.
func TestSerializeMadeTrees(t *testing.T) {
	for _, c := range []struct{ body, want string }{
		{"SET OutputRoot.XMLNSC.a.b = 1; SET OutputRoot.XMLNSC.a.(XMLNSC.Attribute)c = TRUE;", `<a c="true"><b>1</b></a>`},
		{"SET OutputRoot.XMLNSC.a = TIMESTAMP '2020-01-31 10:00:00';", "<a>2020-01-31T10:00:00</a>"},
		{"SET OutputRoot.XMLNSC.a = X'0a';", "<a>0a</a>"},
		{"DECLARE t INTEGER XMLNSC.Field + XMLNSC.base64Binary; CREATE LASTCHILD OF OutputRoot.XMLNSC.doc TYPE t NAME 'scan' VALUE X'010203';",
			"<doc><scan>AQID</scan></doc>"},
		{"CREATE LASTCHILD OF OutputRoot.XMLNSC.a TYPE BITOR(XMLNSC.Attribute, XMLNSC.base64Binary) NAME 'b' VALUE X'01';", `<a b="AQ=="/>`},
		{"CREATE FIELD OutputRoot.XMLNSC.a TYPE XMLNSC.Field + XMLNSC.base64Binary VALUE X'01';", "<a>AQ==</a>"},
		{"SET OutputRoot.XMLNSC.(XMLNSC.base64Binary)a = X'02'; SET OutputRoot.XMLNSC.(XMLNSC.base64Binary)a = X'01';", "<a>AQ==</a>"},
		{"SET OutputRoot.XMLNSC.(XMLNSC.Field + XMLNSC.base64Binary)a = 'text';", "<a>text</a>"},
		{"SET Environment.x.(XMLNSC.base64Binary)b = X'01'; SET OutputRoot.XMLNSC.a = Environment.x;" +
			"SET OutputRoot.XMLNSC.a.c = Environment.x.b;",
			"<a><b>AQ==</b><c>AQ==</c></a>"},
		{"SET OutputRoot.XMLNSC.(XMLNSC.base64Binary)a = X'01'; SET OutputRoot.XMLNSC.a TYPE = XMLNSC.Field;", "<a>01</a>"},
		{"SET Environment.(XMLNSC.base64Binary)b = X'01';" +
			"SET OutputRoot.XMLNSC.a = FIELDTYPE(Environment.b) - XMLNSC.base64Binary = XMLNSC.Field;",
			"<a>true</a>"},
		{"SET OutputRoot.XMLNSC.a = 'x < y & z';", "<a>x &lt; y &amp; z</a>"},
		{"SET OutputRoot.XMLNSC.a.b = ''; SET OutputRoot.XMLNSC.a.c VALUE = NULL;", "<a><b/><c/></a>"},
		{"CREATE FIELD OutputRoot.XMLNSC.a;", "<a/>"},
		{"SET OutputRoot.XMLNSC.(XMLNSC.CDataField)a = 'x]]>y';", "<a><![CDATA[x]]]]><![CDATA[>y]]></a>"},
		{"SET OutputRoot.XMLNSC.{'urn:a'}:a.{'urn:b'}:b = 1;", `<NS1:a xmlns:NS1="urn:a"><NS2:b xmlns:NS2="urn:b">1</NS2:b></NS1:a>`},
		{"SET OutputRoot.XMLNSC.{'urn:a'}:a.(XMLNSC.NamespaceDecl)xmlns:p = 'urn:a'; SET OutputRoot.XMLNSC.{'urn:a'}:a.{'urn:a'}:b = 1;", `<p:a xmlns:p="urn:a"><p:b>1</p:b></p:a>`},
		{"SET OutputRoot.XMLNSC.a.(XMLNSC.NamespaceDecl)xmlns = 'urn:a'; SET OutputRoot.XMLNSC.a.{'urn:a'}:b = 1;", "! element a has no namespace"},
		{"SET OutputRoot.XMLNSC.a.{'urn:x'}:(XMLNSC.Attribute)b = 1;", "!"},
		{"SET OutputRoot.XMLNSC.a.(XMLNSC.Attribute){'urn:x'}:b = 1;", `<a xmlns:NS1="urn:x" NS1:b="1"/>`},
		{"SET OutputRoot.XMLNSC.a.b = 1; SET OutputRoot.XMLNSC.a.(XMLNSC.Comment)c = 'x--y-'; SET OutputRoot.XMLNSC.a.(XMLNSC.ProcessingInstruction)p = 'q?>';", "<a><b>1</b><!--x- -y--><?p q? >?></a>"},
		{"CREATE FIRSTCHILD OF OutputRoot.XMLNSC PARSE(CAST('<?xml version=\"1.0\"?><a x=\"1\"><b/></a>' AS BLOB CCSID 1208) CCSID 1208 OPTIONS FolderBitStream + ValidateNone); SET OutputRoot.XMLNSC.a.c = 2;", `<a x="1"><b/><c>2</c></a>`},
		{"CREATE LASTCHILD OF OutputRoot.XMLNSC.r NAME 'n' PARSE(CAST('<a/>' AS BLOB CCSID 1208) CCSID 1208);", "<r><n/></r>"},
		{"SET OutputRoot.XMLNSC.\"a b\" = 1;", `! "a b" is not a valid XML name`},
		{"CREATE LASTCHILD OF OutputRoot.XMLNSC.a VALUE 1;", "! without a name"},
		{"CREATE FIELD OutputRoot.JSON.Data IDENTITY (JSON.Array)Data; SET OutputRoot.JSON.Data.Item[1] = 1; SET OutputRoot.JSON.Data.Item[2] = 'x';", `[1,"x"]`},
		{"SET OutputRoot.JSON.Data.a.b = 1.5; SET OutputRoot.JSON.Data.n VALUE = NULL; CREATE FIELD OutputRoot.JSON.Data.e;", `{"a":{"b":1.5},"n":null,"e":{}}`},
		{"SET OutputRoot.JSON.Data.d = DATE '2020-01-31'; SET OutputRoot.JSON.Data.b = X'0a';", `{"d":"2020-01-31","b":"0a"}`},
		{"SET OutputRoot.JSON.Data.f = CAST('NaN' AS FLOAT);", "! NAN cannot be represented in JSON"},
		{"SET OutputRoot.JSON.Other = 1;", "! no child Data"},
		{"SET OutputRoot.BLOB.BLOB = X'0102';", "\x01\x02"},
		{"SET OutputRoot.BLOB.BLOB = 'x';", "! is a CHARACTER"},
		{"CREATE LASTCHILD OF OutputRoot DOMAIN 'JSON' PARSE(CAST('{\"a\":[1,2]}' AS BLOB CCSID 1208) CCSID 1208); SET OutputRoot.JSON.Data.a.Item[3] = 3;", `{"a":[1,2,3]}`},
		// T4: types of another domain do not come along
		{"SET OutputRoot.JSON.Data = InputRoot.XMLNSC.in;", `{"id":"7","x":"1","x":"2"}`},
		{"SET OutputRoot.XMLNSC.out = InputRoot.XMLNSC.in; SET OutputRoot.XMLNSC.out.x[2] = 'two';", `<out id="7"><x>1</x><x>two</x></out>`},
		{"SET OutputRoot.BLOB.BLOB = ASBITSTREAM(InputRoot.XMLNSC.in.x[2]);", "<x>2</x>"},
	} {
		inv := run(t, c.body)
		var got string
		err := inv.err
		if err == nil {
			got, err = serialize(inv.OutputRoot.Last(), esql.ParseOptions{})
		}
		if err != nil {
			got = "! " + err.Error()
		}
		if part, bad := strings.CutPrefix(c.want, "!"); got != c.want && !(bad && err != nil && strings.Contains(got, strings.TrimSpace(part))) {
			t.Errorf("%s\n  is   %s\n  want %s", c.body, got, c.want)
		}
	}
}

type ran struct {
	esql.Invocation
	err error
}

func run(t *testing.T, body string) *ran {
	t.Helper()
	p, err := esql.Compile("t", []byte("CREATE COMPUTE MODULE T CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN "+body+" END; END MODULE;"), esql.Options{})
	if err != nil {
		return &ran{err: err}
	}
	r := &ran{Invocation: esql.Invocation{InputRoot: esql.NewRoot(), Domain: Set{}.Domain}}
	if err := (Set{}).Body(r.InputRoot, "XMLNSC", []byte(`<in id="7"><x>1</x><x>2</x></in>`), esql.ParseOptions{}); err != nil {
		t.Fatal(err)
	}
	_, r.err = p.Modules()[0].Run(&r.Invocation)
	return r
}

// pages converts one code page, as the caller's Charsets would.
type pages struct{}

func (pages) Encode(ccsid int64, s string) ([]byte, error) {
	if ccsid != 37 {
		return nil, fmt.Errorf("CCSID %d", ccsid)
	}
	return []byte(strings.ToUpper(s)), nil
}

func (pages) Decode(ccsid int64, b []byte) (string, error) {
	if ccsid != 37 {
		return "", fmt.Errorf("CCSID %d", ccsid)
	}
	return strings.ToLower(string(b)), nil
}

func TestCodePages(t *testing.T) {
	for _, ccsid := range []int64{1208, 819, 1200, 1202, 37} {
		for name, body := range map[string]string{"XMLNSC": "<a>b</a>", "JSON": `{"a":"b"}`} {
			s := Set{Charsets: pages{}}
			d, _ := s.Domain(name)
			o := esql.ParseOptions{CCSID: ccsid}
			b, err := esql.EncodeText(body, ccsid, s.Charsets)
			if err != nil {
				t.Fatal(err)
			}
			n := esql.NewPart(name)
			if err := d.Parse(n, b, o); err != nil {
				t.Fatal(ccsid, err)
			}
			if out, err := d.Serialize(n, o); err != nil || string(out) != string(b) {
				t.Errorf("%d %s: %q %v", ccsid, name, out, err)
			}
		}
	}
	for _, c := range []struct {
		body  string
		ccsid int64
		want  string
	}{{"<a/>", 500, "CCSID 500 is not supported"}, {"abc", 1200, "its length is odd"}, {"<\u03b1/>", 819, ""}} {
		_, err := parse("XMLNSC", c.body, esql.ParseOptions{CCSID: c.ccsid})
		if c.want == "" {
			n, _ := parse("XMLNSC", c.body, esql.ParseOptions{})
			_, err = serialize(n, esql.ParseOptions{CCSID: c.ccsid})
			c.want = "cannot be represented in CCSID 819"
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q %d: %v", c.body, c.ccsid, err)
		}
	}
}

// The number of elements is bounded.
func TestBudget(t *testing.T) {
	for name, body := range map[string]string{"XMLNSC": "<a><b/><b/><b c='d'/></a>", "JSON": "[1,2,[3]]"} {
		n, err := parse(name, body, esql.ParseOptions{})
		if err != nil || n.First() == nil {
			t.Fatal(err)
		}
		d, _ := Set{}.Domain(name)
		if err := d.Parse(&esql.Node{}, []byte(body), esql.ParseOptions{Memory: limited(600)}); err == nil || !strings.Contains(err.Error(), "no room") {
			t.Error(name, err)
		}
		if err := d.Parse(&esql.Node{}, []byte(body), esql.ParseOptions{Memory: limited(900)}); err != nil {
			t.Error(name, err)
		}
	}
}

const filter = `CREATE FILTER MODULE F CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN
 IF Root.XMLNSC.ComIbmAggregateControlNode IS NULL THEN RETURN TRUE; ELSE RETURN FALSE; END IF; END; END MODULE;`

// AG-71, EQ-3: the fan-in filter on real bodies.
func TestFanInFilter(t *testing.T) {
	p, err := esql.Compile("", []byte(filter), esql.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		domain, body string
		want         esql.Outcome
		fails        bool
	}{
		{"XMLNSC", "<Reply/>", esql.True, false},
		{"XMLNSC", "<ComIbmAggregateControlNode><Version>1</Version></ComIbmAggregateControlNode>", esql.False, false},
		{"XMLNSC", "<a><ComIbmAggregateControlNode/></a>", esql.True, false},
		{"XMLNSC", "<ComIbmAggregateControlNode/>", esql.False, false},
		{"XMLNSC", "not xml", esql.False, true},
		{"BLOB", "<ComIbmAggregateControlNode/>", esql.True, false},
		{"JSON", "{}", esql.True, false},
	} {
		root := esql.NewRoot()
		if err := (Set{}).Body(root, c.domain, []byte(c.body), esql.ParseOptions{}); err != nil {
			t.Fatal(err)
		}
		out, err := p.Modules()[0].Run(&esql.Invocation{InputRoot: root})
		if out != c.want || (err != nil) != c.fails {
			t.Errorf("%s %s: %v %v", c.domain, c.body, out, err)
		}
	}
	if err := (Set{}).Body(esql.NewRoot(), "MRM", nil, esql.ParseOptions{}); err == nil {
		t.Error("MRM is no domain here")
	}
}

// EQ-15: 10,000 a second on one core are 100 µs each.
func BenchmarkFanInFilter(b *testing.B) {
	p, err := esql.Compile("", []byte(filter), esql.Options{})
	if err != nil {
		b.Fatal(err)
	}
	body := []byte("<Reply>" + strings.Repeat("<field name='x'>some value</field>", 30) + "</Reply>")
	b.SetBytes(int64(len(body)))
	b.ReportAllocs()
	for b.Loop() {
		root := esql.NewRoot()
		if err := (Set{}).Body(root, "XMLNSC", body, esql.ParseOptions{}); err != nil {
			b.Fatal(err)
		}
		if out, err := p.Modules()[0].Run(&esql.Invocation{InputRoot: root}); out != esql.True || err != nil {
			b.Fatal(out, err)
		}
	}
}

// A DECIMAL beyond what a FLOAT can be is written so that everybody reads it, and it comes back.
func TestJSONLongNumbers(t *testing.T) {
	for _, number := range []string{"1" + strings.Repeat("0", 400), "-12" + strings.Repeat("0", 6000), "0." + strings.Repeat("0", 500) + "25",
		strings.Repeat("9", 34) + strings.Repeat("0", 1000)} {
		n, err := parse("JSON", "["+number+"]", esql.ParseOptions{})
		if err != nil {
			t.Fatalf("%.40s: %v", number, err)
		}
		if out, err := serialize(n, esql.ParseOptions{}); err != nil || out != "["+number+"]" {
			t.Errorf("%.40s was written as %.80s: %v", number, out, err)
		}
	}
}

// rounded are numbers of more digits than a DECIMAL has: their zeros need not come back.
var rounded = regexp.MustCompile(`[0-9.]{35}`)

// Whatever a parser accepts, it writes so that it reads the same again.
func fuzzDomain(f *testing.F, name string, seeds []string) {
	for _, s := range seeds {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, body string) {
		n, err := parse(name, body, esql.ParseOptions{Memory: limited(2 << 20)})
		if err != nil {
			return
		}
		out, err := serialize(n, esql.ParseOptions{})
		if err != nil {
			if strings.Contains(err.Error(), "is not a valid XML name") { // the library takes more names than XML has
				return
			}
			t.Fatalf("%q: %v", body, err)
		}
		again, err := parse(name, out, esql.ParseOptions{})
		if err != nil {
			t.Fatalf("%q was written as %q: %v", body, out, err)
		}
		if rounded.MatchString(body) {
			return
		}
		if a, b := dump(n), dump(again); a != b && name == "JSON" {
			t.Fatalf("%q\n%s\n%s", body, a, b)
		}
		if twice, err := serialize(again, esql.ParseOptions{}); twice != out || err != nil {
			t.Fatalf("%q\n%q\n%q %v", body, out, twice, err)
		}
	})
}

func FuzzXMLNSC(f *testing.F) {
	fuzzDomain(f, "XMLNSC", []string{"<a/>", `<?xml version="1.0"?><a b="c">d</a>`, `<s:a xmlns:s="u" xmlns="v"><b s:c="d"/></s:a>`, "<a>&lt;<![CDATA[x]]></a>", `<a xmlns="u"><b xmlns=""/></a>`})
}

func FuzzXMLNS(f *testing.F) {
	fuzzDomain(f, "XMLNS", []string{"<a>x<!--c--><b/><?p q?><![CDATA[y]]></a>", `<!DOCTYPE a [<!ENTITY % p "<!ENTITY e '<b/>'>">%p;<!ATTLIST a x CDATA "1">]><a>&e;</a>`})
}

func FuzzXML(f *testing.F) {
	fuzzDomain(f, "XML", []string{`<p:a xmlns="u" p:b="c">x<!--c--><q:d/></p:a>`})
}

func FuzzJSON(f *testing.F) {
	fuzzDomain(f, "JSON", []string{`{"a":[1,2.50,3e4,null,true]}`, `"\ud83d\ude00"`, "[[[]]]", `{"a":{},"a":[]}`, "1e400"})
}

func limited(limit int64) *esql.Memory {
	return &esql.Memory{Resize: func(total int64) error {
		if total > limit {
			return errors.New("no room")
		}
		return nil
	}}
}

func TestParsingAndWritingCanBeInterrupted(t *testing.T) {
	stopped := esql.ParseOptions{Memory: &esql.Memory{Interrupted: func() error { return errors.New("out of time") }}}
	for name, body := range map[string]string{"XMLNSC": "<a>" + strings.Repeat("<b/>", 999) + "</a>", "JSON": "[" + strings.Repeat("1,", 999) + "1]"} {
		_, parseErr := parse(name, body, stopped)
		n, _ := parse(name, body, esql.ParseOptions{})
		if _, err := serialize(n, stopped); strings.Count(fmt.Sprint(parseErr, err), "out of time") != 2 {
			t.Errorf("%s: parsing gave %v, and writing %v", name, parseErr, err)
		}
	}
}

func TestRedeclaredPrefixesSurvive(t *testing.T) {
	const body = `<a xmlns:z="u"><b xmlns:p="u"><c xmlns:p="v"><z:d/><p:e/></c><p:f/></b><z:g/></a>`
	n, _ := parse("XMLNSC", body, esql.ParseOptions{})
	if out, err := serialize(n, esql.ParseOptions{}); out != body {
		t.Error(out, err)
	}
}
