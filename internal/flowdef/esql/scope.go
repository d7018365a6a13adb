package esql

import (
	"slices"
	"strings"
)

// Names defined outside routines. A name is looked up in the module, the file's broker schema, the schemas of its PATH and
// the default schema, in that order.

// sourceFile is what the compiler knows about one source.
type sourceFile struct {
	*File
	schema                       string
	path                         []string
	routines, modules, variables int
	warnings                     Faults // for every module that uses the file
}

// site identifies a definition in both passes of the compiler.
type site struct {
	file int
	Pos
}

// nameScope is a module or a schema.
type nameScope struct {
	module site
	schema string
}

type scopedName struct {
	nameScope
	name string // in upper case
}

func (s nameScope) key(name string) scopedName { return scopedName{s, strings.ToUpper(name)} }

// outerScope holds the variables of modules and schemas.
type outerScope struct {
	byName map[scopedName][]*variableRef
	bySite map[site]*variableRef
}

func newOuterScope() *outerScope {
	return &outerScope{byName: map[scopedName][]*variableRef{}, bySite: map[site]*variableRef{}}
}

func (p *parser) ownScope() nameScope {
	if p.mod != nil {
		return nameScope{module: site{p.file.id, p.mod.Pos}}
	}
	return nameScope{schema: p.file.schema}
}

// definition is a routine, or a variable of a module or schema.
type definition interface{ file() *File }

func (r *routine) file() *File { return r.src.File }

func (v *variableRef) file() *File { return v.declaration.file() }

// visible returns the definitions of a name, which may be qualified, from the nearest scope that has any. In that scope, those of
// the current file hide the others.
func visible[T definition](p *parser, table map[scopedName][]T, kind symbolKind, name string, match func(T) bool) []T {
	inSchema := func(schema, name string) []T {
		found := filter(table[scopedName{nameScope{schema: schema}, name}], match)
		if own := filter(found, func(d T) bool { return d.file() == p.file.File }); len(own) > 0 {
			return own
		}
		p.want(symbol{kind, schema, name})
		return found
	}
	upper := strings.ToUpper(name)
	var found []T
	if p.mod != nil {
		found = filter(table[scopedName{p.ownScope(), upper}], match)
	}
	if len(found) == 0 {
		found = inSchema(p.file.schema, upper)
	}
	for i := 0; len(found) == 0 && i < len(p.file.path); i++ {
		found = inSchema(p.file.path[i], upper)
	}
	if len(found) == 0 && p.file.schema != "" {
		found = inSchema("", upper)
	}
	if i := strings.LastIndexByte(name, '.'); len(found) == 0 && i >= 0 {
		found = inSchema(name[:i], strings.ToUpper(name[i+1:]))
	}
	return found
}

func filter[T any](list []T, keep func(T) bool) []T {
	var kept []T
	for _, x := range list {
		if keep(x) {
			kept = append(kept, x)
		}
	}
	return kept
}

// prefer narrows a list unless that would leave nothing.
func prefer[T any](list []T, keep func(T) bool) []T {
	if kept := filter(list, keep); len(kept) > 0 {
		return kept
	}
	return list
}

func (p *parser) findRoutines(name string) []*routine {
	return visible(p, p.routines, routineSymbol, name, func(*routine) bool { return true })
}

// lookup finds a variable by its exact name, or else without regard to case.
func (p *parser) lookup(name string) *variableRef {
	if v := p.lookupBy(variableSymbol, name, func(v *variableRef) bool { return v.name == name }); v != nil {
		return v
	}
	if _, tree := correlation[strings.ToUpper(name)]; tree {
		return nil // a variable inputRoot does not hide InputRoot
	}
	return p.lookupBy(variableSymbol, name, func(v *variableRef) bool { return strings.EqualFold(v.name, name) })
}

func (p *parser) lookupBy(kind symbolKind, name string, match func(*variableRef) bool) *variableRef {
	for _, v := range slices.Backward(p.vars) {
		if match(v) {
			return v
		}
	}
	return p.lookupOuter(kind, name, match)
}

// lookupOuter finds a variable of a module or schema and notes that the current routine depends on it.
func (p *parser) lookupOuter(kind symbolKind, name string, match func(*variableRef) bool) *variableRef {
	found := visible(p, p.outer.byName, kind, name, match)
	if len(found) == 0 {
		return nil
	}
	v := found[0]
	for _, other := range found[1:] {
		if other.text != v.text {
			p.report(p.t.pos, "%s has different declarations at %s:%d and %s:%d", name,
				v.declaration.src.name, v.Line, other.declaration.src.name, other.Line)
			break
		}
	}
	p.rt.outer = append(p.rt.outer, v)
	return v
}

// qualifiedVariable reads schema.name if that names a variable.
func (p *parser) qualifiedVariable() *variableRef {
	name := p.t.text
	for n := 2; n < maxDepth && p.look(n-1).punct(".") && p.look(n).kind == tIdent; n += 2 {
		last := p.look(n).text
		name += "." + last
		if v := p.lookupOuter(variableSymbol, name, func(v *variableRef) bool { return v.name == last }); v != nil {
			p.back(p.i + n + 1)
			return v
		}
	}
	return nil
}

// schemaSlot marks a variable of a schema. Each module that uses it gives it a slot, because programs share their code.
const schemaSlot = -1

// defineOuter defines a variable of the current module or schema. text is its declaration.
func (p *parser) defineOuter(name string, at Pos, t declType, text string) *variableRef {
	where := site{p.file.id, at}
	v := p.outer.bySite[where]
	if p.file.variables++; p.file.variables > maxNames {
		p.syntax(at, "too many variables")
		return &variableRef{}
	}
	if v == nil {
		v = &variableRef{Pos: at, name: name, typ: t, text: strings.Join(strings.Fields(text), " "), module: p.mod != nil}
		if v.slot = schemaSlot; v.module {
			v.slot = p.mod.slots
		}
		key := p.ownScope().key(name)
		p.outer.bySite[where], p.outer.byName[key] = v, append(p.outer.byName[key], v)
	}
	if p.mod != nil {
		p.mod.slots = max(p.mod.slots, v.slot+1)
	}
	v.declaration = p.rt
	p.rt.outer = append(p.rt.outer, v)
	return v
}
