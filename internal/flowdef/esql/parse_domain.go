package esql

import "slices"

// missingDomains have no parser. Code that uses one would read NULL, or build a message that cannot be written.
var missingDomains = []string{"DFDL", "MRM", "MIME", "SOAP", "DataObject", "IDOC", "JMSMap", "JMSStream"}

var (
	bodyDomains   = []string{"XMLNSC", "XMLNS", "XML", "JSON", "BLOB"}
	headerDomains = []string{"MQMD", "MQRFH2", "MQRFH2C", "MQDLH"}
	// missingHeaders stay in the body, so their fields cannot be written.
	missingHeaders = []string{"MQCIH", "MQIIH", "MQMDE", "MQPCF", "MQCFH", "MQRFH", "MQRMH", "MQSAPH", "MQWIH"}
)

// checkParser checks the DOMAIN clause of a statement with PARSE.
func (p *parser) checkParser(x expr) {
	name, ok := x.(*literal)
	if ok && name.v.s != "" && !slices.Contains(slices.Concat(bodyDomains, headerDomains, missingDomains), name.v.s) {
		p.cannotRun(name.Pos, "PARSE in the domain "+name.v.String()+" is not supported: use XMLNSC, JSON or BLOB")
	}
}

// checkHeader refuses an assignment to a field of a header that cannot be written.
func (p *parser) checkHeader(f *path) {
	if f.root == rootOutputRoot && len(f.elems) > 1 && slices.Contains(missingHeaders, f.elems[0].name) {
		p.cannotRun(f.elems[0].Pos, "the "+f.elems[0].name+" header is not supported: build it in a BLOB body")
	}
}

func (p *parser) checkDomain(at Pos, name string) {
	if slices.Contains(missingDomains, name) {
		p.unsupported(at, "the "+name+" domain", "use XMLNSC, JSON or BLOB")
	}
}

// checkBody checks the domain of a path that starts at the root of a message.
func (p *parser) checkBody(f *path) {
	if (f.root == rootInputRoot || f.root == rootOutputRoot) && len(f.elems) > 0 {
		p.checkDomain(f.elems[0].Pos, f.elems[0].name)
	}
}

// bodyUse says in which forms code expects the body of its input.
type bodyUse uint8

const (
	usesBytes bodyUse = 1 << iota
	usesTree
	usesBody      // a path through InputBody that is not for a BLOB
	copiesMessage // InputRoot as a whole
	namesBLOB     // in another tree, which may be that copy
)

func (p *parser) noteBody(f *path) {
	if p.rt == nil {
		return
	}
	throughReference := f.v != nil && f.v.typ.kind == refKind
	if f.root == rootInputRoot && len(f.elems) == 0 {
		p.rt.bodies |= copiesMessage
	}
	for _, e := range f.elems {
		switch {
		case e.name == "BLOB" && (f.root == rootInputRoot || f.root == rootInputBody || throughReference):
			p.rt.bodies |= usesBytes
		case e.name == "BLOB":
			p.rt.bodies |= namesBLOB
		case f.root == rootInputRoot && slices.Contains(bodyDomains, e.name):
			p.rt.bodies |= usesTree
		case f.root == rootInputBody:
			p.rt.bodies |= usesBody
		}
	}
}

// UsesShared reports whether the module uses SHARED variables or BEGIN ATOMIC.
func (m *Module) UsesShared() bool { return m.shared }

// NeedsBLOB reports whether the module treats its input, or a copy of it, as a BLOB and reads it in no other domain.
func (m *Module) NeedsBLOB() bool {
	return m.bodies&(usesBytes|usesTree) == usesBytes || m.bodies == copiesMessage|namesBLOB
}
