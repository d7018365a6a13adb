package mover

import (
	"cmp"
	"context"
	"math"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Getter is a connection with handles of type H.
type Getter[H any] interface {
	Get(ctx context.Context, h H, md *mqi.MD, gmo *mqi.GMO, max int) (data []byte, total int, err error)
}

// Request says which message to get, and how. Identifiers that are zero match any message.
type Request struct {
	Options         int32 // MQGMO_*, without those for properties
	WaitMillis      int32 // with MQGMO_WAIT
	MsgID, CorrelID mqi.ID
	Token           mqi.Token // overrides the identifiers
	Limit           int       // if it is not 0, a longer message is cut off; only for browsing, or to remove a message unread
}

// Message is a whole message: MD has version 2, and the properties are in an MQRFH2 in Data.
type Message struct {
	MD   mqi.MD
	Data []byte

	Token       mqi.Token
	Queue       string // the resolved name
	MoreInGroup bool
	Syncpoint   bool  // it was got in the connection's unit of work
	Warning     error // of the get, such as a failed conversion
}

// Get gets or browses a message. A warning is not an error. Use IsEmpty to recognize that there was no message.
func Get[H any](ctx context.Context, c Getter[H], h H, r Request) (*Message, error) {
	m, gmo := &Message{MD: mqi.DefaultMD()}, mqi.DefaultGMO()
	m.MD.Version, m.MD.MsgID, m.MD.CorrelID = mqi.MQMD_VERSION_2, r.MsgID, r.CorrelID
	gmo.Version, gmo.Options, gmo.WaitInterval = mqi.MQGMO_VERSION_3, r.Options|mqi.MQGMO_PROPERTIES_FORCE_MQRFH2, r.WaitMillis
	gmo.MatchOptions = mqi.MQMO_MATCH_MSG_ID | mqi.MQMO_MATCH_CORREL_ID
	if r.Token != (mqi.Token{}) {
		gmo.MatchOptions, gmo.MsgToken = mqi.MQMO_MATCH_MSG_TOKEN, r.Token
	}
	if r.Limit != 0 {
		gmo.Options |= mqi.MQGMO_ACCEPT_TRUNCATED_MSG
	}
	data, _, err := c.Get(ctx, h, &m.MD, &gmo, cmp.Or(r.Limit, math.MaxInt32))
	if Reason(err) != 0 {
		return nil, err
	}
	m.Data, m.Token, m.Queue, m.MoreInGroup, m.Warning = data, gmo.MsgToken, gmo.ResolvedQName, gmo.GroupStatus == mqi.MQGS_MSG_IN_GROUP, err
	m.Syncpoint = gmo.Options&mqi.MQGMO_SYNCPOINT != 0 ||
		gmo.Options&mqi.MQGMO_SYNCPOINT_IF_PERSISTENT != 0 && m.MD.Persistence == mqi.MQPER_PERSISTENT
	return m, nil
}

// IsEmpty reports whether a get has failed only because there was no such message.
func IsEmpty(err error) bool { return Reason(err) == mqi.MQRC_NO_MSG_AVAILABLE }
