package history

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Op is what happened. The values are stored.
type Op uint8

// The operations. They have the names that the trace gives them.
const (
	Put Op = iota + 1
	Get
	Publish
	DeadLetter
	Expire
	Clear
	Discard
	Refuse // a copy for a subscription, a STREAMQ or another queue manager
	Move   // an operator's get; its put follows
	Delete // an operator's get
	opCount
)

func (op Op) String() string {
	return [opCount]string{"", "put", "get", "publish", "dead-letter", "expire", "clear", "discard", "refuse", "move", "delete"}[op]
}

// Outcome is how the unit of work of an operation has ended. The values are stored.
type Outcome uint8

// The outcomes.
const (
	Committed Outcome = iota
	BackedOut
)

// Party is the program that caused an event. It does not change, so the notes of a connection share one.
type Party struct {
	names string // application, user and channel, with a zero byte between them
	// Cause is the MsgId of the message that the program is processing, if it is a flow.
	Cause mqi.ID
	// Action is what its gets are called if it is an operator's tool: Move, Delete or Get. It is 0 for other programs.
	Action Op
}

// NewParty returns a party without a Cause or an Action.
func NewParty(application, user, channel string) *Party {
	clean := func(name string) string { return strings.ReplaceAll(name, "\x00", "\uFFFD") }
	return &Party{names: clean(application) + "\x00" + clean(user) + "\x00" + clean(channel)}
}

// Note is an event whose unit of work may still be open. Each recorded put and get allocates one, so it is kept at 128 bytes.
type Note struct {
	MsgID, CorrelID            mqi.ID
	Queue, Topic, Subscription string
	Party                      *Party  // nil for the queue manager
	Detail                     *Detail // may be nil
	Time                       int64   // of the call, in Unix microseconds
	Bytes                      uint32
	Op                         Op
	Persistent                 bool
	InUnit                     bool // the call was under syncpoint
	// Hashed says that the message was not read. The identifiers then begin with their msghead.HashID, in little-endian order.
	Hashed bool
}

// Detail is what few notes have.
type Detail struct {
	Opened                       string // the name that the application used, if it is another
	Destination, DestinationQMgr string // from a transmission or dead-letter header
	Reason                       string
	Count                        int // of the messages of a Clear or a Discard, or the recipients of a Publish
}

// Details returns n.Detail, which it creates if necessary.
func (n *Note) Details() *Detail {
	if n.Detail == nil {
		n.Detail = new(Detail)
	}
	return n.Detail
}

func (n *Note) share(outcome Outcome) shareKind {
	switch {
	case outcome == BackedOut: // a poison message can repeat them without end
		return routine
	case n.Op == Put || n.Op == Get || n.Op == Publish:
		byOperator := n.Party != nil && n.Party.Action != 0
		if byOperator || n.Op == Get && n.Detail != nil && n.Detail.Reason != "" { // the get of a dead letter ends its story
			return losses
		}
		return routine
	case n.Persistent || n.Op == DeadLetter || n.Op == Clear || n.Op == Move || n.Op == Delete:
		return losses
	}
	return volatileLosses
}
