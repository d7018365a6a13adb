package message

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
)

// generator makes documents that contain the text MARK once, in the field t.
type generator struct{ *rand.Rand }

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g generator) some(separator string, item func(i int) string) string {
	items := make([]string, g.IntN(5))
	for i := range items {
		items[i] = item(i)
	}
	return strings.Join(items, separator)
}

func (g generator) xmlText(more ...string) string {
	return g.some("", func(int) string {
		return g.pick(append(more, "a", " ", "ü", "&amp;", "&lt;", "&#x20AC;", "&#128512;", "&#13;", "&#9;", `"`, "]]&gt;")...)
	})
}

func (g generator) element(depth int, mixed bool) string {
	name := g.pick("b", "p:c", "größe")
	start := "<" + name + g.pick("", "", ` xmlns="d"`, ` xmlns=""`, ` xmlns:p="other"`) +
		g.some("", func(i int) string { return fmt.Sprintf(" %s%d = '%s'", g.pick("x", "p:x"), i, g.xmlText()) })
	text := func() string { return g.xmlText("\r\n", "<![CDATA[<&ü]]>", "<!-- c -->", "<?pi d?>") }
	if depth == 0 || g.IntN(3) == 0 {
		return start + g.pick(" />", ">"+text()+"</"+name+" >")
	}
	return start + ">" + g.some("", func(int) string {
		if mixed {
			return text() + g.element(depth-1, mixed) + text()
		}
		return g.element(depth-1, mixed)
	}) + "</" + name + ">"
}

func (g generator) value(depth int) string {
	switch g.IntN(2 + min(depth, 2)) {
	case 0:
		return g.pick("null", "true", "-0", "1e3", "1.50", "0.1E-7", fmt.Sprint(g.Int64()), fmt.Sprintf("%d%d.%d", g.Uint64(), g.Uint64(), g.Uint64()))
	case 1:
		return `"` + g.some("", func(int) string {
			return g.pick("a", "ü", `\"`, `\\`, `\/`, `\n`, `\u0000`, `\u20ac`, `\ud83d\ude00`, "<")
		}) + `"`
	case 2:
		return "[" + g.some(" ,\n", func(int) string { return g.value(depth - 1) }) + "]"
	}
	return "{" + g.some(",", func(int) string { return g.pick(`"k"`, `""`, `"Item"`, `"\u20ac"`) + ": " + g.value(depth-1) }) + "}"
}

// meaning lists what the standard library's parser finds in a document.
func meaning(t *testing.T, domain, text string) string {
	var out strings.Builder
	x, j := xml.NewDecoder(strings.NewReader(text)), json.NewDecoder(strings.NewReader(text))
	j.UseNumber()
	for {
		var token any
		var err error
		if domain == "JSON" {
			token, err = j.Token()
		} else {
			token, err = x.Token()
		}
		if err == io.EOF {
			return out.String()
		} else if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		switch token := token.(type) {
		case xml.CharData:
			out.Write(token)
		case xml.Comment, xml.ProcInst:
			if domain != "XMLNSC" {
				fmt.Fprintf(&out, "%q", token)
			}
		default:
			fmt.Fprintf(&out, "(%T %#v)", token, token)
		}
	}
}

func TestReadingChangesNoByteAndWritingNoOtherValue(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(1, 2))}
	for range 30 {
		for _, domain := range []string{"XMLNSC", "XMLNS", "XML", "JSON"} {
			text, field := `<a xmlns:p="u">`+g.element(3, domain != "XMLNSC")+"<t>MARK</t>"+g.element(2, domain != "XMLNSC")+"</a>", "Root."+domain+".a.t"
			if domain == "JSON" {
				text, field = `{"a":`+g.value(4)+`, "t":"MARK", "z":`+g.value(3)+"}", "Root.JSON.Data.t"
			}
			want := meaning(t, domain, strings.Replace(text, "MARK", "MARKé", 1))
			for _, coding := range [][2]int32{{1208, 546}, {819, 273}, {1252, 546}, {500, 785}, {37, 785}, {1200, 273}, {1200, 546}} {
				in := textMessage(domain, text, coding[0], coding[1])
				if out, err := compute(t, in, "SET Environment.a = Input"+field+"; COPY; SET Environment.b = Output"+field+";"); err != nil || !bytes.Equal(out.Data, in.Data) {
					t.Fatalf("%s %v: reading %s\ngave %s, %v", domain, coding, text, textOf(out), err)
				}
				if out, err := compute(t, in, "COPY; SET Output"+field+" = Input"+field+" || 'é';"); err != nil || meaning(t, domain, textOf(out)) != want {
					t.Fatalf("%s %v: changing %s\ngave %s, %v", domain, coding, text, textOf(out), err)
				}
			}
		}
	}
}
