package flowimport

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// Limits of one XML file.
const (
	maxXMLDepth    = 1000
	maxXMLElements = 200_000
)

// element is an XML element with its position. Attributes of other namespaces are keyed "xmlns:name" or "xmi:name".
type element struct {
	Position
	name     string
	attrs    map[string]string
	text     []byte
	children []*element
}

// parseXML returns the document, whose child is the root element. After an error the document is empty.
func parseXML(f *file, problems *Problems) *element {
	if err := f.load(); err != nil {
		problems.blockf(f.start(), unreadable, "%v", err)
	}
	d := xml.NewDecoder(strings.NewReader(f.text))
	d.CharsetReader = func(declared string, r io.Reader) (io.Reader, error) {
		if utf8.ValidString(f.text) { // for example, it had the mark of UTF-16
			return r, nil
		}
		charset, err := htmlindex.Get(declared)
		if err != nil {
			return nil, textfile.ErrEncoding
		}
		return charset.NewDecoder().Reader(r), nil
	}
	document, err := readElements(d, f.name)
	if err != nil {
		line, column := d.InputPos()
		problems.blockf(Position{f.name, line, column}, unreadable, "%v", err)
		return &element{}
	}
	return document
}

func readElements(d *xml.Decoder, fileName string) (*element, error) {
	open := []*element{{}}
	for count := 0; len(open) <= maxXMLDepth && count <= maxXMLElements; {
		line, column := d.InputPos()
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return open[0], nil
		} else if err != nil {
			return nil, err
		}
		switch parent := open[len(open)-1]; t := token.(type) {
		case xml.StartElement:
			e := &element{Position: Position{fileName, line, column}, name: t.Name.Local, attrs: attributes(t)}
			parent.children, open = append(parent.children, e), append(open, e)
			count++
		case xml.EndElement:
			open = open[:len(open)-1]
		case xml.CharData:
			parent.text = append(parent.text, t...)
		}
	}
	return nil, fmt.Errorf("the XML has more than %d levels or %d elements", maxXMLDepth, maxXMLElements)
}

func attributes(t xml.StartElement) map[string]string {
	attrs := map[string]string{}
	for _, a := range t.Attr {
		switch a.Name.Space {
		case "":
			attrs[a.Name.Local] = a.Value
		case "xmlns":
			attrs["xmlns:"+a.Name.Local] = a.Value
		default:
			attrs["xmi:"+a.Name.Local] = a.Value
		}
	}
	return attrs
}

// find returns the outermost descendants with a name, in document order.
func (e *element) find(name string) []*element {
	var found []*element
	for _, c := range e.children {
		if c.name == name {
			found = append(found, c)
		} else {
			found = append(found, c.find(name)...)
		}
	}
	return found
}

// child returns the first child with a name, or an empty element.
func (e *element) child(name string) *element {
	for _, c := range e.children {
		if c.name == name {
			return c
		}
	}
	return &element{}
}

func (e *element) value() string { return strings.TrimSpace(string(e.text)) }

// named returns the children with a name.
func (e *element) named(name string) []*element {
	return slices.DeleteFunc(slices.Clone(e.children), func(c *element) bool { return c.name != name })
}
