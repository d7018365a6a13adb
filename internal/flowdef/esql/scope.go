package esql

import (
	"slices"
	"strings"
)

// Names defined outside routines. A name is looked up in the module, the file's broker schema, the schemas of its PATH and
// the default schema, in that order.

// sourceFile is what the compiler knows about one source.
type sourceFile struct {
	name                         string
	order                        int
	schema                       string
	path                         []string
	routines, modules, variables int
	faults                       [EmptyFault + 1]Faults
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
	byName  map[scopedName][]*variableRef
	bySite  map[site]*variableRef
	globals int // slots taken by the variables of schemas
}

func newOuterScope() *outerScope {
	return &outerScope{byName: map[scopedName][]*variableRef{}, bySite: map[site]*variableRef{}}
}

func (p *parser) ownScope() nameScope {
	if p.mod != nil {
		return nameScope{module: site{p.file.order, p.mod.Pos}}
	}
	return nameScope{schema: p.file.schema}
}

// visible returns the definitions of a name, which may be qualified, from the nearest scope that has any.
func visible[T any](p *parser, table map[scopedName][]T, name string, match func(T) bool) []T {
	scopes := []nameScope{p.ownScope(), {schema: p.file.schema}}
	for _, schema := range p.file.path {
		scopes = append(scopes, nameScope{schema: schema})
	}
	for _, s := range append(scopes, nameScope{}) {
		if found := filter(table[s.key(name)], match); len(found) > 0 {
			return found
		}
	}
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		return filter(table[nameScope{schema: name[:i]}.key(name[i+1:])], match)
	}
	return nil
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(x T) bool { return !keep(x) })
}

// prefer narrows a list unless that would leave nothing.
func prefer[T any](list []T, keep func(T) bool) []T {
	if kept := filter(list, keep); len(kept) > 0 {
		return kept
	}
	return list
}

func (p *parser) findRoutines(name string) []*routine {
	found := visible(p, p.routines, name, func(*routine) bool { return true })
	return prefer(found, func(r *routine) bool { return r.src == p.file })
}

// lookup finds a variable by its exact name, or else without regard to case.
func (p *parser) lookup(name string) *variableRef {
	if v := p.lookupBy(name, func(v *variableRef) bool { return v.name == name }); v != nil {
		return v
	}
	if _, tree := correlation[strings.ToUpper(name)]; tree {
		return nil // a variable inputRoot does not hide InputRoot
	}
	return p.lookupBy(name, func(v *variableRef) bool { return strings.EqualFold(v.name, name) })
}

func (p *parser) lookupBy(name string, match func(*variableRef) bool) *variableRef {
	for _, v := range slices.Backward(p.vars) {
		if match(v) {
			return v
		}
	}
	return p.lookupOuter(name, match)
}

// lookupOuter finds a variable of a module or schema and notes that the current routine depends on it.
func (p *parser) lookupOuter(name string, match func(*variableRef) bool) *variableRef {
	found := visible(p, p.outer.byName, name, match)
	found = prefer(found, func(v *variableRef) bool { return v.declaration.src.order == p.file.order })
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
		if v := p.lookupOuter(name, func(v *variableRef) bool { return v.name == last }); v != nil {
			p.back(p.i + n + 1)
			return v
		}
	}
	return nil
}

// defineOuter defines a variable of the current module or schema. text is its declaration.
func (p *parser) defineOuter(name string, at Pos, t declType, text string) *variableRef {
	where := site{p.file.order, at}
	v := p.outer.bySite[where]
	if p.file.variables++; p.file.variables > maxNames {
		p.syntax(at, "too many variables")
		return &variableRef{}
	}
	if v == nil {
		v = &variableRef{Pos: at, name: name, typ: t, text: strings.Join(strings.Fields(text), " "), module: p.mod != nil}
		if v.slot = -1 - p.outer.globals; v.module {
			v.slot = p.mod.slots
		} else {
			p.outer.globals++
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
