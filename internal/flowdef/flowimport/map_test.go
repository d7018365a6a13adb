package flowimport

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

const orderSchema = `<schema xmlns="http://www.w3.org/2001/XMLSchema" xmlns:t="urn:o" targetNamespace="urn:o">
<include schemaLocation="types/line.xsd"/>
<element name="order"><complexType><sequence>
  <element name="id" type="int"/><element name="customer-name" type="string" form="qualified"/>
  <element name="box" maxOccurs="unbounded"><complexType><sequence><element name="line" type="t:Line" maxOccurs="9"/></sequence></complexType></element>
  <element name="tag" type="string" maxOccurs="unbounded"/>
</sequence></complexType></element></schema>`

const (
	xmlOutput  = `<output namespace="urn:o" path="mb:msg(order,assembly,XMLNSC,Properties)"/>`
	jsonOutput = `<output path="$j/mb:msg(JSON,assembly,JSON)"><cast path="JSON/Data/type('anyType')" qualifier="{j}Bill"/></output>`
	orderXML   = `<o:order xmlns:o="urn:o"><id>007</id><o:customer-name> Ann  Lee</o:customer-name>` +
		`<box><line n="1"><price>2.50</price></line></box><box><line n="2"><price>3</price></line></box><tag>a</tag><tag>b</tag></o:order>`
)

// mapXML has its transforms on line 2.
func mapXML(output, transforms string) string {
	return `<mappingRoot><input path="/order.xsd"/><output path="/bill.json"/><mappingDeclaration name="M">` +
		`<input namespace="urn:o" path="mb:msg(order,assembly,XMLNSC,Properties)" var="in"/>` + output + "\n" + transforms + "</mappingDeclaration></mappingRoot>"
}

func transformXML(kind, in, out string, inner ...string) string {
	name, _, _ := strings.Cut(kind, " ")
	return fmt.Sprintf(`<%s><input path="%s" var="v"/><output path="%s"/>%s</%s>`, kind, in, out, strings.Join(inner, ""), name)
}

func importArchive(t testing.TB, files tree) *Result {
	w := newWorkspace()
	must(t, w.loadArchive("p.zip", []byte(zipped(t, files)), 1))
	w.organize()
	return w.importAll()
}

const billSchema = `{"definitions":{"Bill":{"properties":{"text":{"type":"string"},"paid":{"type":["boolean","null"]},
	"lines":{"items":{"$ref":"#/definitions/L"}}}},"L":{"properties":{"cost":{"type":"number"}}}}}`

func importMap(t testing.TB, text string) *Result {
	return importMapWith(t, text, orderSchema, billSchema)
}

func importMapWith(t testing.TB, text, xmlSchema, jsonSchema string) *Result {
	return importArchive(t, tree{
		"F.msgflow": flowXML(input, node("MSLMapping", "m", `mappingExpression="msl://{a.b}#M"`), wire("in", "m"),
			node("MQOutput", "out", `queueName="OUT"`), wire("m", "out")), "a/b/M.map": text, "order.xsd": xmlSchema,
		"types/line.xsd": `<x:schema xmlns:x="http://www.w3.org/2001/XMLSchema"><x:complexType name="Line">
			<x:sequence><x:element name="price" type="x:decimal"/></x:sequence><x:attribute name="n" type="x:int"/></x:complexType></x:schema>`,
		"bill.json": jsonSchema,
	})
}

func wantMapped(t *testing.T, text, want string) {
	t.Helper()
	r := importMap(t, text)
	if len(r.Problems) > 0 {
		t.Fatal(r.Problems)
	}
	source := r.sources[0].file.text
	program, err := esql.Compile("", []byte(source), esql.Options{})
	must(t, err)
	run := esql.Invocation{OutputRoot: message.NewRoot()}
	run.InputRoot, err = message.Parse(message.Message{MD: mqi.MD{ReplyToQ: "R"}, Data: []byte(orderXML), Domain: "XMLNSC"})
	must(t, err)
	_, err = program.Modules()[0].Run(&run)
	must(t, err)
	if m, err := message.Serialize(run.OutputRoot, esql.ParseOptions{}); err != nil || string(m.Data) != want || m.MD.ReplyToQ != "R" {
		t.Errorf("%s\ngave %s, %v\nwant %s", source, m.Data, err, want)
	}
}

var xmlMap = mapXML(xmlOutput, transformXML("move", "order/tag", "order/tag")+
	transformXML("foreach", "$in/order/box/line", "order/box/line", transformXML("move", "$v/@n", "price"), transformXML("convert", "price", "@n"))+
	transformXML("local", "order/tag[3]", "order/box[2]")+
	transformXML(`function ref="fn:upper-case"`, "order/tag[2]", "order/customer-name", `<param value="$v"/>`)+
	transformXML("convert", "order/id", "order/id"))

func TestMapFollowsItsSchemas(t *testing.T) {
	for _, text := range []string{xmlMap, "\uFEFF" + strings.ReplaceAll(xmlMap, "><", ">\r\n<")} {
		wantMapped(t, text, `<NS1:order xmlns:NS1="urn:o"><id>7</id><NS1:customer-name>B</NS1:customer-name>`+
			`<box><line n="2"><price>1</price></line><line n="3"><price>2</price></line></box><tag>a</tag><tag>b</tag></NS1:order>`)
	}
	wantMapped(t, mapXML(jsonOutput, transformXML("local", "order", "JSON/spath('Data',2)",
		transformXML(`assign value="true"`, ".", "paid"), transformXML(`assign value="it's"`, ".", "text"),
		transformXML("foreach", "box/line", "lines/Item", transformXML("move", "price", "cost")))),
		`{"paid":true,"text":"it's","lines":[{"cost":2.50},{"cost":3}]}`)
}

func TestMapWithoutADomainReadsTheBodyAndWritesXML(t *testing.T) {
	text := mapXML(xmlOutput, transformXML("move", "order/id", "order/id"))
	wantMapped(t, strings.ReplaceAll(text, "assembly,XMLNSC,", "assembly,,"), `<NS1:order xmlns:NS1="urn:o"><id>007</id></NS1:order>`)
}

func xpathXML(code string) string {
	return transformXML("expression", "order/customer-name", "JSON/Data/text", "<code>"+code+"</code>")
}

func TestMapStringFunctions(t *testing.T) {
	for code, want := range map[string]string{
		`concat(normalize-space($v), "'$", $in/order/tag[3], 1)`:              "Ann Lee'$1",
		`fn:string-join($in/order/tag, ', ')`:                                 "a, b",
		`lower-case(substring($v, 2, string-length('abc')))`:                  "ann",
		`substring-before(substring-after($v, 'A'), ' ')`:                     "nn",
		`replace(translate($v, 'e ', 'o'), 'nn', '.')`:                        "A.Loo",
		`concat(contains($v, 'L'), starts-with($v, 'L'), ends-with($v, 'e'))`: "truefalsetrue",
	} {
		wantMapped(t, mapXML(jsonOutput, xpathXML(code)), `{"text":"`+want+`"}`)
	}
}

func TestOtherMapsAreRefusedByNameAndLine(t *testing.T) {
	for transform, want := range map[string]string{
		transformXML("join", "order", "JSON/Data"):                                   "join is not supported",
		transformXML("move", "order/id", "JSON/Data/text", "<test>1</test>"):         "test is not supported",
		transformXML("foreach", "order/tag", "JSON/Data/Item", "<filter>1</filter>"): "filter is not supported",
		transformXML("move", "order/none", "JSON/Data/text"):                         "none in the path",
		xpathXML("fn:current-date()"):                                                "fn:current-date is not supported",
		xpathXML("$v + 1"):                                                           "+ is not supported",
		xpathXML("replace($v, 'a+', '')"):                                            "regular expression",
	} {
		r := importMap(t, mapXML(jsonOutput, transform))
		if text := fmt.Sprint(r.Problems); len(r.LeftOut) != 1 || !strings.Contains(text, "M.map:2:") || !strings.Contains(text, want) {
			t.Errorf("%s gave %s", transform, text)
		}
	}
}

func FuzzMap(f *testing.F) {
	f.Add(xmlMap)
	f.Add(mapXML(jsonOutput, xpathXML(`concat(substring($v, 1), "a")`)))
	f.Fuzz(func(t *testing.T, text string) {
		if r := importMap(t, text); len(r.sources) == 0 && r.Problems.Errors() == 0 {
			t.Fatal("the map was neither translated nor refused")
		}
	})
}

func FuzzMapSchemas(f *testing.F) {
	text := mapXML(jsonOutput, transformXML("foreach", "order/box/line", "JSON/Data/lines/Item", transformXML("move", "price", "cost")))
	f.Add(orderSchema, billSchema)
	f.Fuzz(func(t *testing.T, xmlSchema, jsonSchema string) {
		if r := importMapWith(t, text, xmlSchema, jsonSchema); len(r.sources) == 0 && r.Problems.Errors() == 0 {
			t.Fatal("the map was neither translated nor refused")
		}
	})
}

func TestWebAndHeaderNodesAreImported(t *testing.T) {
	r := importArchive(t, tree{"F.msgflow": flowXML(
		node("WSInput", "in", `URLSpecifier="a/*" timeoutForClient="30" messageDomainProperty="JSON"`), node("WSReply", "out", ""),
		strings.Replace(node("HTTPHeader", "h", `httpInputHeader="DeleteHeader" httpReplyHeader="Add"`), "</", `<replyTable name="X-A" value="1"/></`, 1),
		node("MQHeader", "q", `mqmdAAAOptions="Modify header" mqmdFormat="MQFMT_STRING" mqmdExpiry="Inherit"`),
		node("ResetContentDescriptor", "r", `messageDomain="XMLNSC" resetMessageDomain="true"`),
		node("Publication", "p", `subscriptionPoint="T"`), wire("in", "out"), wire("in", "p"))})
	for _, want := range []string{"URLPATH('/a/*')", "CLNTWAIT(30)", "DELHDR('HTTPInputHeader')", "ADDHDR('HTTPReplyHeader')", "SETHDR('HTTPReplyHeader.X-A=1')",
		"SETHDR('MQMD.Format=MQFMT_STRING')", "NTYPE(RESETCD) DOMAIN(XMLNSC)", "TOPICOBJ('T')"} {
		if !strings.Contains(r.Script(), want) || len(r.Problems) > 0 {
			t.Fatalf("no %s in %s\n%v", want, r.Script(), r.Problems)
		}
	}
}
