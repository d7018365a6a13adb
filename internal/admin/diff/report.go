package diff

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// Report is what scripts would do. Its JSON form is the output of qmgrd diff --json.
type Report struct {
	QueueManager string    `json:"queueManager"`
	Commands     int       `json:"commands"`
	Changes      []Change  `json:"changes"`
	Failures     []Note    `json:"failures"`
	Warnings     []Note    `json:"warnings"`
	Uncertain    []Note    `json:"uncertain"` // commands whose effect may differ from the prediction
	NotRun       []Note    `json:"notRun"`    // commands that change no definition
	Discards     []Discard `json:"discards,omitempty"`
	Consequences []Note    `json:"consequences,omitempty"` // for authority, topics and the other members of a group

	NotInEffect []unapplied.Item `json:"notInEffect,omitempty"` // only for drift
}

func newReport(queueManager string) *Report {
	return &Report{QueueManager: queueManager, Changes: []Change{}, Failures: []Note{}, Warnings: []Note{}, Uncertain: []Note{}, NotRun: []Note{}}
}

// Place is where a command begins.
type Place struct {
	File string `json:"file"`
	Line int    `json:"line"`
}

func (p Place) String() string {
	if p.Line == 0 {
		return "not in the files"
	}
	return fmt.Sprintf("%s:%d", p.File, p.Line)
}

// Discard is a command that discards messages and changes no definition.
type Discard struct {
	Note
	Count  int  `json:"messagesDiscarded"`
	AtMost bool `json:"atMost,omitempty"`
}

// Note is what there is to say about one command.
type Note struct {
	Place
	Command  string   `json:"command"`
	Messages []string `json:"messages,omitempty"`
}

// Action is what happens to an object.
type Action string

// The actions.
const (
	Create Action = "create"
	Alter  Action = "change"
	Delete Action = "delete"
)

var signs = map[Action]string{Create: "+", Alter: "~", Delete: "-"}

// Change is the net change of an object or record. Its place is that of the last command that changes it.
type Change struct {
	Action Action `json:"action"`
	Type   string `json:"type"`
	Name   string `json:"name"`
	Group  bool   `json:"group,omitempty"` // the QSGDISP(GROUP) definition, which every member copies
	Place
	Messages   int         `json:"messagesDiscarded,omitempty"`
	Attributes []Attribute `json:"attributes"` // of a created or deleted object, those that differ from the product's defaults
}

// Attribute is a changed value.
type Attribute struct {
	Name  string `json:"name"`
	Old   string `json:"old"`
	New   string `json:"new"`
	Reset bool   `json:"reset,omitempty"` // by a REPLACE that does not name it
	// Diff is the change of ESQL source as a unified diff.
	Diff []string `json:"diff,omitempty"`
}

// ExitCode is 10 if a command would fail, 2 if there are or may be differences, and otherwise 0.
func (r *Report) ExitCode() int {
	switch {
	case len(r.Failures) > 0:
		return 10
	case len(r.Changes) > 0 || len(r.Uncertain) > 0 || unapplied.Count(r.NotInEffect) > 0:
		return 2
	}
	return 0
}

// WriteText writes the report for a terminal.
func (r *Report) WriteText(w io.Writer) error {
	out := bufio.NewWriter(w)
	line := func(format string, a ...any) { fmt.Fprintln(out, textfile.Escape(fmt.Sprintf(format, a...))) }
	count := map[Action]int{}
	for _, c := range r.Changes {
		count[c.Action]++
		for _, text := range c.Lines() {
			line("%s", text)
		}
	}
	for _, d := range r.Discards {
		line("! %s  %s", d.Command, d.Place)
		if d.AtMost {
			line("    messages discarded: at most %d", d.Count)
		} else {
			line("    messages discarded: %d", d.Count)
		}
	}
	for _, section := range []struct {
		title string
		notes []Note
	}{{"Would fail", r.Failures}, {"Warnings", r.Warnings}, {"Consequences", r.Consequences},
		{"Uncertain", r.Uncertain}, {"Not run", r.NotRun}} {
		for _, text := range Section(section.title, section.notes) {
			line("%s", text)
		}
	}
	for _, text := range unapplied.Section(r.NotInEffect) {
		line("%s", text)
	}
	switch {
	case r.ExitCode() == 0 && len(r.Discards) > 0:
		line("No definition would change, but messages would be discarded.")
	case r.ExitCode() == 0:
		line("No differences.")
	case r.ExitCode() == 2 && len(r.Changes)+len(r.Uncertain) == 0:
		line("The definitions match, but not all are in effect.")
	default:
		line("%d to create, %d to change, %d to delete, %d would fail, %d uncertain.",
			count[Create], count[Alter], count[Delete], len(r.Failures), len(r.Uncertain))
	}
	return out.Flush()
}

// Section returns the lines of notes under a title, or none if there are no notes. They are not yet safe for a terminal.
func Section(title string, notes []Note) (lines []string) {
	if len(notes) > 0 {
		lines = append(lines, title+":")
	}
	for _, n := range notes {
		lines = append(lines, fmt.Sprintf("  %s: %s", n.Place, n.Command))
		for _, m := range n.Messages {
			lines = append(lines, "    "+strings.ReplaceAll(m, "\n", " "))
		}
	}
	return lines
}

// Lines describes the change. The lines are not yet safe for a terminal.
func (c *Change) Lines() []string {
	lines := []string{fmt.Sprintf("%s %s  %s", signs[c.Action], c.title(), c.Place)}
	for _, a := range c.Attributes {
		lines = append(lines, a.lines(c.Action)...)
	}
	if c.Messages > 0 {
		lines = append(lines, fmt.Sprintf("    messages discarded: %d", c.Messages))
	}
	return lines
}

// title names the object much as MQSC does: CHANNEL(A) SDR.
func (c *Change) title() string {
	title := changelog.Title(c.Type, c.Name)
	if c.Group {
		title += " QSGDISP(GROUP)"
	}
	return title
}

func (a *Attribute) text(action Action) string {
	switch {
	case action == Create:
		return a.Name + "(" + a.New + ")"
	case action == Delete:
		return a.Name + "(" + a.Old + ")"
	case a.Reset:
		return fmt.Sprintf("%s(%s) -> %[1]s(%[3]s)  reset by REPLACE", a.Name, a.Old, a.New)
	}
	return fmt.Sprintf("%s(%s) -> %[1]s(%[3]s)", a.Name, a.Old, a.New)
}
