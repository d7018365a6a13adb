package esql

import "unique"

// File is a source, with what the first pass has found in it: the names that it defines, and those that it needs from other files.
type File struct {
	id        int
	name      string
	text      string
	variables []scannedVariable // so that a use may precede the declaration
	defines   []symbolID
	wants     []symbolID // guarded by the Compiler's lock
}

type scannedVariable struct {
	key scopedName
	*variableRef
}

// symbol is a name in a broker schema, which other files can see.
type symbol struct {
	kind         symbolKind
	schema, name string
}

type symbolID = unique.Handle[symbol]

type symbolKind uint8

const (
	variableSymbol  symbolKind = iota
	fieldNameSymbol            // a variable of type NAME, for which any field name looks
	routineSymbol
	moduleSymbol // a module looks for its own name, to find a duplicate
)

// scan is the first pass. It parses a source alone, and drops the code.
func (c *Compiler) scan(s Source) *File {
	f, p := &File{id: c.nextID(), name: s.File, text: string(s.Text)}, newParser(c.Options)
	p.parseFile(f)
	defines := map[symbol]bool{}
	for key, variables := range p.outer.byName {
		for _, v := range variables {
			v.declaration = &routine{src: v.declaration.src, declaration: true, body: &block{}}
			f.variables = append(f.variables, scannedVariable{key, v})
			if !v.module {
				defines[symbol{variableSymbol, key.schema, key.name}] = true
			}
			if !v.module && v.typ.fieldName {
				defines[symbol{fieldNameSymbol, key.schema, key.name}] = true
			}
		}
	}
	for key := range p.routines {
		if key.module == (site{}) {
			defines[symbol{routineSymbol, key.schema, key.name}] = true
		}
	}
	for _, m := range p.prog.modules {
		name := symbol{moduleSymbol, m.Schema, m.Name}
		defines[name] = true
		p.want(name)
	}
	for _, r := range p.all {
		p.mod = r.module
		for _, call := range r.calls {
			p.findRoutines(call.name)
		}
	}
	for name := range defines {
		f.defines = append(f.defines, unique.Make(name))
	}
	f.addWants(p.wanted[f])
	return f
}

// want notes that a definition in another file could change how the current one is compiled.
func (p *parser) want(name symbol) {
	if wanted := p.wanted[p.file.File]; wanted != nil {
		wanted[name] = true
	}
}

// addWants reports whether any of the names is new. It empties the set.
func (f *File) addWants(names map[symbol]bool) bool {
	for _, id := range f.wants {
		delete(names, id.Value())
	}
	defer clear(names)
	for name := range names {
		f.wants = append(f.wants, unique.Make(name))
	}
	return len(names) > 0
}

// declareAhead defines the variables of a file's modules and schema before its second pass.
func (p *parser) declareAhead(f *File) {
	for _, scanned := range f.variables {
		v := new(*scanned.variableRef)
		p.outer.bySite[site{f.id, v.Pos}] = v
		p.outer.byName[scanned.key] = append(p.outer.byName[scanned.key], v)
	}
}
