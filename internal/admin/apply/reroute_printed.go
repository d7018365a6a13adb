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
		case deletesSub && next.createdSub != nil && s.retainedMayOverflow(next.createdSub):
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

// retainedMayOverflow reports whether more retained publications match a subscription's topic than its present queue has space for.
func (s *Service) retainedMayOverflow(sub *objdef.Def) bool {
	filter, err := pubsub.ParseFilter(sub.SubExtra().Topic, qmgr.SubScheme(sub))
	dest := s.manager.Lookup(objdef.ClassQueue, sub.Get("DEST"))
	if dest != nil && dest.Queue == nil {
		dest = s.manager.Lookup(objdef.ClassQueue, cmp.Or(dest.Def().Get("TARGET"), dest.Def().Get("XMITQ"), dest.Def().Get("RQMNAME")))
	}
	if err != nil || sub.Yes("REQONLY") || dest == nil || dest.Queue == nil {
		return false
	}
	space := int(dest.Def().Int("MAXDEPTH")) - dest.Queue.Use().Depth
	for range s.manager.Topics().AllRetained(filter) {
		if space--; space < 0 {
			return true
		}
	}
	return false
}
