package flowimport

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	loader "github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// scriptChecker collects the flows and ESQL that an MQSC script defines. Other commands are checked for syntax only.
type scriptChecker struct {
	*workspace
	variables map[string]string
	flows     map[string]*scriptFlow
	sources   map[string]*file
	programs  []*esql.Program // keeps their code in the compiler for the next flow
}

type scriptFlow struct {
	graph.Graph
	patterns  []string // of the ESQL attribute
	positions map[string]Position
	earlier   bool // an earlier script has defined it
	checked   bool // and no script has added to it since
}

// checkScripts checks scripts as if they ran one after another.
func checkScripts(scripts []loader.Script, variables map[string]string) (Problems, error) {
	s := &scriptChecker{newWorkspace(), variables, map[string]*scriptFlow{}, map[string]*file{}, nil}
	for _, script := range scripts {
		if err := s.readScript(script.Name, script.Text); err != nil {
			return nil, err
		}
		s.checkDefinitions()
	}
	return s.problems, nil
}

func (s *scriptChecker) readScript(path string, data []byte) error {
	reader := mqsc.NewReader(mqsc.Substitute(bytes.NewReader(data), s.variables), nil)
	for {
		line, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		for _, source := range line.Commands {
			s.command(path, source)
		}
	}
}

// checkDefinitions ends a script. Its flows and ESQL stay defined for the next one.
func (s *scriptChecker) checkDefinitions() {
	for _, f := range s.flows {
		if !f.checked {
			s.validate(f)
		}
		f.earlier, f.checked = true, true
	}
	for _, f := range s.sources {
		if faults, ok := errors.AsType[esql.Faults](esql.CheckSyntax(esql.Source{File: f.name, Text: []byte(f.text)})); ok {
			s.problems.addFaults(faults, false)
		}
	}
}

func (s *scriptChecker) command(path string, source *mqsc.Source) {
	if mqsc.IsEnd(source.Text) {
		return
	}
	c, err := mqsc.ParseSource(source)
	if err != nil {
		s.problems.errorf(Position{path, err.Line, err.Col}, "%s", err.Text)
		return
	}
	line, column := source.Place(0)
	at, attrs := Position{path, line, column}, properties{}
	for _, p := range c.Params {
		attrs[p.Key] = p.Val
	}
	s.forgetIfAltered(at, c, attrs)
	switch {
	case !slices.Contains([]string{"ESQL", "FLOW", "FNODE", "FWIRE"}, c.Object):
	case c.Verb == "ALTER", attrs["LIKE"] != "":
		s.problems.warnf(at, "the effect of ALTER and LIKE is not checked")
	case c.Verb != "DEFINE":
	case c.Object == "ESQL":
		s.defineESQL(at, c.Name, attrs)
	case c.Object == "FLOW":
		instances, _ := strconv.Atoi(attrs["ADDINST"]) // 0 if absent
		s.flows[c.Name] = &scriptFlow{graph.Graph{Name: c.Name, Instances: instances},
			strings.Split(cmp.Or(attrs["ESQL"], "*"), attr.ListSep), map[string]Position{"": at}, false, false}
	default:
		s.definePart(at, c, attrs)
	}
}

// forgetIfAltered stops checking a flow of an earlier script at a command whose effect is not followed. The result would be a guess.
func (s *scriptChecker) forgetIfAltered(at Position, c *attr.Command, attrs properties) {
	name := cmp.Or(attrs["FLOW"], c.Name)
	alters := c.Verb == "ALTER" || c.Verb == "DELETE" || attrs["LIKE"] != ""
	if f := s.flows[name]; f == nil || !f.earlier || !alters || !slices.Contains([]string{"FLOW", "FNODE", "FWIRE"}, c.Object) {
		return
	}
	if !s.flows[name].checked {
		s.problems.warnf(at, "what this script has added to flow %s is not checked, because it also alters that flow", name)
	}
	delete(s.flows, name)
}

func (s *scriptChecker) defineESQL(at Position, name string, attrs properties) {
	if inline, ok := attrs["SOURCE"]; ok {
		text, err := mqsc.UnescapeSource(inline)
		if err != nil {
			s.problems.errorf(at, "%v", err)
		}
		s.sources[name] = &file{name: cmp.Or(attrs["SRCFILE"], name), text: string(text)}
		return
	}
	path := attrs["SRCFILE"]
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(at.File), path)
	}
	if err := s.loadFile(path, true); err != nil {
		s.problems.errorf(at, "%v", err)
		return
	}
	s.sources[name] = s.byPath[absolute(path)]
}

// definePart adds a node or wire to its flow.
func (s *scriptChecker) definePart(at Position, c *attr.Command, attrs properties) {
	name := cmp.Or(take(attrs, "FLOW"), c.Name)
	f := s.flows[name]
	if f == nil {
		s.problems.warnf(at, "not checked, because the scripts do not define flow %s, or have altered it", name)
		return
	}
	f.checked = false
	switch {
	case c.Object == "FWIRE":
		wire := graph.Wire{From: attrs["FROM"], FromTerm: cmp.Or(attrs["FTERM"], "OUT"), To: attrs["TO"], ToTerm: cmp.Or(attrs["TTERM"], "IN")}
		if attrs["REPLACE"] != "YES" || !slices.Contains(f.Wires, wire) {
			f.Wires = append(f.Wires, wire)
		}
	default:
		replace := take(attrs, "REPLACE") == "YES"
		if _, exists := f.positions[c.Name]; exists && !replace {
			s.problems.errorf(at, "node %s is already defined", c.Name)
		} else if exists {
			f.Nodes = slices.DeleteFunc(f.Nodes, func(n graph.Node) bool { return n.Name == c.Name })
		}
		f.Nodes, f.positions[c.Name] = append(f.Nodes, graph.Node{Name: c.Name, Type: take(attrs, "NTYPE"), Attrs: attrs}), at
	}
}

func (s *scriptChecker) validate(f *scriptFlow) {
	var files []*esql.File
	for _, name := range slices.Sorted(maps.Keys(s.sources)) {
		if slices.ContainsFunc(f.patterns, func(pattern string) bool {
			prefix, generic := strings.CutSuffix(pattern, "*")
			return name == pattern || generic && strings.HasPrefix(name, prefix)
		}) {
			files = append(files, s.sources[name].source(&s.compiler, name+" "+s.sources[name].text))
		}
	}
	program := s.compiler.Link(files)
	s.programs = append(s.programs, program)
	s.problems.addFaults(program.Advice(), true)
	s.problems.addFindings(f.Validate(graph.Options{FindModule: program.Find, Compat: true}), f.positions)
	s.problems.addDeadEnds(&f.Graph, f.positions)
}
