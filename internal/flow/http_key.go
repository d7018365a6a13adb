package flow

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flow/httpmsg"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// The identity of a call. Its Idempotency-Key follows from what the flow is processing, and never from what it sends. A service can then
// refuse a known key with another body, whereas a new key would make it pay twice. Stored messages depend on these hashes, so they must
// stay the same in every release.

type originKind uint8

const (
	noOrigin    originKind = iota // nothing repeats the invocation
	fromInput                     // the message of an MQINPUT node
	fromPoll                      // the message of an MQGET node that polls
	fromLookup                    // the last message that another MQGET node has removed
	fromOutcome                   // of an aggregation
	fromCaller                    // a web request with an Idempotency-Key
)

// origin is what makes an invocation the same as an earlier one, as after a backout or an operator's retry.
type origin struct {
	kind    originKind
	message *getRequest // with fromInput, fromPoll and fromLookup
	tree    *esql.Node  // with fromInput
	text    string      // identifies the other kinds
	old     bool        // the aggregation, or the input before a poll, was stored by 0.11.0 or earlier
}

func originOfWebRequest(r *httpmsg.Request) origin {
	key, user := r.Key()
	if key == "" {
		return origin{}
	}
	return origin{kind: fromCaller, text: fmt.Sprintf("web %q %q", user, key)}
}

// takenRecords describes the stored records that one event of an aggregation has removed.
type takenRecords struct {
	serials uint32 // their sum
	old     bool   // one has no serial
}

func (t *takenRecords) add(serial mover.Serial) {
	t.serials += serial.Number
	t.old = t.old || serial.Number == 0
}

// forgetTakenRecords prepares for originOfOutcome. Call it before each event of a fan-in.
func (w *worker) forgetTakenRecords() { w.session.taken, w.side.taken = takenRecords{}, takenRecords{} }

// originOfOutcome returns the origin of a result, a timeout, or an unknown reply that has been stored.
func (w *worker) originOfOutcome(o *aggr.Outcome) origin {
	if o.Result == aggr.Unknown {
		md := &o.Replies[0].MD
		return origin{kind: fromOutcome, text: fmt.Sprintf("reply %x %x %d", md.MsgID[:], md.CorrelID[:], w.session.taken.serials)}
	}
	return origin{kind: fromOutcome, text: fmt.Sprintf("aggregation %x", o.ID[:]), old: w.session.taken.old || w.side.taken.old}
}

// noteRemoved makes the message of an MQGET node the origin if the node polls, so that the flow goes on with the next message of a queue.
// A retry of the input could meet another message there. Any other node only looks something up for the origin, if there is one.
// Call the result when the node's paths have ended.
func (w *worker) noteRemoved(g *getRequest, polls bool) (end func()) {
	outer := w.origin
	switch {
	case outer.kind == noOrigin, outer.kind == fromLookup:
		w.origin = origin{kind: either(polls, fromPoll, fromLookup), message: g}
	case polls:
		w.origin = origin{kind: fromPoll, message: g, old: outer.isOld()}
		if outer.kind != fromPoll {
			return func() { w.origin = outer }
		}
	}
	return func() {}
}

// serialToKeep returns the serial of the origin if an error path puts that message unchanged. A retry from the error queue then repeats
// its calls with their keys. The result is not valid for any other put.
func (w *worker) serialToKeep(a assembly, data []byte) mover.Serial {
	o := &w.origin
	if o.message == nil || a.exceptions.First() == nil || a.root != o.tree && !bytes.Equal(data, o.message.Data) {
		return mover.Serial{}
	}
	return o.message.serial
}

// isOld reports whether 0.11.0 may already have made the calls of the origin, with its own keys.
func (o *origin) isOld() bool { return o.old || o.kind == fromInput && o.message.serial.Number == 0 }

// identity returns the text from which keys are derived.
func (o *origin) identity() string {
	switch {
	case o.text != "":
	case o.message != nil:
		md := &o.message.MD
		o.text = fmt.Sprintf("message %x %x %q %q %d", md.MsgID[:], md.CorrelID[:], md.PutDate, md.PutTime, o.message.serial.Number)
	default:
		id := aggr.NewID()
		o.text = fmt.Sprintf("once %x", id[:])
	}
	return o.text
}

// setKey gives a request its Idempotency-Key, unless the flow has set one. Only steps have keys of 0.11.0 to keep, because that gave a leg
// a new one each time its input was processed.
func (c *caller) setKey(w *worker, r *httpcall.Request) {
	if w.origin.isOld() && !c.node.IsLeg() {
		r.SetKey(c.keyOfOldInput(w, r))
	} else {
		r.SetKey(c.keyOf(w, r))
	}
}

// keyOf hashes the origin, the node, the method, the path, and the number of such calls that the invocation has made.
func (c *caller) keyOf(w *worker, r *httpcall.Request) []byte {
	call := fmt.Appendf(nil, "%s %x %s %s", w.origin.identity(), c.id[:], r.Method, r.Path())
	if m := w.origin.message; m != nil && m.serial.Number == 0 && c.node.IsLeg() {
		// Only its number on the queue tells it from a message with an equal descriptor. That half of a token survives a restart.
		call = append(call, m.Message.Token[8:]...)
	}
	kind := sha256.Sum256(call)
	if w.callsSoFar == nil {
		w.callsSoFar = map[uint64]int{}
	}
	short := binary.BigEndian.Uint64(kind[:])
	w.callsSoFar[short]++
	key := sha256.Sum256(binary.BigEndian.AppendUint64(kind[:], uint64(w.callsSoFar[short])))
	return key[:len(mqi.ID{})]
}

// keyOfOldInput returns the key that 0.11.0 gives to the call of a step.
func (c *caller) keyOfOldInput(w *worker, r *httpcall.Request) []byte {
	w.callsMade++
	hash := sha256.New()
	if !w.result.IsZero() {
		hash.Write(w.result[:])
	} else {
		for _, field := range [...]string{"MsgId", "CorrelId", "PutDate", "PutTime"} {
			fmt.Fprintf(hash, "%q", message.Text(w.input, "MQMD", field))
		}
	}
	fmt.Fprintf(hash, "%x %d %s %q", c.id[:], w.callsMade, r.Method, r.URL)
	hash.Write(r.Body)
	return hash.Sum(nil)[:len(mqi.ID{})]
}
