package flowimport

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// project is an application, a library, an archive, or the files that belong to none of them.
type project struct {
	name, dir  string
	parent     *project   // the project or archive that contains it
	references []*element // with the names of other projects
	uses       []*project
	files      []*file
	byBase     map[string][]*file    // by the name without its folder
	overrides  map[string]properties // by "flow#" or "flow#node label."
	unapplied  map[string]Position   // the keys of the overrides that no flow or node has asked for
	compiler   *esql.Compiler
	program    *esql.Program
}

func (w *workspace) newProject(name, dir string) *project {
	return &project{name: name, dir: dir, compiler: &w.compiler, byBase: map[string][]*file{}, overrides: map[string]properties{},
		unapplied: map[string]Position{}}
}

func (w *workspace) projectAt(dir string) *project {
	dir = absolute(dir)
	if w.projects[dir] == nil {
		w.projects[dir] = w.newProject(filepath.Base(dir), dir)
	}
	return w.projects[dir]
}

// describe reads a .project or descriptor file.
func (p *project) describe(document *element) {
	p.name = cmp.Or(document.child("projectDescription").child("name").value(), p.name)
	p.references = slices.Concat(p.references, document.find("project"), document.find("libraryName"))
}

// enclosing returns the innermost project that contains a path, or nil.
func (w *workspace) enclosing(path string) *project {
	for dir := absolute(path); dir != filepath.Dir(dir); {
		if dir = filepath.Dir(dir); w.projects[dir] != nil {
			return w.projects[dir]
		}
	}
	return nil
}

// organize assigns files to projects and resolves the references between projects.
func (w *workspace) organize() {
	loose := w.newProject("", "")
	for _, f := range w.files {
		f.project = cmp.Or(w.enclosing(f.name), loose)
		f.project.name = cmp.Or(f.project.name, filepath.Base(filepath.Dir(absolute(f.name))))
		w.addToProject(f)
	}
	dirs, byName := slices.Sorted(maps.Keys(w.projects)), map[string]*project{}
	for _, dir := range dirs {
		byName[w.projects[dir].name] = w.projects[dir]
	}
	for _, dir := range dirs {
		p := w.projects[dir]
		if p.parent = w.enclosing(dir); p.parent != nil && hasType(dir, ".libzip") {
			p.parent.uses, p.uses = append(p.parent.uses, p), append(p.uses, p.parent) // a static library is part of its application
		}
		for _, reference := range p.references {
			name := reference.value()
			inside, beside := filepath.Join(dir, name), filepath.Join(dir, "..", name)
			if q := cmp.Or(w.projects[inside+".libzip"], w.projects[beside+".libzip"], w.projects[beside], byName[name]); q != nil {
				p.uses = append(p.uses, q)
			} else if slices.ContainsFunc(p.files, func(f *file) bool { return f.selected }) {
				w.problems.warnf(reference.Position, "project %s refers to project %.200q, which was not found", p.name, name)
			}
		}
	}
}

// policy is an aggregation policy.
type policy struct {
	*element
	project *project
}

func (w *workspace) addToProject(f *file) {
	p, problems := f.project, &w.problems
	base := filepath.Base(f.name)
	p.files, p.byBase[base] = append(p.files, f), append(p.byBase[base], f)
	switch extension(f.name) {
	case ".xml":
		for _, e := range parseXML(f, problems).find("ConfigurableProperty") {
			if value, ok := e.attrs["override"]; ok {
				uri := e.attrs["uri"]
				i := strings.LastIndexAny(uri, "#.") + 1
				setProperty(p.overrides, uri[:i], uri[i:], value)
				p.unapplied[uri[:i]] = e.Position
			}
		}
	case ".policyxml":
		for _, e := range parseXML(f, problems).find("policy") {
			if name := e.attrs["policyName"]; e.attrs["policyType"] == "Aggregation" {
				w.policies[name] = append(w.policies[name], policy{e, p})
			}
		}
	}
}

// overridesOf returns the BAR overrides of a flow or node. Those of an outer archive win.
func (p *project) overridesOf(owner string) properties {
	values := properties{}
	for ; p != nil; p = p.parent {
		maps.Copy(values, p.overrides[owner])
		delete(p.unapplied, owner)
	}
	return values
}

// unappliedOverrides reports the overrides for which the conversion has found no flow or node.
func (w *workspace) unappliedOverrides() (problems Problems) {
	for _, f := range w.files {
		for owner, at := range f.project.unapplied {
			problems.warnf(at, "the overrides of %.200q are ignored; no converted flow or node has that name",
				strings.TrimRight(owner, "#."))
		}
		clear(f.project.unapplied)
	}
	return problems
}

// visible returns the project and all that it refers to, nearest first.
func (p *project) visible() (list []*project) {
	seen := map[*project]bool{}
	for queue := []*project{p}; len(queue) > 0; queue = queue[1:] {
		if q := queue[0]; !seen[q] {
			seen[q] = true
			list, queue = append(list, q), append(queue, q.uses...)
		}
	}
	return list
}

// findFiles looks for a file that a flow names, in its own project and then in that of the main flow.
func (flow *flowFile) findFiles(path string, main *project) []*file {
	if found := flow.project.findFiles(path, flow.file); len(found) > 0 {
		return found
	}
	return main.findFiles(path, flow.file)
}

// findFiles finds a file by its path in the nearest project that has it. Failing that, it returns those whose longer path ends
// in it, and that are closest to the file with the reference. More than one result means that the reference is ambiguous.
func (p *project) findFiles(path string, from *file) (found []*file) {
	best := -1
	for _, q := range p.visible() {
		for _, f := range q.byBase[filepath.Base(path)] {
			name := absolute(f.name)
			if name == filepath.Join(q.dir, path) {
				return []*file{f}
			}
			if !strings.HasSuffix(filepath.ToSlash(name), "/"+path) {
				continue
			}
			switch shared := sharedFolders(name, absolute(from.name)); {
			case shared > best:
				best, found = shared, []*file{f}
			case shared == best && !sameText(f, found[0]):
				found = append(found, f)
			}
		}
	}
	return found
}

// sameText reads both files. One that cannot be read differs from all others.
func sameText(a, b *file) bool { return a.load() == nil && b.load() == nil && a.text == b.text }

// sharedFolders counts the folders with which two paths begin.
func sharedFolders(a, b string) (count int) {
	for i := 0; i < min(len(a), len(b)) && a[i] == b[i]; i++ {
		if a[i] == filepath.Separator {
			count++
		}
	}
	return count
}

// link compiles the ESQL that the project can see.
func (p *project) link() *esql.Program {
	if p.program == nil {
		var sources []*esql.File
		for _, q := range p.visible() {
			for _, f := range q.files {
				if hasType(f.name, ".esql") {
					sources = append(sources, f.source(p.compiler, fmt.Sprintf("%p", f)))
				}
			}
		}
		p.program = p.compiler.Link(sources)
	}
	return p.program
}

// relinkFor makes the next link find a generated module.
func (p *project) relinkFor(module string) {
	if p.program != nil && !p.program.Defines(module) {
		p.program = nil
	}
}

// addGenerated adds an ESQL file that the import has written.
func (w *workspace) addGenerated(name, text string, p *project) {
	generated := w.add(name, []byte(text), false)
	generated.project, p.files = p, append(p.files, generated)
}

// source prepares an ESQL file for linking. id tells apart the files that have the same name.
func (f *file) source(c *esql.Compiler, id string) *esql.File {
	return c.File(f.name, id, func() []byte { return []byte(f.text) })
}

// findPolicies finds an aggregation policy in the named project, or in any if projectName is empty.
func (w *workspace) findPolicies(projectName, name string) (found []*element) {
	for _, policy := range w.policies[name] {
		if projectName == "" || projectName == policy.project.name || projectName == filepath.Base(filepath.Dir(policy.File)) {
			found = append(found, policy.element)
		}
	}
	return found
}
