package history

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Event is one step in the story of a message. Its fields have the names of a trace.Event's.
type Event struct {
	Time time.Time `json:"time"` // of the call
	Op   string    `json:"op"`
	// Step says what has happened if Op is "aggregation", such as "started" or "timed out". MsgID then identifies the aggregation.
	Step string `json:"step,omitempty"`
	// Outcome is commit or backout if the call was under syncpoint. Ended is when that came.
	Outcome         trace.Op  `json:"outcome,omitempty"`
	Ended           time.Time `json:"ended,omitzero"`
	Queue           string    `json:"queue,omitempty"`
	Opened          string    `json:"opened,omitempty"`
	Topic           string    `json:"topic,omitempty"`
	Subscription    string    `json:"subscription,omitempty"`
	Destination     string    `json:"destination,omitempty"`
	DestinationQMgr string    `json:"destinationQmgr,omitempty"`
	Reason          string    `json:"reason,omitempty"`
	Count           uint64    `json:"count,omitempty"`
	MsgID           string    `json:"msgId,omitempty"`
	CorrelID        string    `json:"correlId,omitempty"`
	Cause           string    `json:"cause,omitempty"` // the MsgId of the message for which a flow has put this one
	Bytes           uint64    `json:"bytes,omitempty"`
	Persistent      bool      `json:"persistent,omitempty"`
	Application     string    `json:"application,omitempty"`
	User            string    `json:"user,omitempty"`
	Channel         string    `json:"channel,omitempty"`
	// Probable marks a clear or discard that has only a count, and that came while the message was on the queue.
	Probable bool `json:"probable,omitempty"`
	// Reply marks the expiry of a message that is known only by its CorrelId: a reply, a report, or the message with a transmission header.
	Reply bool `json:"reply,omitempty"`
	// Text is the event in words, without its time and identifiers. It has no control characters.
	Text string `json:"text"`
}

func (e *finding) event() Event {
	v := Event{Time: micros(e.time), Op: e.op.String(), Queue: e.texts[queueText], Opened: e.texts[openedText], Topic: e.texts[topicText],
		Subscription: e.texts[subscriptionText], Destination: e.texts[destinationText], DestinationQMgr: e.texts[destinationQMgrText],
		Reason: e.texts[reasonText], Count: e.count, MsgID: trace.IDText(e.msgID), CorrelID: trace.IDText(e.correlID),
		Cause: trace.IDText(e.cause), Bytes: e.bytes, Persistent: e.flags&isPersistent != 0, Probable: e.probable, Reply: e.reply}
	if e.hasOnlyCount() {
		v.Bytes = 0 // the field holds a Witness
	}
	var others string
	v.Application, others, _ = strings.Cut(e.texts[partyText], "\x00")
	v.User, v.Channel, _ = strings.Cut(others, "\x00")
	if e.flags&isBackedOut != 0 {
		v.Outcome, v.Ended = trace.Backout, micros(e.ended)
	} else if e.flags&isInUnit != 0 {
		v.Outcome, v.Ended = trace.Commit, micros(e.ended)
	}
	v.Text = v.words(e.op)
	return v
}

// quoted quotes a name that could pass for a part of the sentence, or act on a terminal.
func quoted(name string) string {
	if text := strconv.Quote(name); strings.ContainsAny(text, ` \,;()`) {
		return text
	}
	return name
}

func (e *Event) words(op Op) string {
	var b strings.Builder
	add := func(before, name string) {
		if name != "" {
			b.WriteString(before + quoted(name))
		}
	}
	verbs := [opCount][2]string{Put: {"put", " on "}, Get: {"got", " from "}, Publish: {"published"}, DeadLetter: {"dead-lettered", " to "},
		Expire: {"expired", " on "}, Clear: {"cleared", " from "}, Discard: {"discarded", " at "}, Refuse: {"copy refused", " by "},
		Move: {"moved", " from "}, Delete: {"deleted", " from "}}
	if e.Probable {
		b.WriteString("probably among ")
	} else if e.Reply {
		b.WriteString("a reply, a report or the message in transit ")
	}
	if (op == Clear || op == Discard) && e.MsgID == "" {
		b.WriteString(textwrap.Counted(e.Count, "message") + " ")
	}
	if e.Queue == objdef.HTTPRequestQueue && e.MsgID != "" && !e.Reply { // a get does not show that the call was made, or how it ended
		b.WriteString("HTTP request ")
	}
	b.WriteString(verbs[op][0])
	add(verbs[op][1], e.Queue)
	add(" through ", e.Opened)
	add(" for ", strings.Trim(e.Destination+"@"+e.DestinationQMgr, "@"))
	add(" for subscription ", e.Subscription)
	add(" on topic ", e.Topic)
	if op == Publish {
		b.WriteString(" to " + textwrap.Counted(e.Count, "recipient"))
	}
	add(" by ", e.Application)
	add(", user ", e.User)
	add(", channel ", e.Channel)
	if e.Reason != "" {
		b.WriteString(", reason " + strings.Trim(strconv.Quote(e.Reason), `"`))
	}
	if op == Put || op == Publish {
		b.WriteString(", " + textwrap.Counted(e.Bytes, "byte"))
	}
	return b.String() + e.outcomeWords()
}

func (e *Event) outcomeWords() string {
	text := map[trace.Op]string{trace.Commit: "; committed", trace.Backout: "; backed out"}[e.Outcome]
	if text != "" && e.Ended.Sub(e.Time) >= time.Second {
		text += fmt.Sprintf(" after %v", e.Ended.Sub(e.Time).Round(time.Second))
	}
	return text
}

// NotFound is what an answer without events says before its coverage.
const NotFound = "No recorded event matches. That does not show that no such message was put: the history lacks what is outside its " +
	"period or in a gap, work that is not committed yet, and most events of nonpersistent messages."
