package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// Report is a plan, and how far it has run. Its JSON form is the output of qmgrd apply --json.
type Report struct {
	QueueManager string        `json:"queueManager"`
	Group        string        `json:"queueSharingGroup,omitempty"`
	Plan         []Step        `json:"plan"`
	Failures     []diff.Note   `json:"failures"`
	Warnings     []diff.Note   `json:"warnings"`
	NotRun       []diff.Note   `json:"notRun"`      // commands of the files that define nothing
	Left         []diff.Change `json:"left"`        // differences that the plan leaves
	NotInEffect  []Unapplied   `json:"notInEffect"` // after the plan
	DryRun       bool          `json:"dryRun,omitempty"`

	// NotForRunmqsc says that the commands of a dry run are comments, because runmqsc would do harm with them. A warning has the reason.
	NotForRunmqsc bool `json:"notForRunmqsc,omitempty"`

	// Instance is set by a Check. It tells running queue managers apart, which names and QMIDs do not do for copies of one image.
	Instance string `json:"instance,omitempty"`

	// MayBeIncomplete says that an undo's period has a crash, which can lose entries of the change log.
	MayBeIncomplete bool `json:"mayBeIncomplete,omitempty"`

	// NotStarted has the START commands that a failed run has left out, and that another apply does not run.
	NotStarted []string `json:"notStarted,omitempty"`

	NotRestored []string `json:"notRestored,omitempty"` // by an undo
	Undo        string   `json:"undo,omitempty"`        // the shell command that reverses a run; the caller sets it
}

// Unapplied is a definition that a plan does not put into effect.
type Unapplied struct {
	unapplied.Item
	// InFiles says that the files define the value that is not in effect. It is false for open instances.
	InFiles bool `json:"inFiles"`

	stopped bool // it is a listener or service that does not run; see startNew
}

func (r *Report) unappliedItems() (items []unapplied.Item) {
	for _, p := range r.NotInEffect {
		items = append(items, p.Item)
	}
	return items
}

// Step is one command of a plan.
type Step struct {
	Command string `json:"command"` // without passwords
	Done    bool   `json:"done"`
}

func newReport(queueManager string) *Report {
	return &Report{QueueManager: queueManager, Plan: []Step{}, Failures: []diff.Note{}, Warnings: []diff.Note{}, NotRun: []diff.Note{},
		Left: []diff.Change{}, NotInEffect: []Unapplied{}}
}

func (r *Report) list(steps []*step) {
	for _, s := range steps {
		r.Plan = append(r.Plan, Step{s.text, s.done})
	}
}

// Failed reports whether a command has failed, or would fail.
func (r *Report) Failed() bool { return len(r.Failures) > 0 }

// Done counts the commands that have run.
func (r *Report) Done() (n int) {
	for _, s := range r.Plan {
		if s.Done {
			n++
		}
	}
	return n
}

// ExitCode is 10 after a failure. It is 2 if the plan has commands that have not run, or if a dry run finds that something in the files
// would not be in effect. Otherwise it is 0.
func (r *Report) ExitCode() int {
	switch {
	case r.Failed():
		return 10
	case r.Done() < len(r.Plan), r.DryRun && slices.ContainsFunc(r.NotInEffect, func(p Unapplied) bool { return p.InFiles }):
		return 2
	}
	return 0
}

// remarks returns what there is to say beside the commands.
func (r *Report) remarks(failureTitle string) []string {
	lines := slices.Concat(diff.Section("Warnings", r.Warnings), diff.Section("Not run", r.NotRun))
	if len(r.Left) > 0 {
		lines = append(lines, "Differences that stay:")
	}
	for _, c := range r.Left {
		for _, line := range c.Lines() {
			lines = append(lines, "  "+line)
		}
	}
	lines = append(lines, unapplied.Section(r.unappliedItems())...)
	for _, text := range r.NotRestored {
		lines = append(lines, "Cannot restore "+text)
	}
	lines = append(lines, diff.Section(failureTitle, r.Failures)...)
	for i, line := range lines {
		lines[i] = strings.Replace(line, "  "+diff.Place{}.String()+": ", "  ", 1)
	}
	return lines
}

// Script returns the plan as MQSC, with everything else in comments. If a command would fail, the plan is in comments too.
func (r *Report) Script() string {
	var b strings.Builder
	for _, s := range r.Plan {
		if r.Failed() {
			comment(&b, strings.Split(s.Command, "\n")...)
		} else {
			b.WriteString(s.Command + "\n")
		}
	}
	comment(&b, r.remarks("Would fail")...)
	if !r.Failed() && len(r.Plan) == 0 && !r.MayBeIncomplete {
		comment(&b, r.withoutPlan())
	}
	return b.String()
}

// withoutPlan is the last line of a report that has no commands.
func (r *Report) withoutPlan() string {
	if unapplied.Count(r.unappliedItems()) > 0 {
		return "No command to run, but not all definitions are in effect."
	}
	return "Nothing to change."
}

func comment(b *strings.Builder, lines ...string) {
	for _, line := range lines {
		b.WriteString("* " + textfile.Escape(line) + "\n")
	}
}

// Text describes a run for a terminal.
func (r *Report) Text() string {
	var lines []string
	for _, s := range r.Plan {
		if s.Done {
			lines = append(lines, strings.Split(s.Command, "\n")...)
		}
	}
	switch done := r.Done(); {
	case r.Failed() && done == 0:
		lines = append(append(lines, r.remarks("Refused")...), "Nothing was changed.")
	case r.Failed():
		lines = append(append(lines, r.remarks("Failed")...),
			fmt.Sprintf("Only the commands above have run, %d of %d. Remove the cause, and apply again.", done, len(r.Plan)))
		if len(r.NotStarted) > 0 {
			lines = append(lines, "That will not start the following objects, so then run these commands with runmqsc:")
		}
		for _, command := range r.NotStarted {
			lines = append(lines, "  "+command)
		}
	case done == 0:
		lines = append(r.remarks(""), r.withoutPlan())
	default:
		lines = append(append(lines, r.remarks("")...), fmt.Sprintf("Applied. Commands run: %d.", done))
	}
	if r.Undo != "" {
		lines = append(lines, "To undo it: "+r.Undo)
	}
	for i, line := range lines {
		lines[i] = textfile.Escape(line) + "\n"
	}
	return strings.Join(lines, "")
}
