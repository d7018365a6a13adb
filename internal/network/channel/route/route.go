// Package route defines the trace message with which dspmqrte follows a route through several queue managers.
package route

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Format is the MQMD format of a trace message. Its data is a Trace as JSON.
const Format = "QDTRACE"

const (
	version = 1
	// returningVersion marks a report on its way back. An older queue manager discards it, instead of taking it for a trace.
	returningVersion = 2
	// MaxHops ends the trace of a routing loop.
	MaxHops = 32
	// MaxSize limits an encoded trace.
	MaxSize = 1 << 20
	// MaxBranches limits the trace messages that follow the copies of one publication.
	MaxBranches = 100_000
	// MaxMessage limits Target.Size. It is more than any MAXMSGL allows.
	MaxMessage = 128 << 20
)

// Hop is what one queue manager did with a trace message.
type Hop struct {
	QMgr      string   `json:"qmgr"`
	Channel   string   `json:"channel,omitempty"` // on which the message arrived
	Queue     string   `json:"queue"`             // the target or a transmission queue
	Forwarded bool     `json:"forwarded,omitempty"`
	Error     string   `json:"error,omitempty"`
	Notes     []string `json:"notes,omitempty"`    // how a cluster chose the destination
	Class     string   `json:"npmclass,omitempty"` // of Queue

	// Storage is Shared or Temporary if Class does not decide what a restart keeps.
	Storage string `json:"storage,omitempty"`

	// These say where the message may go without the trace.
	Instances []string `json:"instances,omitempty"` // see Eligible
	StreamQ   string   `json:"streamq,omitempty"`   // of Queue
	Selective bool     `json:"selective,omitempty"` // a selector has excluded a copy
	// Parted says that the trace could not be given a length that takes the message's path, and was not forwarded.
	Parted bool `json:"parted,omitempty"`

	// Stalled describes the stopped and retrying channels of a transmission queue.
	Stalled []string `json:"stalled,omitempty"`
	// HasRoom tells qmgrd network that Queue can take its inquiry.
	HasRoom bool `json:"hasRoom,omitempty"`

	// Topic is set if the message is published here, instead of being put on Queue.
	Topic  string `json:"topic,omitempty"`
	Copies []Copy `json:"copies,omitempty"`
}

// The values of Hop.Storage.
const (
	Shared    = "shared"
	Temporary = "temporary"
)

// Copy is the route of one copy of a publication. It starts on the queue manager that makes the copy.
type Copy struct {
	Subscription string `json:"subscription,omitempty"` // blank if the copy is for another queue manager
	ID           string `json:"id,omitempty"`           // the MsgId of the trace message that follows it, in hexadecimal
	Hops         []Hop  `json:"hops"`
}

// Target is where a route leads: a queue, or a topic string.
type Target struct {
	Queue, QMgr, Topic string
	Size               int // of the message that the trace stands for; 0 for a small one
}

// Trace is the route so far.
type Trace struct {
	Version int   `json:"version"`
	Hops    []Hop `json:"hops"`

	// Topic and Header are set if the trace stands for a publication on its way to another queue manager. Header is its
	// routing header.
	Topic  string `json:"topic,omitempty"`
	Header []byte `json:"header,omitempty"`
	// Before counts the hops before the copy that this trace follows. Budget is how many more copies may be followed.
	Before int `json:"before,omitempty"`
	Budget int `json:"budget,omitempty"`
	// Size is Target.Size. Where it decides the path, blanks after the JSON make the trace message long enough, up to MaxSize.
	Size int `json:"size,omitempty"`
	// Passed lists the queue managers through which a report can return.
	Passed []string `json:"passed,omitempty"`
}

// Returning reports whether t is a report that is being passed back to the origin.
func (t Trace) Returning() bool { return t.Version == returningVersion }

// Back returns the last of Passed, and the report to send there.
func (t Trace) Back() (manager string, report Trace) {
	last := len(t.Passed) - 1
	return t.Passed[last], Trace{Version: returningVersion, Hops: t.Hops, Passed: t.Passed[:last]}
}

// Arrived returns a report as its origin reads it.
func (t Trace) Arrived() Trace {
	t.Version, t.Passed = version, nil
	return t
}

// With returns the trace extended by a hop.
func (t Trace) With(h Hop) Trace {
	t.Version, t.Hops = version, append(slices.Clip(t.Hops), h)
	return t
}

// Last returns the latest hop of a trace that came from With or Decode.
func (t Trace) Last() Hop { return t.Hops[len(t.Hops)-1] }

// Encode returns the data of a trace message.
func (t Trace) Encode() []byte {
	b, _ := json.Marshal(t) // plain data always encodes
	return b
}

// Decode reads the data of a trace message.
func Decode(b []byte) (t Trace, err error) {
	if len(b) > MaxSize {
		return t, fmt.Errorf("trace is longer than %d bytes", MaxSize)
	}
	if err := json.Unmarshal(b, &t); err != nil {
		return t, err
	}
	if t.Version != version && !t.Returning() || len(t.Hops) == 0 || max(len(t.Hops), len(t.Passed)) > MaxHops {
		return t, fmt.Errorf("unsupported trace: version %d with %d hops", t.Version, len(t.Hops))
	}
	t.Before, t.Budget = min(max(t.Before, 0), MaxHops), min(t.Budget, MaxBranches)
	t.Size = min(max(t.Size, 0), MaxMessage)
	return t, nil
}
