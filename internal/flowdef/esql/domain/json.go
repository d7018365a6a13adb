package domain

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// JSON: the value is the child Data. Objects have named children, arrays are elements of the type JSON.Array with children Item.

type jsonDomain struct{ Set }

func (j jsonDomain) Parse(n *esql.Node, b []byte, o esql.ParseOptions) error {
	text, err := j.decode(b, o)
	if err != nil {
		return err
	}
	decoder := jsontext.NewDecoder(bytes.NewReader(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	p := jsonParser{d: decoder, memory: o.Memory}
	if err := o.Memory.Reserve(int64(len(text))); err != nil { // the decoder buffers a whole string
		return err
	}
	if err := p.value(n, "Data", 0); err != nil {
		if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
			err = errors.New("it ends too early")
		}
		return fmt.Errorf("offset %d: %w", p.d.InputOffset(), err)
	}
	end := p.d.InputOffset()
	if rest := bytes.TrimLeft(text[end:], " \t\r\n"); len(rest) > 0 {
		return fmt.Errorf("offset %d: unexpected %.20s after the value", end, rest)
	}
	return nil
}

type jsonParser struct {
	d      *jsontext.Decoder
	memory *esql.Memory
}

func (p *jsonParser) value(parent *esql.Node, name string, depth int) error {
	t, err := p.d.ReadToken()
	if err != nil {
		return err
	}
	return p.from(t, parent, name, depth)
}

// from makes an element of a value whose first token was read.
func (p *jsonParser) from(t jsontext.Token, parent *esql.Node, name string, depth int) error {
	if depth > maxDepth {
		return errDepth
	}
	if err := p.memory.Poll(); err != nil {
		return err
	}
	n := parent.Append(&esql.Node{Type: esql.TypeNameValue, Name: name})
	switch t.Kind() {
	case jsontext.KindBeginArray, jsontext.KindBeginObject:
		if err := p.memory.Reserve(n.Size()); err != nil {
			return err
		}
		if t.Kind() == jsontext.KindBeginArray {
			n.Type = esql.JSONArray
			return p.array(n, depth)
		}
		n.Type = esql.JSONObject
		return p.object(n, depth)
	case jsontext.KindTrue, jsontext.KindFalse:
		n.SetValue(esql.Bool(t.Bool()))
	case jsontext.KindString:
		n.SetValue(esql.Char(t.String()))
	case jsontext.KindNumber:
		v, ok := esql.ParseNumber(t.String())
		if !ok {
			return fmt.Errorf("the number %.50s is out of range", t.String())
		}
		n.SetValue(v)
	}
	return p.memory.Reserve(n.Size())
}

func (p *jsonParser) array(n *esql.Node, depth int) error {
	for p.d.PeekKind() != jsontext.KindEndArray {
		if err := p.value(n, "Item", depth+1); err != nil {
			return err
		}
	}
	_, err := p.d.ReadToken()
	return err
}

func (p *jsonParser) object(n *esql.Node, depth int) error {
	for p.d.PeekKind() != jsontext.KindEndObject {
		t, err := p.d.ReadToken()
		if err != nil {
			return err
		}
		if err := p.value(n, t.String(), depth+1); err != nil {
			return err
		}
	}
	_, err := p.d.ReadToken()
	return err
}

func (j jsonDomain) Serialize(n *esql.Node, o esql.ParseOptions) ([]byte, error) {
	w := jsonWriter{j.newOutput(o)}
	if w.enter(n, 0) && n.Domain() != "" {
		if n = n.Child("Data"); n == nil {
			return nil, errors.New("it has no child Data")
		}
	}
	w.value(n, 0)
	return w.encoded()
}

type jsonWriter struct{ output }

func (w *jsonWriter) value(n *esql.Node, depth int) {
	if !w.enter(n, depth) {
		return
	}
	v, hasMembers := jsonContent(n)
	switch {
	case !hasMembers && n.Type != esql.JSONArray && (n.Type.Class() != esql.TypeName || !v.IsNull()):
		w.scalar(v)
	case strings.TrimSpace(v.Plain()) != "":
		w.fail(fmt.Errorf("%s has both a value and children, which JSON cannot represent: assign its FIELDVALUE", n.Path()))
	case n.Type == esql.JSONArray:
		w.members(n, depth, "[", "]")
	default:
		w.members(n, depth, "{", "}")
	}
}

// jsonContent returns the value of an element that may have come from XML or from a typed message property.
func jsonContent(n *esql.Node) (v esql.Value, hasMembers bool) {
	v = n.Value()
	var text strings.Builder
	for c := n.First(); c != nil; c = c.Next() {
		switch {
		case isText(c):
			text.WriteString(c.Value().Plain())
		case !c.IsAnnotation():
			hasMembers = hasMembers || !c.IsAttributeOfText()
		case c.Name == "dt" && c.Type == esql.XMLNSCAttribute:
			v = typedProperty(v, c.Value().Plain())
		}
	}
	if text.Len() > 0 {
		v = esql.Char(n.Value().Plain() + text.String())
	}
	return v, hasMembers
}

func isText(n *esql.Node) bool {
	return n.Type.Class() == esql.TypeValue && n.Name == "" && n.Parent().Type != esql.JSONArray
}

func typedProperty(v esql.Value, dt string) esql.Value {
	text, ok := v.Text()
	if !ok || dt == "string" || dt == "bin.hex" {
		return v
	}
	if dt == "boolean" {
		return esql.Bool(text == "1" || text == "true")
	}
	if number, ok := esql.ParseNumber(text); ok && json.Valid([]byte(text)) {
		return number
	}
	return v
}

func (w *jsonWriter) members(n *esql.Node, depth int, start, end string) {
	w.write(start)
	separator := ""
	for c := n.First(); c != nil; c = c.Next() {
		if isText(c) || c.IsAnnotation() && !c.Type.InStartTag() {
			continue
		}
		w.write(separator)
		if separator = ","; start == "{" {
			w.quote(c.Name)
			w.write(":")
		}
		w.value(c, depth+1)
	}
	w.write(end)
}

func (w *jsonWriter) scalar(v esql.Value) {
	if text, ok := v.Spelling(); ok {
		w.write(text)
		return
	}
	switch text := v.Plain(); v.Kind() {
	case esql.Null:
		w.write("null")
	case esql.Boolean, esql.Integer:
		w.write(text)
	case esql.Decimal: // with an exponent it would be read as a FLOAT, which has a smaller range
		w.write(withoutExponent(text))
	case esql.Float:
		if !json.Valid([]byte(text)) {
			w.fail(fmt.Errorf("%s cannot be represented in JSON", text))
		}
		w.write(text)
	default:
		w.quote(text)
	}
}

var jsonEscapes = [...]string{'"': `\"`, '\\': `\\`, '\n': `\n`, '\r': `\r`, '\t': `\t`, '\b': `\b`, '\f': `\f`}

func (w *jsonWriter) quote(s string) {
	w.write(`"`)
	w.escape(s, func(r rune) (text string) {
		if int(r) < len(jsonEscapes) && jsonEscapes[r] != "" {
			return jsonEscapes[r]
		}
		if r < ' ' || r == '\u2028' || r == '\u2029' || w.lacks(r) {
			for _, unit := range utf16.AppendRune(nil, r) {
				text += fmt.Sprintf(`\u%04x`, unit)
			}
		}
		return text
	})
	w.write(`"`)
}

// withoutExponent is a number with all its zeros.
func withoutExponent(s string) string {
	mant, e, _ := strings.Cut(s, "E")
	exp, err := strconv.Atoi(e)
	if err != nil {
		return s // it has none
	}
	rest, negative := strings.CutPrefix(mant, "-")
	whole, frac, _ := strings.Cut(rest, ".")
	digits, point := whole+frac, len(whole)+exp
	switch {
	case strings.Trim(digits, "0") == "":
		return "0"
	case point <= 0:
		digits = "0." + strings.Repeat("0", -point) + digits
	case point >= len(digits):
		digits += strings.Repeat("0", point-len(digits))
	default:
		digits = digits[:point] + "." + digits[point:]
	}
	if negative {
		return "-" + digits
	}
	return digits
}
