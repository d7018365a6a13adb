package qmgr

import (
	"regexp"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// changingFields are those whose value can change while a message is on a queue.
var changingFields = regexp.MustCompile(`(?i)DeliveryCount|BackoutCount|Redelivered`)

// newSelectorScan returns nil unless there is a selector whose verdict on a message is final.
func newSelectorScan(od *mqi.OD, sel *selector.Selector) *index.SelectorScan {
	if sel == nil || changingFields.MatchString(od.SelectionString) {
		return nil
	}
	return new(index.SelectorScan)
}

// remembersRejected reports whether the get searches from the start of the queue without an index.
func (g *getting) remembersRejected() bool {
	t := g.match
	return g.h.scanned != nil && !t.ByMsgID && !t.ByCorrelID && !t.byToken && t.logical == nil && !t.Complete &&
		g.gmo.Options&mqi.MQGMO_BROWSE_NEXT == 0
}
