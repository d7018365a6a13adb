package domain

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

func TestModulesBuildXML(t *testing.T) {
	const input = `<a k="1"><i>1</i><i>2</i></a>`
	for statements, want := range map[string]string{
		"SET o.r = FIELDNAME(InputBody.a.(XMLNSC.Element)*[1]);":                           "<r>i</r>",
		"SET o.(XML.Element)r.(XML.Attribute)k = InputBody.a.i[2].(XML.Content);":          `<r k="2"/>`,
		"SET o.r.(XML.CDataSection) = '<';":                                                "<r><![CDATA[<]]></r>",
		"SET o.r.(SOAP.NamespaceDecl)xmlns:p = 'urn:p';":                                   `<r xmlns:p="urn:p"/>`,
		"SET o.(XML.XmlDecl).(XML.Version) = '1.0'; SET o.r = 1;":                          `<?xml version="1.0" encoding="UTF-8"?><r>1</r>`,
		"SET o.r.(XMLNSC.Attribute)k = 1; SET o.r = 2;":                                    `<r k="1">2</r>`,
		"SET o.r.s = 1; DETACH o.r.s;":                                                     "<r/>",
		"SET o.r = InputBody;":                                                             "<r>" + input + "</r>",
		"DECLARE n NAME 'r'; SET o.n = 1;":                                                 "<r>1</r>",
		"SET o.r.k = 1; CREATE FIELD o.r.k IDENTITY (XMLNSC.Attribute);":                   `<r k="1"/>`,
		"SET o.r.s[] = SELECT v AS p.q FROM InputBody.a.i[] AS v;":                         "<r><s><p><q>1</q></p></s><s><p><q>2</q></p></s></r>",
		"SET o.r = SELECT a.k AS (XMLNSC.Attribute)j, a.i[] AS n[] FROM InputBody.a AS a;": `<r j="1"><n>1</n><n>2</n></r>`,
	} {
		if got, err := transform(`<?xml version="1.0"?>`+input, statements); got != want || err != nil {
			t.Errorf("%s\ngot  %s, %v\nwant %s", statements, got, err, want)
		}
	}
}

func transform(input, statements string) (string, error) {
	p, err := esql.Compile("", []byte(`CREATE COMPUTE MODULE M CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN
		CREATE FIELD OutputRoot.XMLNSC; DECLARE o REFERENCE TO OutputRoot.XMLNSC;`+statements+"END; END MODULE;"), esql.Options{})
	if err != nil {
		return "", err
	}
	inv := &esql.Invocation{InputRoot: esql.NewRoot()}
	if err := (Set{}).Body(inv.InputRoot, "XMLNS", []byte(input), esql.ParseOptions{}); err != nil {
		return "", err
	}
	if _, err := p.Modules()[0].Run(inv); err != nil {
		return "", err
	}
	out, err := xmlDomain{}.Serialize(inv.OutputRoot.Last(), esql.ParseOptions{})
	return string(out), err
}
