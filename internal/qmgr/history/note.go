package history

import (
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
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

	overQuota bool // set only in the copy that Quota makes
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
	Bytes                      uint32  // for a Clear or a Discard with only a count, a Witness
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
	case n.Party != nil && n.Party.overQuota:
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

const (
	quotaEntries = 1000 // of one kind in a quotaPeriod
	quotaPeriod  = time.Hour
	quotaKinds   = 4096 // that are counted apart in each share; any further ones count as one
)

// Quota keeps one busy queue from pushing the rare events of others out of the shares for losses. What exceeds it goes to the share
// of puts and gets. The zero value is ready, and it is safe for concurrent use.
type Quota struct {
	mu     invariants.Mutex
	began  time.Time
	counts [shareCount]map[quotaKind]int
}

// quotaKind has no topic, because one full queue can lose the publications of any number of topics.
type quotaKind struct {
	op                         Op
	queue, destination, reason string
}

// Record is h.Record within the quota.
func (q *Quota) Record(h *History, now time.Time, outcome Outcome, n *Note) {
	if share := n.share(outcome); share == routine || q.take(share, now, n) {
		h.Record(now, outcome, n)
		return
	}
	excess, party := *n, Party{}
	if n.Party != nil {
		party = *n.Party
	}
	excess.Party, party.overQuota = &party, true
	h.Record(now, outcome, &excess)
}

// take counts a note, and reports whether it is within the quota.
func (q *Quota) take(share shareKind, now time.Time, n *Note) bool {
	kind := quotaKind{op: n.Op, queue: n.Queue}
	if d := n.Detail; d != nil {
		kind.destination, kind.reason = d.Destination, d.Reason
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if now.Sub(q.began).Abs() >= quotaPeriod {
		q.began = now
		clear(q.counts[:])
	}
	if q.counts[share] == nil {
		q.counts[share] = map[quotaKind]int{}
	}
	counts := q.counts[share]
	if len(counts) >= quotaKinds && counts[kind] == 0 {
		kind = quotaKind{}
	}
	counts[kind]++
	return counts[kind] <= quotaEntries
}
