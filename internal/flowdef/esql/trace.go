package esql

import (
	"fmt"
	"strings"
)

// Pattern is the compiled pattern of a Trace node: text with ${expression} parts, which name the trees as a Filter module does.
type Pattern struct {
	module *Module
	parts  []expr
}

// CompilePattern compiles a pattern. The error is of type Faults.
func CompilePattern(text string, o Options) (*Pattern, error) {
	p := newParser(o)
	p.file, p.mod = &sourceFile{File: &File{}}, &Module{Kind: Filter}
	p.mod.main = p.beginRoutine()
	pattern := &Pattern{module: p.mod}
	for {
		before, rest, found := strings.Cut(text, "${")
		pattern.parts = append(pattern.parts, &literal{v: Char(before)})
		if !found {
			break
		}
		end := closingBrace(rest)
		p.open(rest[:end])
		pattern.parts = append(pattern.parts, p.expr())
		p.needPunct("}")
		text = rest[end:]
	}
	p.link()
	if len(p.prog.faults) > 0 {
		return nil, p.prog.faults
	}
	pattern.module.frame = pattern.module.main.slots
	return pattern, nil
}

// Warnings is like that of a Module.
func (p *Pattern) Warnings() Faults { return p.module.main.warnings }

// closingBrace returns the offset after the brace that ends an expression, or the length of the text.
func closingBrace(text string) int {
	l := &lexer{src: text}
	for depth := 1; depth > 0 && l.off < len(text); {
		if t := l.next(); t.punct("{") {
			depth++
		} else if t.punct("}") {
			depth--
		}
	}
	return l.off
}

// Expand evaluates the pattern on the input trees of inv. A field with children is written as an indented tree.
func (p *Pattern) Expand(inv *Invocation) (string, error) {
	m := p.module.newMachine(inv)
	var b strings.Builder
	for _, x := range p.parts {
		if err := m.tracePart(&b, x); err != nil {
			return "", err
		}
	}
	return b.String(), nil
}

func (m *machine) tracePart(b *strings.Builder, x expr) error {
	if field, ok := x.(*path); ok {
		if n, err := m.find(field); err == nil && n != nil && (n.first != nil || n.isLazy() || n.isJSONContainer()) {
			return m.traceTree(b, n, 0)
		}
	}
	v, err := x.eval(m)
	if v.IsNull() {
		v = char("NULL")
	}
	b.WriteString(v.display())
	return err
}

// typeMarks name the types that a name, a value and children do not show.
var typeMarks = map[Type]string{JSONArray: "array", XMLNSCAttribute: "attribute", XMLNSCNamespaceDecl: "namespace declaration",
	XMLNSCCDataField: "CDATA", XMLNSCCDataValue: "CDATA", XMLNSCValue: "text", XMLNSCComment: "comment",
	XMLNSCInstruction: "processing instruction", XMLNSCXMLDeclaration: "XML declaration", XMLNSCDocumentType: "document type"}

func (n *Node) typeMark() string {
	if n.Type == JSONObject && n.isJSONContainer() {
		return "object"
	}
	return typeMarks[n.Type]
}

// isJSONContainer reports whether the element is written as a JSON array or object.
func (n *Node) isJSONContainer() bool {
	return n.Type == JSONArray || n.Type == JSONObject && n.value.IsNull() && n.Domain() == "" && n.domainName() == "JSON"
}

// traceTree describes a body that cannot be parsed instead of failing, because Trace nodes are common on error paths.
func (m *machine) traceTree(b *strings.Builder, n *Node, depth int) error {
	start := b.Len()
	b.WriteString(strings.Repeat("  ", depth))
	if n.Namespace != "" {
		b.WriteString("{" + n.Namespace + "}:")
	}
	b.WriteString(n.Name)
	if mark := n.typeMark(); mark != "" {
		b.WriteString(" (" + mark + ")")
	}
	if !n.value.IsNull() || n.Type == TypeNameValue && n.isNull() {
		b.WriteString(" = " + n.value.String())
	}
	if n.isLazy() {
		if err := m.memory.Expand(n); err != nil {
			fmt.Fprintf(b, " (%v)", err)
		}
	}
	b.WriteByte('\n')
	err := m.memory.Reserve(2 * int64(b.Len()-start)) // the log makes a copy
	for c := n.first; c != nil && err == nil; c = c.next {
		err = m.traceTree(b, c, depth+1)
	}
	return err
}
