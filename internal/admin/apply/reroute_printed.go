package apply

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// A printed plan may be passed to runmqsc, which has no pause and no switch.

// prepareForRunmqsc warns of that. If runmqsc would do harm even without traffic, it turns the commands into comments.
// instead names the command that runs the plan safely.
func (s *Service) prepareForRunmqsc(steps []*step, instead string, report *Report) {
	paused := slices.DeleteFunc(slices.Clone(steps), func(next *step) bool { return !next.paused })
	deletesSub := false
	for _, next := range paused {
		deletesSub = deletesSub || next.command.Verb == "DELETE" && next.command.Object == "SUB"
		harm := ""
		switch {
		case next.keptMessages > 0:
			harm = fmt.Sprintf("runmqsc would discard the messages of its managed queue (%d)", next.keptMessages)
		case deletesSub && next.subsQueue != nil && s.retainedMayOverflow(next.createdSub, next.subsQueue):
			harm = "runmqsc would send it all its retained publications, which may not fit on its queue, after DELETE SUB has run"
		default:
			continue
		}
		report.NotForRunmqsc = true
		report.Warnings = append(report.Warnings, next.note(harm+", so all commands are comments; use "+instead))
	}
	switch {
	case report.NotForRunmqsc && !report.Failed(): // after a failure, Report.Script does this
		for _, next := range steps {
			next.text = "* " + strings.ReplaceAll(next.text, "\n", "\n* ")
		}
	case len(paused) > 1:
		report.Warnings = append(report.Warnings, paused[0].note("runmqsc would change the routes one by one, which can lose messages "+
			"that are put meanwhile; "+instead+" changes them together"))
	}
}

// queueOf returns the local queue or transmission queue of a subscription, as the steps so far define it, or nil.
func (p *planner) queueOf(sub *objdef.Def) *objdef.Def {
	d := p.scratch.Definition(qmgr.Key{Class: objdef.ClassQueue, Name: sub.Get("DEST")})
	if d != nil && d.Kind != "QLOCAL" {
		d = p.scratch.Definition(qmgr.Key{Class: objdef.ClassQueue, Name: cmp.Or(d.Get("TARGET"), d.Get("XMITQ"), d.Get("RQMNAME"))})
	}
	if d == nil || d.Kind != "QLOCAL" {
		return nil
	}
	return d
}

// retainedMayOverflow reports whether more retained publications match a subscription's topic than its queue has space for.
func (s *Service) retainedMayOverflow(sub, queue *objdef.Def) bool {
	filter, err := pubsub.ParseFilter(sub.SubExtra().Topic, qmgr.SubScheme(sub))
	if err != nil || sub.Yes("REQONLY") {
		return false
	}
	space := s.freeSpace(queue)
	for range s.manager.Topics().AllRetained(filter) {
		if space--; space < 0 {
			return true
		}
	}
	return false
}

// freeSpace returns how many more messages a local queue can take once it has a definition.
func (s *Service) freeSpace(queue *objdef.Def) int {
	space := int(queue.Int("MAXDEPTH"))
	if live := s.manager.Lookup(objdef.ClassQueue, queue.Name); live != nil && live.Queue != nil {
		space -= live.Queue.Use().Depth
	}
	return space
}
