package qmgr

import (
	"encoding/binary"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/store"
)

// match is what a get asks of a message: the MQMD fields that MatchOptions puts in force.
type match struct {
	index.Match

	msgID, corID mqi.ID
	byToken      bool
	token        mqi.Token
	logical      *groupPos          // contains Match.Logical
	sel          *selector.Selector // of the handle; nil selects all
	examined     *selector.Reader   // reused for each message that the selector examines
}

// plain reports whether identifiers alone answer the match: a waiter can then be given the message that comes.
func (t *match) plain() bool { return t.sure() && !t.Unmarked && !t.byToken && !t.UsesParts() }

// direct reports whether a message's own identifiers and place answer the match, whatever else is on the queue.
func (t *match) direct() bool { return t.sure() && t.alone() }

// alone reports whether nothing but the message itself answers the match.
func (t *match) alone() bool { return !t.Unmarked && !t.byToken && !t.needsOthers() }

// needsOthers reports whether the arrival of one message can make another one match.
func (t *match) needsOthers() bool {
	return t.logical != nil || t.WholeGroup || t.WholeMsg || t.Complete
}

// sure reports whether what the queue has in memory answers the match, but for a collision of hashes. Else the message must be
// looked into before it is claimed.
func (t *match) sure() bool { return t.sel == nil }

// certain reports whether what the queue has in memory answers the match for sure.
func (t *match) certain() bool { return t.sure() && !t.ByMsgID && !t.ByCorrelID }

// accepts checks what the queue has only hashes of.
func (t *match) accepts(md *mqi.MD) bool {
	return (!t.ByMsgID || t.msgID == md.MsgID) && (!t.ByCorrelID || t.corID == md.CorrelID)
}

// makeToken is MsgToken of a message: queue, slot and number. It means nothing after a restart.
func makeToken(q store.QID, slot uint32, seq store.Seq) (t mqi.Token) {
	binary.BigEndian.PutUint32(t[0:], uint32(q))
	binary.BigEndian.PutUint32(t[4:], slot)
	binary.BigEndian.PutUint64(t[8:], uint64(seq))
	return t
}

func splitToken(t mqi.Token, q store.QID) (slot uint32, seq store.Seq) {
	if binary.BigEndian.Uint32(t[0:]) != uint32(q) {
		return 0, 0
	}
	return binary.BigEndian.Uint32(t[4:]), store.Seq(binary.BigEndian.Uint64(t[8:]))
}

// read takes over MatchOptions. With a version 1 GMO identifiers that are not zero must match.
func (t *match) read(md *mqi.MD, gmo *mqi.GMO) mqi.RC {
	opts := int32(mqi.MQMO_MATCH_MSG_ID | mqi.MQMO_MATCH_CORREL_ID)
	if gmo.Version >= 2 {
		opts = gmo.MatchOptions
	}
	const known = mqi.MQMO_MATCH_MSG_ID | mqi.MQMO_MATCH_CORREL_ID | mqi.MQMO_MATCH_GROUP_ID |
		mqi.MQMO_MATCH_MSG_SEQ_NUMBER | mqi.MQMO_MATCH_OFFSET | mqi.MQMO_MATCH_MSG_TOKEN
	if opts&^known != 0 || opts&mqi.MQMO_MATCH_MSG_TOKEN != 0 && gmo.Version < 3 {
		return mqi.MQRC_MATCH_OPTIONS_ERROR
	}
	*t = match{Match: index.Match{GroupID: md.GroupID, SeqNumber: md.MsgSeqNumber, Offset: md.Offset},
		msgID: md.MsgID, corID: md.CorrelID, token: gmo.MsgToken}
	if opts&(mqi.MQMO_MATCH_GROUP_ID|mqi.MQMO_MATCH_MSG_SEQ_NUMBER|mqi.MQMO_MATCH_OFFSET) != 0 && md.Version < 2 {
		return mqi.MQRC_WRONG_MD_VERSION
	}
	t.ByMsgID = opts&mqi.MQMO_MATCH_MSG_ID != 0 && !md.MsgID.IsZero()
	t.ByCorrelID = opts&mqi.MQMO_MATCH_CORREL_ID != 0 && !md.CorrelID.IsZero()
	t.ByGroup = opts&mqi.MQMO_MATCH_GROUP_ID != 0 && !md.GroupID.IsZero()
	t.BySeq = opts&mqi.MQMO_MATCH_MSG_SEQ_NUMBER != 0
	t.ByOffset = opts&mqi.MQMO_MATCH_OFFSET != 0
	t.byToken = opts&mqi.MQMO_MATCH_MSG_TOKEN != 0
	if t.ByMsgID {
		t.MsgHash = msghead.HashID(&t.msgID)
	}
	if t.ByCorrelID {
		t.CorrelHash = msghead.HashID(&t.corID)
	}
	return 0
}
