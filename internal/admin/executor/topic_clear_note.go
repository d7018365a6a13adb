package executor

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// cleared is the reply to a CLEAR TOPICSTR that has removed n publications. The hints depend only on the command, because its
// user may not be allowed to display topics.
func (x *Request) cleared(filter *pubsub.Filter, n int) *attr.Reply {
	reply, name := *x.Success(x.c.Name), x.c.Name
	_, literal := filter.Literal()
	none, then := "No retained publication matched on this queue manager. ", pubsub.WhenUnusedGo(x.m.QmgrDef().Int("TREELIFE"))
	switch {
	case n == 1:
		reply.Note = "Cleared 1 retained publication. " + then
	case n > 1:
		reply.Note = fmt.Sprintf("Cleared %d retained publications. %s", n, then)
	case filter.ByApplication():
		reply.Note = none + "Check the pattern, and compare APPLNAME with ADDED BY of qmgrd topics. Without quotes, it is folded to upper case."
	case name == strings.ToUpper(name) && name != strings.ToLower(name):
		reply.Note = none + "A topic string without quotes is folded to upper case."
	case literal:
		reply.Note = none + "To clear the topics below a topic too, end its string with /#."
	default:
		reply.Note = none + `Check the spelling and the case; \tree lists the branches.`
	}
	return &reply
}

// clearedGlobally is the reply to a global clear that has removed n publications here, and is sent for gone topics that had none.
func (x *Request) clearedGlobally(filter *pubsub.Filter, topics qmgr.KnownTopics, n, gone int) *attr.Reply {
	reply := x.cleared(filter, n)
	switch {
	case gone > 0:
		reply.Note += fmt.Sprintf(" The clear also goes to the other queue managers for %s without a publication here.",
			english.Plural(gone, "topic", ""))
	case topics.Empty() && topics.Repeated && !x.patternHasPublications():
		reply.Note = "The matching topics have been cleared globally before, so nothing was sent."
	case topics.Empty():
		return command.WithWarnings(reply, []attr.Message{{ID: msgNothingMatched}})
	}
	return reply
}

// patternHasPublications reports whether the pattern of a CLEAR TOPICSTR matches a publication of any application.
func (x *Request) patternHasPublications() bool {
	selection := x.clearSelection()
	selection.Application = ""
	filter, err := selection.Filter()
	return err == nil && x.m.Subscriptions().CountRetained(filter) > 0
}
