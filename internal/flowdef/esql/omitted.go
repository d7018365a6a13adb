package esql

import (
	"slices"
	"strings"
)

// Fields that a program can write in OutputRoot, but that are left out when the message is written. The compiler advises of
// those that a path names, and a run with a Spy warns of all.

// PropertyNames are the fields of the Properties folder.
var PropertyNames = strings.Fields(`MessageSet MessageType MessageFormat Encoding CodedCharSetId Transactional Persistence
	CreationTime ExpirationTime Priority ReplyIdentifier ReplyProtocol Topic ContentType
	IdentitySourceType IdentitySourceToken IdentitySourcePassword IdentitySourceIssuedBy
	IdentityMappedType IdentityMappedToken IdentityMappedPassword IdentityMappedIssuedBy`)

// knownChildren has the parts of a message whose other children are left out.
var knownChildren = map[string][]string{"JSON": {"Data"}, "BLOB": {"BLOB", "UnknownParserName"}, "Properties": PropertyNames}

const leftOut = " is left out of the message"

// describeOmission returns the warning for a child of a part of OutputRoot, or "" if that name is known.
func describeOmission(part, name string) string {
	known := knownChildren[part]
	if known == nil || slices.Contains(known, name) {
		return ""
	}
	start := "OutputRoot." + part + "."
	text := start + quoteName(name) + leftOut
	switch i := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, name) }); {
	case i >= 0:
		return text + "; did you mean " + start + known[i] + "?"
	case part == "JSON":
		return text + "; did you mean " + start + "Data." + quoteName(name) + "?"
	case part == "BLOB":
		return text + "; did you mean " + start + "BLOB?"
	}
	return text + "; a message property belongs in OutputRoot.MQRFH2.usr"
}

// adviseOfOmission checks a path that a statement creates.
func (p *parser) adviseOfOmission(f *path) {
	if f.root != rootOutputRoot || len(f.elems) < 2 || f.elems[1].name == "" {
		return
	}
	if text := describeOmission(f.elems[0].name, f.elems[1].name); text != "" {
		p.advise(f.Pos, text)
	}
}

// omissions is what a run with a Spy knows of the statements that have written the top of OutputRoot.
type omissions struct {
	writers map[*Node]*stmtPos
	last    *stmtPos
}

// maxNotedChildren limits the work after each statement. Later children are attributed to the last statement.
const maxNotedChildren = 100

// noteWriter records the statement after which each child of a part of OutputRoot was first seen.
func (m *machine) noteWriter(at *stmtPos) {
	if m.omissions == nil {
		m.omissions = &omissions{writers: map[*Node]*stmtPos{}}
	}
	m.omissions.last = at
	seen := 0
	for part := m.inv.OutputRoot.first; part != nil && seen < maxNotedChildren; part, seen = part.next, seen+1 {
		for c := part.first; c != nil && seen < maxNotedChildren && part.Name != "MQMD"; c, seen = c.next, seen+1 {
			if m.omissions.writers[c] == nil {
				m.omissions.writers[c] = at
			}
		}
	}
}

// reportOmissions warns of the fields that would be left out of a message that the module passes on.
func (m *machine) reportOmissions(root *Node) {
	if m.omissions == nil || root != m.inv.OutputRoot {
		return
	}
	for part := root.first; part != nil; part = part.next {
		for n := part.first; n != nil; n = step(n, part) {
			if text := m.omissionOf(part, n); text != "" {
				at := m.omissions.writers[n]
				if at == nil {
					at = m.omissions.last
				}
				m.inv.Spy.Missed(Miss{Line{at.file, at.Line}, at.Col, text, true})
			}
		}
	}
	clear(m.omissions.writers)
}

// omissionOf returns the warning for an element below a part of OutputRoot, or "".
func (m *machine) omissionOf(part, n *Node) string {
	isXML := family(part.Name) == "XML" || part.Name == "XML"
	written := func() string { return "Output" + n.Path() + leftOut }
	switch parent := n.parent; {
	case parent != part:
		if isXML && !parent.Type.isElement() && parent.Type.Class() != TypeName {
			return written() + ", because only an XML element can have children"
		}
	case isXML && n.Type.InStartTag():
		return written() + ", because an attribute belongs below the root element"
	case knownChildren[part.Name] == nil:
	case slices.Contains(knownChildren[part.Name], n.Name) && part.Child(n.Name) != n:
		return written() + ", because only the first " + n.Name + " without a namespace is written"
	default:
		if received := m.inv.InputRoot.Child(part.Name); received == nil || received.Child(n.Name) == nil { // else an earlier node wrote it
			return describeOmission(part.Name, n.Name)
		}
	}
	return ""
}
