package flowimport

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// project is an application, a library, an archive, or the files that belong to none of them.
type project struct {
	name, dir  string
	parent     *project // the project or archive that contains it
	references []string
	uses       []*project
	files      []*file
	overrides  map[string]properties // by "flow#" or "flow#node label."
	policies   map[string]*element   // aggregation policies by name
	program    *esql.Program
}

func newProject(name, dir string) *project {
	return &project{name: name, dir: dir, overrides: map[string]properties{}, policies: map[string]*element{}}
}

func (w *workspace) projectAt(dir string) *project {
	dir = absolute(dir)
	if w.projects[dir] == nil {
		w.projects[dir] = newProject(filepath.Base(dir), dir)
	}
	return w.projects[dir]
}

// describe reads a .project or descriptor file.
func (p *project) describe(document *element) {
	p.name = cmp.Or(document.child("projectDescription").child("name").value(), p.name)
	for _, e := range append(document.find("project"), document.find("libraryName")...) {
		p.references = append(p.references, e.value())
	}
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
	loose := newProject("", "")
	for _, f := range w.files {
		f.project = cmp.Or(w.enclosing(f.name), loose)
		f.project.name = cmp.Or(f.project.name, filepath.Base(filepath.Dir(absolute(f.name))))
		f.project.add(f, &w.problems)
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
		for _, name := range p.references {
			inside, beside := filepath.Join(dir, name), filepath.Join(dir, "..", name)
			if q := cmp.Or(w.projects[inside+".libzip"], w.projects[beside+".libzip"], w.projects[beside], byName[name]); q != nil {
				p.uses = append(p.uses, q)
			}
		}
	}
}

func (p *project) add(f *file, problems *Problems) {
	p.files = append(p.files, f)
	switch extension(f.name) {
	case ".xml":
		for _, e := range parseXML(f, problems).find("ConfigurableProperty") {
			if value, ok := e.attrs["override"]; ok {
				uri := e.attrs["uri"]
				i := strings.LastIndexAny(uri, "#.") + 1
				setProperty(p.overrides, uri[:i], uri[i:], value)
			}
		}
	case ".policyxml":
		for _, e := range parseXML(f, problems).find("policy") {
			if e.attrs["policyType"] == "Aggregation" {
				p.policies[e.attrs["policyName"]] = e
			}
		}
	}
}

// overridesOf returns the BAR overrides of a flow or node. Those of an outer archive win.
func (p *project) overridesOf(owner string) properties {
	values := properties{}
	for ; p != nil; p = p.parent {
		maps.Copy(values, p.overrides[owner])
	}
	return values
}

// visibleFiles returns the files of the project and of all it refers to, nearest first.
func (p *project) visibleFiles() []*file {
	var files []*file
	seen := map[*project]bool{}
	for queue := []*project{p}; len(queue) > 0; queue = queue[1:] {
		if q := queue[0]; !seen[q] {
			seen[q] = true
			files, queue = append(files, q.files...), append(queue, q.uses...)
		}
	}
	return files
}

// findFile finds a file by its path in a project. Failing that, it accepts a longer path that ends in it.
func (p *project) findFile(path string) *file {
	var found *file
	for _, f := range p.visibleFiles() {
		if filepath.Base(f.name) != filepath.Base(path) {
			continue
		}
		name := absolute(f.name)
		if name == filepath.Join(f.project.dir, path) {
			return f
		}
		if found == nil && strings.HasSuffix(filepath.ToSlash(name), "/"+path) {
			found = f
		}
	}
	return found
}

// link compiles the ESQL that the project can see.
func (p *project) link() *esql.Program {
	if p.program == nil {
		p.program = linkFiles(slices.DeleteFunc(p.visibleFiles(), func(f *file) bool { return !hasType(f.name, ".esql") }))
	}
	return p.program
}

func linkFiles(files []*file) *esql.Program {
	var sources []esql.Source
	for _, f := range files {
		sources = append(sources, esql.Source{File: f.name, Text: []byte(f.text)})
	}
	return esql.Link(sources, esql.Options{})
}

// findPolicy finds an aggregation policy in the named project, or in any if projectName is empty.
func (w *workspace) findPolicy(projectName, name string) *element {
	for _, f := range w.files {
		inProject := projectName == "" || projectName == f.project.name || projectName == filepath.Base(filepath.Dir(f.name))
		if policy := f.project.policies[name]; policy != nil && inProject {
			return policy
		}
	}
	return nil
}
