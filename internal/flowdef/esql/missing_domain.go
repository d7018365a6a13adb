package esql

import (
	"slices"
	"strings"
)

// A body in a domain without a parser must not read as NULL. The compiler refuses the paths that it can see, and this file
// handles references and computed names.

// noParser stands for the parser of an unsupported domain.
type noParser string

func (d noParser) fault() error {
	return fail(0, "the %s domain is not supported: use XMLNSC, JSON or BLOB", string(d))
}

func (d noParser) Parse(*Node, []byte, ParseOptions) error { return d.fault() }

func (d noParser) Serialize(*Node, ParseOptions) ([]byte, error) { return nil, d.fault() }

func (m *machine) isMissingBody(parent *Node, name string) bool {
	return (parent == m.inv.InputRoot || parent == m.inv.OutputRoot) && slices.Contains(missingDomains, name)
}

// checkAbsent is called when a path does not find a child of parent. inside says that the path goes on below the child.
func (m *machine) checkAbsent(parent *Node, name string, inside bool) error {
	if inside && m.isMissingBody(parent, name) {
		return noParser(name).fault()
	}
	if parent.parent != m.inv.InputRoot || parent.Name != "BLOB" || name == "UnknownParserName" {
		return nil
	}
	declared := parent.parent
	for _, name := range [...]string{"MQRFH2", "mcd", "Msd"} {
		if err := m.memory.Expand(declared); err != nil {
			return err
		}
		if declared = declared.Child(name); declared == nil {
			return nil
		}
	}
	for _, domain := range missingDomains {
		if strings.EqualFold(domain, declared.value.s) {
			return noParser(domain).fault()
		}
	}
	return nil
}

// missingBody returns a stand-in that cannot be read if a path that was not found names the body of an unsupported domain.
// Otherwise it returns nil. It evaluates no expression that could have an effect.
func (m *machine) missingBody(p *path) *Node {
	parent, err := m.startOf(p)
	if err != nil || len(p.elems) != 1 {
		return nil
	}
	name := p.elems[0].name
	if variable, ok := p.elems[0].nameOf.(*path); ok && variable.scalar() {
		name = m.slot(variable.v).v.s
	}
	if !m.isMissingBody(parent, name) {
		return nil
	}
	body := NewPart(name)
	body.SetUnparsed(noParser(name), nil, ParseOptions{})
	return body
}

// unresolved returns what a new reference points to if its path was not found: normally the start of the path.
func (m *machine) unresolved(p *path) (*Node, error) {
	if body := m.missingBody(p); body != nil {
		return body, nil
	}
	return m.startOf(p)
}
