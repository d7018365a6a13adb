package flowrun

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// The account of --steps: what each node or statement has added, changed and removed.

const (
	maxFields      = 10_000    // of one tree
	maxAccountWork = 3_000_000 // the fields that a run lists in all; each listing counts as at least minListing
	minListing     = 10
	manyFields     = 10 // of a header that is added or removed, above which they are only counted
)

// account is the state of a thread for one message.
type account struct {
	frames      []*frame     // the nodes on the call stack
	sent        []esql.Field // what the innermost node was given, without the Environment
	environment []esql.Field // as it was last shown
}

type frame struct {
	node     string
	lines    []string // of its ESQL, until a step shows them
	detailed bool     // those lines show its changes
	passedOn bool
}

func (t *thread) Enter(node string) (leave func()) {
	if t.Steps == NoSteps {
		return func() {}
	}
	f := &frame{node: node}
	t.frames = append(t.frames, f)
	return func() {
		t.frames = t.frames[:len(t.frames)-1]
		if !f.passedOn {
			t.addStep(node+" passes nothing on", f.lines)
		} else if len(f.lines) > 0 {
			t.addStep(node+" returns", f.lines)
		}
	}
}

func (t *thread) Propagate(node, terminal string, wired bool, trees flow.Trees) (leave func()) {
	if t.Steps == NoSteps {
		return func() {}
	}
	f, received := t.frames[len(t.frames)-1], t.sent
	t.sent = t.listTrees(trees)
	lines := f.lines
	if !f.detailed || terminal == "FAILURE" {
		lines = append(changes(received, t.sent), lines...)
	}
	lines = append(lines, t.environmentChanges(trees.Environment)...)
	f.lines, f.passedOn = nil, true
	if !wired {
		terminal += " (not wired)"
	}
	t.addStep(node+" -> "+terminal, lines)
	return func() { t.sent = received }
}

func (t *thread) addStep(head string, lines []string) {
	for i, line := range lines {
		lines[i] = textfile.Escape(line)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.accountBudget > 0 {
		t.addLocked(&entry{head: t.flow + " " + head, lines: lines})
	}
}

func (m *module) accountStatement(at esql.Line) {
	f, before := m.frames[len(m.frames)-1], m.output
	m.output = m.listTrees(flow.Trees{Root: m.run.OutputRoot, LocalEnvironment: m.run.OutputLocalEnvironment,
		ExceptionList: m.run.OutputExceptionList})
	lines := append(changes(before, m.output), m.environmentChanges(m.run.Environment)...)
	if f.passedOn && len(f.lines) == 0 && len(m.output) <= 1 { // PROPAGATE has cleared the output
		lines = slices.DeleteFunc(lines, func(line string) bool { return line[0] == '-' })
	}
	for _, line := range lines {
		f.lines = append(f.lines, fmt.Sprintf("%s:%d  %s", at.File, at.Number, line))
	}
	f.detailed = true
}

func (m *module) accountMiss(miss esql.Miss) {
	if m.Steps != NoSteps {
		f := m.frames[len(m.frames)-1]
		f.lines = append(f.lines, fmt.Sprintf("%s:%d  ? %s", miss.File, miss.Number, miss.Text))
	}
}

func (t *thread) environmentChanges(environment *esql.Node) []string {
	before := t.environment
	t.environment = t.listTree(environment, "Environment.")
	return changes(before, t.environment)
}

func (t *thread) listTrees(trees flow.Trees) []esql.Field {
	return slices.Concat(t.listTree(trees.Root, ""), t.listTree(trees.LocalEnvironment, "LocalEnvironment."),
		t.listTree(trees.ExceptionList, "ExceptionList."))
}

// listTree returns nothing once the run has used up its budget.
func (t *thread) listTree(root *esql.Node, start string) []esql.Field {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.accountBudget <= 0 {
		return nil
	}
	fields := esql.Fields(root, start, func(uri string) string { return t.prefixes[uri] }, maxFields+1)
	if len(fields) > maxFields {
		mark := fmt.Sprintf("only the first %d fields are compared", maxFields)
		fields[maxFields] = esql.Field{Path: start + "*", Mark: mark, IsLeaf: true}
	}
	if t.accountBudget -= max(len(fields), minListing); t.accountBudget <= 0 {
		t.addLocked(&entry{head: fmt.Sprintf("the steps end here, after comparing %d fields", maxAccountWork)})
	}
	return fields
}

// changes lists what was removed (-), added (+) and changed (~). A removed folder, and a whole added header, take one line.
func changes(before, after []esql.Field) (lines []string) {
	old, kept := make(map[string]esql.Field, len(before)), make(map[string]bool, len(after))
	for _, f := range before {
		old[f.Path] = f
	}
	for _, f := range after {
		kept[f.Path] = true
	}
	for i := 0; i < len(before); i++ {
		if !kept[before[i].Path] {
			lines = append(lines, "- "+before[i].Path)
			i += descendants(before[i:])
		}
	}
	others := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.HasPrefix(line, "- Properties.") })
	if removed := len(lines) - len(others); removed > manyFields {
		lines = slices.Insert(others, 0, fmt.Sprintf("- Properties.* (%d fields)", removed))
	}
	for i := 0; i < len(after); i++ {
		f := after[i]
		was, existed := old[f.Path]
		switch {
		case !existed && isStandardHeader(f) && descendants(after[i:]) > manyFields:
			lines = append(lines, fmt.Sprintf("+ %s (%d fields)", f.Path, descendants(after[i:])))
			i += descendants(after[i:])
		case !existed && (f.String() != f.Path || f.IsLeaf && f.Path != "Properties"):
			lines = append(lines, "+ "+f.String())
		case existed && (f.Value != was.Value || f.IsNull != was.IsNull):
			lines = append(lines, "~ "+f.String())
		}
	}
	return lines
}

// descendants counts those of the first field.
func descendants(fields []esql.Field) (count int) {
	for count+1 < len(fields) && fields[count+1].Depth > fields[0].Depth {
		count++
	}
	return count
}

func isStandardHeader(f esql.Field) bool {
	name := f.Path[strings.LastIndexByte(f.Path, '.')+1:]
	return name == "MQMD" || name == "Properties"
}
