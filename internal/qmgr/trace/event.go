// Package trace passes what happens to messages to the operators who are watching (qmgrd trace). It never blocks its callers.
package trace

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Op is what happened.
type Op string

// The operations.
const (
	Put        Op = "put"
	Get        Op = "get"
	Browse     Op = "browse"
	Commit     Op = "commit"  // of one put or get under syncpoint
	Backout    Op = "backout" // likewise
	Publish    Op = "publish" // each copy follows as a Put
	DeadLetter Op = "dead-letter"
	Expire     Op = "expire"
	Clear      Op = "clear"
	Discard    Op = "discard"
	Refuse     Op = "refuse"
	Exclude    Op = "exclude" // a subscription gets no copy of a publication
	NoTrigger  Op = "no-trigger"
	Open       Op = "open" // an MQOPEN that created topics
	Subscribe  Op = "subscribe"
	Lost       Op = "lost" // events that a slow reader has missed
)

// Party is the program that caused an event. It is empty for the queue manager.
type Party struct {
	Application string `json:"application,omitempty"`
	User        string `json:"user,omitempty"`
	Channel     string `json:"channel,omitempty"`
	Address     string `json:"address,omitempty"`
	PID         int    `json:"pid,omitempty"`
	Connection  string `json:"connection,omitempty"` // as in DISPLAY CONN
}

// Event is one line of a trace.
type Event struct {
	Time         time.Time `json:"time"`
	Op           Op        `json:"op"`
	Of           string    `json:"of,omitempty"` // the operation that is committed or backed out, or the call that is refused
	Queue        string    `json:"queue,omitempty"`
	Opened       string    `json:"opened,omitempty"` // the name that the application used, if it is another
	Topic        string    `json:"topic,omitempty"`
	Subscription string    `json:"subscription,omitempty"`
	Matched      *int      `json:"matched,omitempty"` // the subscriptions and queue managers that a publication is for
	// Destination and DestinationQMgr come from a transmission or dead-letter header.
	Destination     string `json:"destination,omitempty"`
	DestinationQMgr string `json:"destinationQmgr,omitempty"`
	Path            string `json:"path,omitempty"` // to another member of the queue-sharing group
	Reason          string `json:"reason,omitempty"`
	Why             string `json:"why,omitempty"`     // the reason in words
	Created         int    `json:"created,omitempty"` // topics that a call added to the tree
	Count           int    `json:"count,omitempty"`   // of discarded messages or lost events
	MsgID           string `json:"msgId,omitempty"`
	CorrelID        string `json:"correlId,omitempty"`
	Bytes           int    `json:"bytes,omitempty"`
	Persistent      bool   `json:"persistent,omitempty"`
	Unit            uint64 `json:"unit,omitempty"` // the unit of work; 0 outside syncpoint
	Party

	Cause discard.Reason `json:"-"`
	Code  mqi.RC         `json:"-"`

	Sampled *Sampled `json:"-"` // nil unless the event is for the Follower too
}

// Because gives the event a reason from the table. detail, which may be empty, names what decided.
func (e *Event) Because(cause discard.Reason, detail string) *Event {
	e.Cause, e.Reason, e.Why = cause, cause.String(), cause.Text()
	if detail != "" {
		e.Why += ": " + detail
	}
	return e
}

// Refused makes the event the refusal of a call.
func (e *Event) Refused(call string, rc mqi.RC) *Event {
	e.Because(discard.OfCode(int32(rc)), "")
	e.Op, e.Of, e.Code, e.Reason = Refuse, call, rc, ReasonText(rc)
	return e
}

// OfMessage returns an event for a message. Of the body it reads only a transmission or dead-letter header. A message on a transmission
// queue is shown with the identifiers that its application gave it.
func OfMessage(op Op, queue string, md *mqi.MD, body []byte) *Event {
	h := HeaderOf(md, body)
	e := &Event{Op: op, Queue: queue, Bytes: len(body), MsgID: IDText(h.MsgID), CorrelID: IDText(h.CorrelID),
		Persistent: md.Persistence == mqi.MQPER_PERSISTENT, Destination: h.Queue, DestinationQMgr: h.QMgr}
	if op == Put && h.Reason != "" {
		e.Op, e.Reason = DeadLetter, h.Reason
	}
	return e
}

// Header is what an event takes from a transmission or dead-letter header.
type Header struct {
	MsgID, CorrelID mqi.ID // those that the application gave the message
	Queue, QMgr     string // the destination
	Reason          string // blank unless it is a dead letter
}

// HasHeader reports whether HeaderOf may return more than the identifiers of md.
func HasHeader(md *mqi.MD) bool {
	return md.Format == mqi.MQFMT_XMIT_Q_HEADER || md.Format == mqi.MQFMT_DEAD_LETTER_HEADER
}

// HeaderOf reads the header at the start of a body.
func HeaderOf(md *mqi.MD, body []byte) Header {
	coding := mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID}
	switch md.Format {
	case mqi.MQFMT_XMIT_Q_HEADER:
		if h, _, err := mqi.ParseXQH(body, coding); err == nil {
			return Header{MsgID: h.MD.MsgID, CorrelID: h.MD.CorrelID, Queue: h.RemoteQName, QMgr: h.RemoteQMgrName}
		}
	case mqi.MQFMT_DEAD_LETTER_HEADER:
		if h, _, err := mqi.ParseDLH(body, coding); err == nil {
			return Header{md.MsgID, md.CorrelID, h.DestQName, h.DestQMgrName, ReasonText(mqi.RC(h.Reason))}
		}
	}
	return Header{MsgID: md.MsgID, CorrelID: md.CorrelID}
}

// Identify adds the identifiers and the persistence of a message. md may be nil.
func (e *Event) Identify(md *mqi.MD) *Event {
	if md != nil {
		e.MsgID, e.CorrelID, e.Persistent = IDText(md.MsgID), IDText(md.CorrelID), md.Persistence == mqi.MQPER_PERSISTENT
	}
	return e
}

// Routine reports whether a reason code is part of normal work: the end of a browse, a look for a subscription, or a stop.
func Routine(rc mqi.RC) bool {
	switch rc {
	case mqi.MQRC_NO_MSG_UNDER_CURSOR, mqi.MQRC_NO_SUBSCRIPTION, mqi.MQRC_SUB_ALREADY_EXISTS, mqi.MQRC_CONNECTION_BROKEN,
		mqi.MQRC_CONNECTION_QUIESCING, mqi.MQRC_CONNECTION_STOPPING, mqi.MQRC_Q_MGR_QUIESCING, mqi.MQRC_Q_MGR_STOPPING:
		return true
	}
	return false
}

// ReasonText names a reason code.
func ReasonText(rc mqi.RC) string { return fmt.Sprintf("%d %s", int32(rc), rc.Name()) }

// IDText returns an identifier in hexadecimal, or a blank for a zero one.
func IDText(id mqi.ID) string {
	if id.IsZero() {
		return ""
	}
	return strings.ToUpper(hex.EncodeToString(id[:]))
}

// Text formats the event as one line. A value with a blank or a special character is quoted, so that it cannot pass for other fields.
func (e *Event) Text() string {
	words := []string{e.Time.Local().Format("15:04:05.000"), string(e.Op)}
	add := func(name, value string) {
		if quoted := strconv.Quote(value); strings.ContainsAny(quoted, ` \=`) {
			value = quoted
		}
		if value != "" {
			words = append(words, name+"="+value)
		}
	}
	number := func(name string, n int) {
		if n != 0 {
			add(name, strconv.Itoa(n))
		}
	}
	add("of", e.Of)
	add("queue", e.Queue)
	add("opened", e.Opened)
	add("topic", e.Topic)
	add("subscription", e.Subscription)
	if e.Matched != nil {
		add("matched", strconv.Itoa(*e.Matched))
	}
	add("destination", strings.TrimSuffix(e.Destination+"@"+e.DestinationQMgr, "@"))
	add("path", e.Path)
	add("reason", e.Reason)
	number("count", e.Count)
	number("created", e.Created)
	add("application", e.Application)
	add("user", e.User)
	add("channel", e.Channel)
	add("address", e.Address)
	number("pid", e.PID)
	if e.PID == 0 { // STOP CONN takes this
		add("connection", e.Connection)
	}
	number("unit", int(e.Unit))
	number("bytes", e.Bytes)
	add("msgid", e.MsgID)
	add("correlid", e.CorrelID)
	add("why", e.Why)
	return strings.Join(words, " ")
}
