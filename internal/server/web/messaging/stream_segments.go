package messaging

import (
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// A get stream whose filter matches a segment takes all segments of that logical message, as a bulk action does (console_segments.go).
// It gets them by their group and sequence number, because its user may lack the authority to browse.

// segmentWalk is the state of a get stream that has a filter.
type segmentWalk struct {
	active  bool // the stream is taking the segments of message
	message qmgr.LogicalMessage
	begun   bool // a browse has its cursor among them

	handle qmgr.Handle // without the selector, and with a cursor of its own
	opened bool
	shown  map[qmgr.LogicalMessage]bool // by a browse; at most one for each message on the queue
}

var (
	errNoSegment = mqi.E("MQGET", "", mqi.MQRC_NO_MSG_AVAILABLE)
	// errSplit ends a stream without a commit, because its last segment must not leave the queue alone.
	errSplit = errors.New("cannot open the queue for the other segments of a message")
)

// isPartOfWhole reports whether the stream must take the other segments together with a message.
func (g *getter) isPartOfWhole(md *mqi.MD) bool {
	return g.segments != nil && md.MsgFlags&(mqi.MQMF_SEGMENT|mqi.MQMF_LAST_SEGMENT) != 0 && !md.GroupID.IsZero()
}

// inMessage reports whether more segments of the last message may follow.
func (g *getter) inMessage() bool { return g.segments != nil && g.segments.active }

// try takes the next segment of the current message, or else the next message that matches.
func (g *getter) try(wait time.Duration) ([]byte, *mqi.MD, error) {
	for {
		if g.inMessage() {
			if body, md, err := g.nextSegment(); g.inMessage() {
				return body, md, err
			}
		}
		if g.reachedCount {
			return nil, nil, errNoSegment
		}
		body, md, err := g.tryMatching(wait)
		if err != nil || !g.isPartOfWhole(md) {
			return body, md, err
		}
		if err := g.beginMessage(md); err != nil {
			refusal := exchange.Refuse("MQWB9104E", "a segment matches, but stays on the queue: %v: %v", errSplit, err)
			return nil, nil, errors.Join(refusal, errSplit)
		}
		if !g.browse && !g.filter.ReadsData() { // this segment has left the queue, so it comes first
			return body, md, nil
		}
	}
}

// beginMessage makes try take the segments of the logical message that md belongs to, unless a browse has shown them.
func (g *getter) beginMessage(md *mqi.MD) error {
	w, message := g.segments, qmgr.LogicalMessage{Group: md.GroupID, Number: md.MsgSeqNumber}
	if w.shown[message] {
		return nil
	}
	options := int32(mqi.MQOO_INPUT_SHARED)
	if g.browse {
		options, w.shown[message] = mqi.MQOO_BROWSE, true
	}
	if !w.opened {
		matching := g.x.h
		if g.browse || g.filter.Selector != "" {
			if err := g.x.open(g.r.Context(), "", options); err != nil {
				return err
			}
		}
		w.handle, w.opened, g.x.h = g.x.h, true, matching
	}
	w.active, w.message, w.begun = true, message, false
	return nil
}

// nextSegment takes a segment of the current message, in the order of the queue. It ends the walk if there is none.
func (g *getter) nextSegment() ([]byte, *mqi.MD, error) {
	w, md, gmo := g.segments, g.md, g.gmo
	md.GroupID, md.MsgSeqNumber = w.message.Group, w.message.Number
	gmo.Options &^= mqi.MQGMO_WAIT
	gmo.MatchOptions = mqi.MQMO_MATCH_GROUP_ID | mqi.MQMO_MATCH_MSG_SEQ_NUMBER
	if g.browse && !w.begun {
		gmo.Options = gmo.Options&^mqi.MQGMO_BROWSE_NEXT | mqi.MQGMO_BROWSE_FIRST
	}
	matching := g.x.h
	g.x.h = w.handle
	body, err := g.x.get(g.r.Context(), &md, &gmo)
	g.x.h = matching
	w.active, w.begun = !exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE), true
	return body, &md, err
}
