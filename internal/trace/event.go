// Package trace passes what happens to messages to the operators who are watching (qmgrd trace). It never blocks its callers.
package trace

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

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
	Reason          string `json:"reason,omitempty"`
	Count           int    `json:"count,omitempty"` // of discarded messages or lost events
	MsgID           string `json:"msgId,omitempty"`
	CorrelID        string `json:"correlId,omitempty"`
	Bytes           int    `json:"bytes,omitempty"`
	Persistent      bool   `json:"persistent,omitempty"`
	Unit            uint64 `json:"unit,omitempty"` // the unit of work; 0 outside syncpoint
	Party
}

// OfMessage returns an event for a message. Of the body it reads only a transmission or dead-letter header. A message on a transmission
// queue is shown with the identifiers that its application gave it.
func OfMessage(op Op, queue string, md *mqi.MD, body []byte) *Event {
	e := &Event{Op: op, Queue: queue, MsgID: idText(md.MsgID), CorrelID: idText(md.CorrelID), Bytes: len(body),
		Persistent: md.Persistence == mqi.MQPER_PERSISTENT}
	coding := mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID}
	switch md.Format {
	case mqi.MQFMT_XMIT_Q_HEADER:
		if h, _, err := mqi.ParseXQH(body, coding); err == nil {
			e.Destination, e.DestinationQMgr = h.RemoteQName, h.RemoteQMgrName
			e.MsgID, e.CorrelID = idText(h.MD.MsgID), idText(h.MD.CorrelID)
		}
	case mqi.MQFMT_DEAD_LETTER_HEADER:
		h, _, err := mqi.ParseDLH(body, coding)
		if err != nil {
			break
		}
		e.Destination, e.DestinationQMgr = h.DestQName, h.DestQMgrName
		if op == Put {
			e.Op, e.Reason = DeadLetter, ReasonText(mqi.RC(h.Reason))
		}
	}
	return e
}

// ReasonText names a reason code.
func ReasonText(rc mqi.RC) string { return fmt.Sprintf("%d %s", int32(rc), rc.Name()) }

func idText(id mqi.ID) string {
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
	add("reason", e.Reason)
	number("count", e.Count)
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
	return strings.Join(words, " ")
}
