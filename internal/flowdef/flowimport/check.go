package flowimport

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	loader "github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// IsScript reports whether a path is that of an MQSC script.
func IsScript(path string) bool { return hasType(path, ".mqsc") }

// IsScriptFolder reports whether a path is a folder with MQSC scripts, and without the flows or archives of a toolkit project.
func IsScriptFolder(path string) bool {
	if !loader.IsFolder(path) {
		return false
	}
	scripts, err := loader.ScriptsIn(path)
	onlyScripts := err == nil && len(scripts) > 0
	_ = filepath.WalkDir(path+string(filepath.Separator), func(name string, _ fs.DirEntry, _ error) error { // load reports errors
		if onlyScripts = onlyScripts && !isProjectFile(name); !onlyScripts {
			return fs.SkipAll
		}
		return nil
	})
	return onlyScripts
}

// Check checks MQSC scripts with the values of their variables, and the ESQL files, flow files, folders and archives at paths. It returns
// the number of files checked. The error means that the input could not be read.
func Check(scripts []loader.Script, variables map[string]string, paths ...string) (problems Problems, files int, err error) {
	w, err := load(paths...)
	if err != nil {
		return nil, 0, err
	}
	problems, files = w.check()
	found, err := checkScripts(scripts, variables)
	if err != nil {
		return nil, 0, err
	}
	problems, files = append(problems, found...), files+len(scripts)
	if files == 0 {
		return nil, 0, fmt.Errorf("no ESQL or flow file in %s", strings.Join(paths, ", "))
	}
	return problems.sorted(), files, nil
}

func (w *workspace) check() (problems Problems, files int) {
	problems = w.problems
	flows := w.convertAll()
	for _, f := range flows {
		problems = append(problems, f.Problems...)
	}
	var unreached Problems // listed last, so that an error takes precedence over the same warning
	for _, f := range w.files {
		if !f.selected || !hasType(f.name, sourceTypes...) {
			continue
		}
		files++
		switch {
		case hasType(f.name, ".esql"):
			unreached.addFileFaults(f.project.link(), f)
			if len(flows) == 0 {
				problems.addModuleFaults(f)
			}
		case w.parseFlow(f).isSubflow() && !w.parseFlow(f).inlined:
			problems = append(problems, w.convert(w.parseFlow(f), objectName(stem(f.name))).Problems...)
		}
	}
	return slices.Concat(problems, unreached, w.unappliedOverrides()), files
}

// addFileFaults reports the errors and the advice for a file. Unsupported features are only warnings here.
func (p *Problems) addFileFaults(program *esql.Program, f *file) {
	for _, fault := range slices.Concat(program.Faults(), program.Advice()) {
		if fault.File == f.name {
			p.addFaults(esql.Faults{fault}, fault.Kind != esql.SemanticFault && fault.Kind != esql.SyntaxFault)
		}
	}
}

// addModuleFaults assumes that every COMPUTE and FILTER module in a file is run by a node.
func (p *Problems) addModuleFaults(f *file) {
	for _, m := range f.project.link().Modules() {
		if m.File() == f.name && !m.Database {
			p.addFaults(m.Faults(), false)
			p.addFaults(m.Warnings(), true)
		}
	}
}
