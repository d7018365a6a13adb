package diff

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// maxConsequences is how many lines Service.Consequences returns.
const maxConsequences = 20

// Consequences is what one command would do beyond what it names. The console and the shell show it as it is.
type Consequences struct {
	Lines   []string `json:"consequences"`
	Refusal []string `json:"refusal,omitempty"` // if the command would fail now
}

// Consequences tries one command as Predict does, and returns the same sentences. It leaves out the objects that id may not display.
// The caller has checked that id has DSP on the queue manager.
func (s *Service) Consequences(ctx context.Context, id auth.Identity, c *attr.Command) (_ *Consequences, err error) {
	const hiddenLine = "The command concerns objects that you may not display."
	// Other commands, with LIKE or TOQLOCAL, could reveal an object that the user may not display.
	if c.Verb != "DELETE" && c.Verb != "ALTER" && (c.Verb != "SET" || c.Object != "AUTHREC") {
		return nil, errors.New("only DELETE, ALTER and SET AUTHREC can be tried alone; use qmgrd diff for other commands")
	}
	if !s.needsTrial(c) {
		return &Consequences{Lines: []string{}}, nil
	}
	viewer := executor.NewViewer(s.manager, id)
	if !viewer.Sees(c.Kind, c.Name) {
		return &Consequences{Lines: []string{hiddenLine}}, nil
	}
	if err := s.takeTurn(ctx); err != nil {
		return nil, err
	}
	defer s.endTurn()
	t, err := s.trialOnCopy(id)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, t.scratch.Close()) }()
	outcome := t.scratch.Try(ctx, c, t.id)
	if outcome.Reply.Failed() {
		return &Consequences{Lines: []string{}, Refusal: Problems(outcome.Reply)}, nil
	}
	for _, change := range outcome.Changes {
		t.follow(change, c, Place{})
	}
	hidden := false
	t.hides = func(d *objdef.Def) bool {
		hides := !viewer.Sees(d.Kind, d.Name)
		hidden = hidden || hides
		return hides
	}
	t.warnOfMissingNames()
	t.noteConsequences(ctx)
	lines := linesOf(t.report)
	if hidden {
		lines = append(lines, hiddenLine)
	}
	return &Consequences{Lines: lines}, ctx.Err()
}

// needsTrial reports whether a command can have consequences. The others are spared the copy of all definitions.
func (s *Service) needsTrial(c *attr.Command) bool {
	if c.Verb != "ALTER" {
		return c.Object != "SUB" // no definition names a subscription, and it has no authority records
	}
	if o := s.manager.Lookup(objdef.ClassOf(c.Kind), c.Name); o != nil {
		if d := o.Def(); d != nil && d.Get("QSGDISP") == "COPY" {
			return true
		}
	}
	return slices.ContainsFunc(c.Params, func(p attr.Param) bool { return namesAnObject(p.Key) })
}

// linesOf returns the first warnings and consequences of a report, made safe for a terminal.
func linesOf(r *Report) []string {
	lines := []string{}
	for _, note := range r.Warnings {
		lines = append(lines, note.Command+": "+note.Messages[0]+".")
	}
	for _, note := range r.Consequences {
		lines = append(lines, note.Messages...)
	}
	if more := len(lines) - maxConsequences; more > 0 {
		lines = append(lines[:maxConsequences], fmt.Sprintf("qmgrd diff lists %d more.", more))
	}
	for i, line := range lines {
		lines[i] = textfile.Escape(line)
	}
	return lines
}

// noteConsequences reports what follows from each net change. It compares the scratch with the live queue manager.
func (t *trial) noteConsequences(ctx context.Context) {
	var authority *authorityChange
	for _, h := range t.order {
		if ctx.Err() != nil {
			return
		}
		d := cmp.Or(h.before, h.after)
		sameKind := h.before != nil && h.after != nil && h.before.Kind == h.after.Kind
		if d == nil || h.key.group || sameKind && len(differences(h.before, h.after)) == 0 {
			continue
		}
		var messages []string
		if t.changesOnlyCopy(h) {
			messages = append(messages, fmt.Sprintf("Only the copy on %s changes, until the group's definition next changes. "+
				"To change it on every member, add QSGDISP(GROUP).", t.report.QueueManager))
		}
		deletesTopic := d.Kind == "TOPIC" && h.after == nil
		if authority == nil && (deletesTopic || d.Kind == "AUTHREC") {
			authority = t.compareAuthority()
		}
		switch {
		case deletesTopic:
			messages = append(append(messages, t.inheritance(d)), authority.ofDeletedTopic(ctx, d)...)
		case h.after == nil && objdef.ClassOf(d.Kind) == objdef.ClassQueue:
			messages = append(messages, ofDeletedQueue(d)...)
		case d.Kind == "AUTHREC":
			messages = authority.ofRecord(ctx, h)
		}
		if len(messages) > 0 {
			title := changelog.Title(string(d.Kind), changelog.NameOf(d))
			t.report.Consequences = append(t.report.Consequences, Note{h.place, title, messages})
		}
	}
}

func (t *trial) changesOnlyCopy(h *history) bool {
	return h.before != nil && h.before.Get("QSGDISP") == "COPY" && t.objects[objectKey{h.key.Key, true}] == nil
}

// inheritance says what takes the place of a deleted topic object.
func (t *trial) inheritance(topic *objdef.Def) string {
	var settings []string
	for _, a := range differences(topic, nil) {
		if a.Name != "TOPICSTR" && a.Name != "DESCR" && a.Name != "QSGDISP" {
			settings = append(settings, a.text(Delete))
		}
	}
	name := topic.Get("TOPICSTR")
	parent := t.scratch.Manager().Subscriptions().TopicPath(name)[0]
	source := "TOPIC(" + parent + ")"
	if o := t.scratch.Manager().Lookup(objdef.ClassTopic, parent); o == nil || parent == topic.Name {
		source = "the built-in defaults"
	} else if t.hides(o.Def()) {
		source = "the topic object above it"
	}
	text := fmt.Sprintf("Topic '%.200s' takes its attributes from %s", name, source)
	if name == "" {
		text = "The root of the topic tree takes its attributes from " + source
	}
	if len(settings) > 0 {
		text += " instead of " + strings.Join(settings, " ")
	}
	return text + "."
}
