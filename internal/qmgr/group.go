package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/qmgr/mdcheck"
)

// Groups and segments in logical order (MQPMO_LOGICAL_ORDER, MQGMO_LOGICAL_ORDER). The handle remembers where it is in a
// group, and in a logical message that comes in segments.

// groupPos is a handle's place. The zero value is outside of groups and logical messages.
type groupPos struct {
	index.GroupPosition
	lastMsg bool // the logical message is the group's last
	pers    int32
	sync    bool
}

// unfinished is the reason for leaving what was begun: 0 when nothing was.
func (g *groupPos) unfinished() mqi.RC {
	switch {
	case g.InMsg:
		return mqi.MQRC_INCOMPLETE_MSG
	case g.InGroup:
		return mqi.MQRC_INCOMPLETE_GROUP
	}
	return 0
}

// astray is the reason, for a warning, of a put or get that is not in the logical order that has been begun: for a message of a group,
// or a segment, that it is not like those before.
func (g *groupPos) astray(md *mqi.MD, sync bool) mqi.RC {
	if member := md.Version >= 2 && md.MsgFlags&(mdcheck.GroupFlags|mdcheck.SegmentFlags) != 0; member && g.Inside() {
		switch {
		case g.pers != md.Persistence:
			return mqi.MQRC_INCONSISTENT_PERSISTENCE
		case g.sync != sync:
			return mqi.MQRC_INCONSISTENT_UOW
		}
	}
	return g.unfinished()
}

// putInGroup gives a message of n bytes its place in the handle's group. It returns the state after the put, and a warning or
// a failure.
func (m *Manager) putInGroup(g groupPos, md *mqi.MD, n int, logical, sync bool) (after groupPos, warn, fail mqi.RC) {
	if !logical {
		return g, g.astray(md, sync), 0
	}
	if md.Version < 2 {
		return g, 0, mqi.MQRC_WRONG_MD_VERSION
	}
	inGroup, segment := md.MsgFlags&mdcheck.GroupFlags != 0, md.MsgFlags&mdcheck.SegmentFlags != 0
	last := md.MsgFlags&mqi.MQMF_LAST_MSG_IN_GROUP != 0
	switch {
	case g.InMsg && (!segment || inGroup != (g.InGroup || g.lastMsg) || last != g.lastMsg):
		return g, 0, mqi.MQRC_INCOMPLETE_MSG // what a message is in its group does not change within it
	case g.InGroup && !inGroup:
		return g, 0, mqi.MQRC_INCOMPLETE_GROUP
	case !inGroup && !segment:
		md.MsgSeqNumber, md.Offset = 1, 0
		return g, 0, 0
	case g.Inside() && g.pers != md.Persistence:
		return g, 0, mqi.MQRC_INCONSISTENT_PERSISTENCE
	case g.Inside() && g.sync != sync:
		return g, 0, mqi.MQRC_INCONSISTENT_UOW
	}
	if !g.Inside() {
		g = groupPos{GroupPosition: index.GroupPosition{ID: m.newID("AMQ ")}, pers: md.Persistence, sync: sync}
	}
	if !g.InMsg {
		g.Seq++
		g.Offset = 0
	}
	md.GroupID, md.MsgSeqNumber, md.Offset = g.ID, g.Seq, g.Offset
	p := index.Part{Group: g.ID, Seq: g.Seq, Offset: g.Offset, Flags: md.MsgFlags, Size: int32(n)}
	g.pass(&p)
	return g, 0, 0
}

// pass moves the place behind a message.
func (g *groupPos) pass(p *index.Part) {
	last := p.LastInGroup() || !p.InGroup()
	inMsg := p.Segment() && !p.LastSegment()
	if last && !inMsg {
		*g = groupPos{}
		return
	}
	g.ID, g.Seq, g.Offset = p.Group, p.Seq, p.Offset+p.Size
	g.InMsg, g.InGroup, g.lastMsg = inMsg, !last, p.LastInGroup()
}

// contradicts reports match options that exclude the message that is next (2247).
func (g *groupPos) contradicts(t *match) bool {
	seq, off := g.Seq, g.Offset
	if !g.InMsg {
		seq, off = seq+1, 0
	}
	return g.Inside() && (t.ByGroup && t.GroupID != g.ID || t.BySeq && t.SeqNumber != seq || t.ByOffset && t.Offset != off)
}

// logicalPlace is the handle's place for gets, or for browses, which BROWSE_FIRST starts anew.
func (h *handle) logicalPlace(o int32) *groupPos {
	if o&getBrowse == 0 {
		return &h.getGroup
	}
	if o&mqi.MQGMO_BROWSE_FIRST != 0 {
		h.browseGroup = groupPos{}
	}
	return &h.browseGroup
}

// got moves the place behind a message that was got in logical order.
func (g *groupPos) got(p *index.Part, pers int32, sync bool) {
	g.pass(p)
	if g.Inside() {
		g.pers, g.sync = pers, sync
	}
}

// partOf returns a message's position in its group and logical message, or nil if it has none.
func partOf(md *mqi.MD, size int) *index.Part {
	const flags = mdcheck.GroupFlags | mdcheck.SegmentFlags | mqi.MQMF_SEGMENTATION_ALLOWED
	if md.Version < 2 || md.MsgFlags&flags == 0 && md.GroupID.IsZero() && md.MsgSeqNumber == 1 && md.Offset == 0 {
		return nil
	}
	return &index.Part{Group: md.GroupID, Seq: md.MsgSeqNumber, Offset: md.Offset, Flags: md.MsgFlags, Size: int32(size)}
}
