package executor

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/pubsub"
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

// clearedWithoutPublications is the reply to a global clear that has matched topics on which this queue manager retains nothing.
// It has removed n publications here, and has sent the clear for gone other topics.
func (x *Request) clearedWithoutPublications(n, gone int) *attr.Reply {
	reply := *x.Success(x.c.Name)
	if gone == 0 {
		reply.Note = "The matching topics have been cleared globally before, so nothing was sent. REFRESH QMGR TYPE(PROXYSUB) sends that again."
		return &reply
	}
	reply.Note = fmt.Sprintf("Cleared %s, and any copies on other queue managers for %s without a publication here. %s",
		english.Plural(n, "retained publication", ""), english.Plural(gone, "topic", ""), pubsub.WhenUnusedGo(x.m.QmgrDef().Int("TREELIFE")))
	return &reply
}
