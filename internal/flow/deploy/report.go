// Package deploy turns MQSC scripts into the plan of a deployment, by trying them on an executor.Scratch. It also has the request
// and the report of qmgrd flow deploy. Package flow carries a plan out.
package deploy

import (
	"fmt"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Request is the body of POST /qmgrd/deploy.
type Request struct {
	Scripts []diff.Script `json:"scripts"`
	Force   bool          `json:"force,omitempty"` // even if aggregations are left without a fan-in, or an input without output

	// OnlyCheck reports the errors, and changes nothing.
	OnlyCheck bool `json:"-"`
	// After, with OnlyCheck, has commands that will have run before the deployment. The caller has checked them.
	After []*attr.Command `json:"-"`
	// Audit, if set, wraps the executor that is given each command of the scripts.
	Audit func(mqsc.Executor) mqsc.Executor `json:"-"`
}

// ChecksOnlyAfter reports whether the request has no scripts, and asks only for the objections to the commands in After.
func (r Request) ChecksOnlyAfter() bool { return r.OnlyCheck && len(r.Scripts) == 0 }

// Report is the outcome of a deployment. If it has errors, no flow was changed.
type Report struct {
	Errors   []string      `json:"errors,omitempty"`
	Warnings []string      `json:"warnings,omitempty"`
	Notes    []string      `json:"notes,omitempty"` // as from START FLOW
	Applied  int           `json:"applied"`         // commands for other objects, such as queues, which an error does not undo
	Flows    []Flow        `json:"flows,omitempty"`
	Pause    time.Duration `json:"pauseNanoseconds"` // from the first stop to the last start

	unlistedErrors, unlistedWarnings int
}

// maxListed limits the errors of a report, and its warnings. One more entry counts the others.
const maxListed = 1000

// Flow is a flow that the deployment has changed.
type Flow struct {
	Name  string `json:"name"`
	State string `json:"state"` // running, stopped or deleted
}

// Failed reports whether there is an error.
func (r *Report) Failed() bool { return len(r.Errors) > 0 }

// Add adds an error, or else a warning.
func (r *Report) Add(isError bool, format string, args ...any) {
	list, unlisted := &r.Warnings, &r.unlistedWarnings
	if isError {
		list, unlisted = &r.Errors, &r.unlistedErrors
	}
	if len(*list) < maxListed {
		*list = append(*list, fmt.Sprintf(format, args...))
		return
	}
	*unlisted++
	*list = append((*list)[:maxListed], fmt.Sprintf("%d more are not listed", *unlisted))
}

func (r *Report) addNote(isError bool, note diff.Note, messages ...string) {
	for _, message := range messages {
		r.Add(isError, "%s: %s: %s", note.Place, note.Command, strings.ReplaceAll(message, "\n", " "))
	}
}

// Lines returns the report for a terminal.
func (r *Report) Lines() (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, textfile.Escape(fmt.Sprintf(format, args...))) }
	for _, text := range r.Notes {
		add("Note: %s", text)
	}
	for _, text := range r.Warnings {
		add("Warning: %s", text)
	}
	for _, text := range r.Errors {
		add("Error: %s", text)
	}
	for _, f := range r.Flows {
		add("Flow %s is %s.", f.Name, f.State)
	}
	switch {
	case r.Failed() && r.Applied > 0:
		add("No flow was changed, but %d commands for other objects have run.", r.Applied)
	case r.Failed():
		add("Nothing was changed.")
	default:
		add("Deployed, with a pause of %d ms.", r.Pause.Milliseconds())
	}
	return lines
}
