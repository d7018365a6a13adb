package fap

import (
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// openGroups are the message groups and segmented messages that a client has begun to put or get in logical order. A move
// would leave their parts on two queue managers, where they never become complete.
type openGroups struct {
	mu  invariants.Ranked[invariants.Leaf]
	ids map[groupUse]bool
}

type groupUse struct {
	id  mqi.ID
	put bool
}

// note records a message that was put or got in logical order.
func (g *openGroups) note(md *mqi.MD, put bool) {
	unfinished := md.MsgFlags&(mqi.MQMF_MSG_IN_GROUP|mqi.MQMF_LAST_MSG_IN_GROUP) == mqi.MQMF_MSG_IN_GROUP ||
		md.MsgFlags&(mqi.MQMF_SEGMENT|mqi.MQMF_LAST_SEGMENT) == mqi.MQMF_SEGMENT
	g.mu.Lock()
	defer g.mu.Unlock()
	switch use := (groupUse{md.GroupID, put}); {
	case !unfinished:
		delete(g.ids, use)
	case g.ids == nil:
		g.ids = map[groupUse]bool{use: true}
	case len(g.ids) < maxRequests: // abandoned groups stay
		g.ids[use] = true
	}
}

func (g *openGroups) any() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.ids) > 0
}
