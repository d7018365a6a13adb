package esql

import "slices"

// missingDomains have no parser. Code that uses one would read NULL, or build a message that cannot be written.
var missingDomains = []string{"DFDL", "MRM", "MIME", "SOAP", "DataObject", "IDOC", "JMSMap", "JMSStream"}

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
