package domain

import (
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// Limits on what a DTD can add to a document.
const (
	maxEntityDepth  = 16
	maxExpansion    = 1 << 20 // bytes, in addition to expansionRatio times the document
	expansionRatio  = 4
	declarationSize = 200 // memory for one entity or attribute
)

var predefined = map[string]byte{"lt": '<', "gt": '>', "amp": '&', "apos": '\'', "quot": '"'}

// dtd is the internal subset of a document type. Nothing external is ever read.
type dtd struct {
	entities  map[string][]byte      // parameter entities have a leading %
	defaults  map[string][]attribute // by element
	allowance int                    // bytes that may still be added
	depth     int
}

func (p *xmlParser) doctype() {
	if p.seenRoot || p.entities != nil {
		p.failf("misplaced DOCTYPE")
	}
	start := p.rest
	p.entities, p.defaults = map[string][]byte{}, map[string][]attribute{}
	if p.skipTo("[>"); p.accept("[") {
		p.declarations()
		p.need("]")
		p.space()
	}
	p.keep(esql.XMLNSCDocumentType, "", start[:len(start)-len(p.rest)])
	p.need(">")
}

// skipTo stops at one of some characters outside quotes.
func (p *xmlParser) skipTo(chars string) {
	for p.before(chars + `"'`); p.atQuote(); p.before(chars + `"'`) {
		p.quoted()
	}
}

func (p *xmlParser) declarations() {
	for p.space(); p.more() && !p.at("]"); p.space() {
		switch {
		case p.accept("<!--"):
			p.until("-->")
		case p.accept("<?"):
			p.until("?>")
		case p.accept("%"):
			name := "%" + p.name()
			if p.need(";"); p.entities[name] != nil {
				p.expand(name, p.declarations)
			}
		default:
			if p.need("<!"); p.accept("ENTITY") {
				p.entity()
			} else if p.accept("ATTLIST") {
				p.attributeList()
			}
			p.skipTo(">")
			p.need(">")
		}
	}
}

func (p *xmlParser) entity() {
	name := ""
	if p.space(); p.accept("%") {
		name = "%"
	}
	p.space()
	name += p.name()
	if p.space(); !p.atQuote() || p.entities[name] != nil { // the first declaration counts
		return
	}
	value := []byte{}
	p.within(p.quoted(), func() {
		for p.more() {
			if value = appendLines(value, p.before("&")); p.accept("&#") {
				value = utf8.AppendRune(value, p.character())
			} else if p.accept("&") {
				value = append(value, '&')
			}
		}
	})
	p.reserve(len(value) + declarationSize)
	p.entities[name] = value
}

func (p *xmlParser) attributeList() {
	p.space()
	element := p.name()
	for p.space(); p.more() && !p.at(">"); p.space() {
		name := p.name()
		if p.before(`#"'>`); p.accept("#REQUIRED") || p.accept("#IMPLIED") {
			continue
		}
		p.accept("#FIXED")
		p.space()
		p.defaults[element] = append(p.defaults[element], p.attribute(name))
	}
}

func (p *xmlParser) addDefaults(element string) {
	if len(p.defaults[element]) == 0 {
		return
	}
	given := map[string]bool{}
	for _, a := range p.attrs {
		given[a.name] = true
	}
	for _, a := range p.defaults[element] {
		if p.spend(len(a.name) + len(a.value)); !given[a.name] {
			p.attrs, given[a.name] = append(p.attrs, a), true
		}
	}
}

func (p *xmlParser) spend(size int) {
	if p.allowance -= size + 1; p.allowance < 0 {
		p.failf("the DTD adds more than %d bytes plus %d times the document's size", maxExpansion, expansionRatio)
	}
}

// reference reads what follows "&" into p.text. read continues inside an entity.
func (p *xmlParser) reference(read func()) {
	if p.accept("#") {
		p.text = utf8.AppendRune(p.text, p.character())
		return
	}
	name := p.name()
	if p.need(";"); predefined[name] != 0 {
		p.text = append(p.text, predefined[name])
	} else {
		p.expand(name, read)
	}
}

func (p *xmlParser) expand(name string, read func()) {
	text, open := p.entities[name], p.current
	if text == nil {
		p.failf("the entity &%.100s; is not declared in the document", name)
	}
	if p.depth++; p.depth > maxEntityDepth {
		p.failf("entities are nested more than %d deep", maxEntityDepth)
	}
	p.spend(len(text))
	p.reserve(len(text))
	if p.within(text, read); p.current != open {
		p.failf("the entity &%.100s; has unbalanced tags", name)
	}
	p.depth--
}
