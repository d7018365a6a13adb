package esql

import (
	byteorder "encoding/binary"
	"maps"
	"slices"
	"weak"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Compiler links programs that share their compiled code. A file is compiled once for each different set of files whose names it
// uses, so a library that uses no name of its callers is compiled once. The Compiler keeps nothing that its caller has dropped.
// The zero value is ready to use, and it is safe for concurrent use.
type Compiler struct {
	Options Options

	mu       invariants.Turn
	lastID   int
	files    weakMap[fileKey, File]
	parts    weakMap[string, part]
	programs weakMap[string, Program]
}

type fileKey struct{ name, version string }

// File returns a source for Link. version identifies the text among those of that name; text is called only for a new version.
func (c *Compiler) File(name, version string, text func() []byte) *File {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := fileKey{name, version}
	f := c.files.get(key)
	if f == nil {
		f = c.scan(Source{name, text()})
		c.files.put(key, f)
	}
	return f
}

// Link is like the function Link. No file may be listed twice.
func (c *Compiler) Link(files []*File) *Program {
	c.mu.Lock()
	defer c.mu.Unlock()
	var key []byte
	for _, f := range files {
		key = appendID(key, f.id)
	}
	program := c.programs.get(string(key))
	if program == nil {
		for program == nil {
			program = c.newLinker(files).link()
		}
		c.programs.put(string(key), program)
	}
	return program
}

func (c *Compiler) nextID() int {
	c.lastID++
	return c.lastID
}

func appendID(key []byte, id int) []byte { return byteorder.AppendUvarint(key, uint64(id)) }

// weakMap holds values for as long as something else does.
type weakMap[K comparable, V any] struct {
	entries map[K]weak.Pointer[V]
	sweepAt int
}

func (m *weakMap[K, V]) get(key K) *V { return m.entries[key].Value() }

func (m *weakMap[K, V]) put(key K, value *V) {
	if m.entries == nil {
		m.entries = map[K]weak.Pointer[V]{}
	}
	if len(m.entries) >= m.sweepAt {
		maps.DeleteFunc(m.entries, func(_ K, p weak.Pointer[V]) bool { return p.Value() == nil })
		m.sweepAt = 2*len(m.entries) + 16
	}
	m.entries[key] = weak.Make(value)
}

// part is the compiled code of one file, or of files that use each other's names. It is immutable.
type part struct {
	id        int
	files     []*File
	uses      []*part // keeps them in the Compiler
	variables map[scopedName][]*variableRef
	routines  map[scopedName][]*routine
	modules   map[*File][]*Module
	faults    Faults
	advice    Faults
}

// linker divides the files of one program into parts. Files are numbered by their place in the program.
type linker struct {
	*Compiler
	files   []*File
	imports [][]imported // by file
	partOf  []*part      // by file
	retry   bool         // a file has looked for a name that its scan did not, so imports may be incomplete

	// The state of Tarjan's algorithm for strongly connected components.
	visits  int
	visited []int
	pending []int
}

// imported is a name that another file defines.
type imported struct {
	symbol
	from int
}

func (c *Compiler) newLinker(files []*File) *linker {
	n, defined := len(files), 0
	l := &linker{Compiler: c, files: files, imports: make([][]imported, n), partOf: make([]*part, n), visited: make([]int, n)}
	for _, f := range files {
		defined += len(f.defines)
	}
	type definer struct{ file, previous int32 }
	last, definers := make(map[symbolID]int32, defined), make([]definer, 1, defined+1)
	for i, f := range files {
		for _, id := range f.defines {
			definers = append(definers, definer{int32(i), last[id]})
			last[id] = int32(len(definers) - 1)
		}
	}
	for i, f := range files {
		for _, id := range f.wants {
			for at := last[id]; at != 0; at = definers[at].previous {
				if from := int(definers[at].file); from != i {
					l.imports[i] = append(l.imports[i], imported{id.Value(), from})
				}
			}
		}
	}
	return l
}

// link returns nil if it must be repeated.
func (l *linker) link() *Program {
	p, seen := &Program{byName: map[string][]*Module{}}, map[*part]bool{}
	for i, f := range l.files {
		if l.visited[i] == 0 {
			l.visit(i)
		}
		if l.retry {
			return nil
		}
		part := l.partOf[i]
		p.add(part.modules[f])
		if !seen[part] {
			seen[part] = true
			p.parts, p.faults = append(p.parts, part), append(p.faults, part.faults...)
			p.advice = append(p.advice, part.advice...)
		}
	}
	p.faults.sort()
	return p
}

// visit compiles a file after those that it uses. It returns the earliest visit among the uncompiled files that this one reaches.
func (l *linker) visit(i int) int {
	l.visits++
	l.visited[i] = l.visits
	earliest, start := l.visits, len(l.pending)
	l.pending = append(l.pending, i)
	for _, name := range l.imports[i] {
		if l.visited[name.from] == 0 {
			earliest = min(earliest, l.visit(name.from))
		} else if l.partOf[name.from] == nil {
			earliest = min(earliest, l.visited[name.from])
		}
	}
	if earliest == l.visited[i] && !l.retry {
		members := l.pending[start:]
		part := l.partFor(members)
		for _, member := range members {
			l.partOf[member] = part
		}
		l.pending = l.pending[:start]
	}
	return earliest
}

// partFor compiles files, unless another program has done so with the same files visible to them.
func (l *linker) partFor(members []int) *part {
	needed := map[int][]symbol{}
	for _, i := range members {
		needed[i] = nil
	}
	for _, i := range members {
		for _, name := range l.imports[i] {
			needed[name.from] = append(needed[name.from], name.symbol)
		}
	}
	visible := slices.Sorted(maps.Keys(needed))
	var key []byte
	for _, i := range visible {
		partID := 0 // a member
		if l.partOf[i] != nil {
			partID = l.partOf[i].id
		}
		key = appendID(appendID(key, l.files[i].id), partID)
	}
	compiled := l.parts.get(string(key))
	if compiled == nil {
		compiled = l.compile(visible, needed)
		if !l.retry {
			l.parts.put(string(key), compiled)
		}
	}
	return compiled
}

// compile compiles those of the visible files that have no part yet.
func (l *linker) compile(visible []int, needed map[int][]symbol) *part {
	p := newParser(l.Options)
	compiled := &part{id: l.nextID(), variables: p.outer.byName, routines: p.routines, modules: map[*File][]*Module{}}
	for _, i := range visible {
		if f, other := l.files[i], l.partOf[i]; other == nil {
			compiled.files = append(compiled.files, f)
			p.declareAhead(f)
		} else {
			compiled.uses = append(compiled.uses, other)
			p.importNames(other, f, needed[i])
		}
	}
	for _, f := range compiled.files {
		p.parseFile(f)
	}
	p.link()
	for _, m := range p.prog.modules {
		compiled.modules[m.src.File] = append(compiled.modules[m.src.File], m)
	}
	compiled.faults, compiled.advice = p.prog.faults, p.prog.advice
	for f, wanted := range p.wanted {
		if f.addWants(wanted) {
			l.retry = true
		}
	}
	return compiled
}

// importNames makes some definitions of a compiled file visible.
func (p *parser) importNames(from *part, f *File, names []symbol) {
	done := map[symbol]bool{}
	for _, s := range names {
		if s.kind == fieldNameSymbol {
			s.kind = variableSymbol
		}
		if done[s] {
			continue
		}
		done[s] = true
		key := scopedName{nameScope{schema: s.schema}, s.name}
		if s.kind == routineSymbol {
			p.routines[key] = append(p.routines[key], filter(from.routines[key], func(r *routine) bool { return r.file() == f })...)
		} else {
			own := filter(from.variables[key], func(v *variableRef) bool { return v.file() == f })
			p.outer.byName[key] = append(p.outer.byName[key], own...)
		}
	}
}
