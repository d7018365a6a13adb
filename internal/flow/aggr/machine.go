package aggr

import (
	"bytes"
	"crypto/rand"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Result says what an event led to.
type Result int

// The caller propagates Completed, TimedOut and Unknown. It sets Poisoned or Discarded if it disposes of an outcome in
// another way.
const (
	Nothing Result = iota // the reply was stored, or there was nothing left to do
	Held                  // the reply is unknown and will be matched again at its timeout
	Completed
	TimedOut
	Unknown
	Poisoned
	Discarded
	resultCount
)

// Outcome is the effect of an event.
type Outcome struct {
	Result    Result
	ID        mqi.ID   // of the aggregation
	ReplyID   mqi.ID   // reply identifier of the message that started the aggregation
	Caller    mqi.ID   // as in Control
	Replies   []Reply  // in arrival order
	Missing   []string // the folders of the requests that had no reply
	Unused    []string // the folders of the requests whose replies arrived, but were not stored
	NoControl bool     // the reply matches a request whose control record is missing
	Damaged   bool     // a stored reply or the control record could not be read
	Backouts  int      // of the timer record

	controlBackouts int // stands in for Backouts where a timer has no record
	store           *Store
	name            string
}

// Persistent reports whether any reply is persistent.
func (o *Outcome) Persistent() bool {
	return slices.ContainsFunc(o.Replies, func(r Reply) bool { return r.Persistent() })
}

// Request is one leg of a fan-out.
type Request struct {
	ReplyID mqi.ID
	Folder  string
}

// Control describes a finished fan-out.
type Control struct {
	ID, ReplyID       mqi.ID
	Caller            mqi.ID // the HTTP request that waits for the result, or zero
	Created, Deadline int64  // Unix milliseconds; no deadline is 0
	Requests          []Request
	Origin            Origin
}

// NewID returns a unique identifier.
func NewID() (id mqi.ID) {
	rand.Read(id[:])
	return id
}

func (a Aggregator) newOutcome() *Outcome {
	o := &Outcome{store: a.store, name: a.name}
	a.tx.work.outcomes = append(a.tx.work.outcomes, o)
	return o
}

// Request records the requests of a fan-out. Their replies are unknown until Control has run too.
func (a Aggregator) Request(c *Control) {
	a.observeOpen(c)
	a.lock(c.ID).pending += int32(len(c.Requests))
	for _, r := range c.Requests {
		a.put(RequestQueue, c.ID, r.ReplyID, true, record{folder: r.Folder, created: c.Created})
	}
}

// Control opens an aggregation and arms its timer. It reports false if the aggregation is already open or has ended.
func (a Aggregator) Control(c *Control) bool {
	w := a.lock(c.ID)
	if w.control || w.pending+w.received == 0 {
		return false
	}
	w.control, w.expect = true, int32(len(c.Requests))
	a.put(ControlQueue, anyID, c.ID, true, record{replyID: c.ReplyID, created: c.Created, deadline: c.Deadline, expect: int64(w.expect),
		payload: bytes.TrimRight(c.Caller[:], "\x00")})
	if c.Deadline != 0 {
		a.put(TimeoutQueue, anyID, c.ID, true, record{deadline: c.Deadline})
	}
	w.controlIsNew = true
	return true
}

// Reply matches a reply, whose CorrelId must not be zero. An unknown reply is stored if hold is positive.
func (a Aggregator) Reply(reply Reply, hold time.Duration) *Outcome {
	o := a.newOutcome()
	replyID := reply.MD.CorrelID
	a.accept(o, a.lockRequester(replyID), reply)
	if o.Result == Unknown && hold > 0 {
		id := NewID()
		a.lockUnknown(replyID)
		a.putReply(UnknownQueue, id, replyID, &reply)
		a.put(TimeoutQueue, anyID, id, true, record{replyID: replyID, deadline: a.store.clock.Now().Add(hold).UnixMilli()})
		o.Result = Held
	}
	return o
}

// ReplyLater is Reply, but stores even the last reply. A timer that is due at once then completes the aggregation.
func (a Aggregator) ReplyLater(reply Reply, hold time.Duration) *Outcome {
	w := a.lockRequester(reply.MD.CorrelID)
	if w == nil {
		return a.Reply(reply, hold)
	}
	w.completesLater = true
	a.tx.OnCommit(func() {
		a.store.mu.Lock()
		defer a.store.mu.Unlock()
		if stored := a.store.aggregations[w.id]; stored != nil {
			a.store.recheck(stored)
		}
	})
	return a.Reply(reply, hold)
}

// lockRequester locks the aggregation that waits for a reply. It returns nil if there is none.
func (a Aggregator) lockRequester(replyID mqi.ID) *working {
	a.tx.awaitPrepared(replyID)
	id, found := a.store.requester(a.name, replyID)
	if !found && a.tx.CommitEarlier != nil { // the thread's last message may have made the request
		a.tx.CommitEarlier()
		id, found = a.store.requester(a.name, replyID)
	}
	for found && a.tx.err == nil {
		locked, w := id, a.lock(id)
		// The previous holder of the lock may have consumed the request.
		if id, found = a.store.requester(a.name, replyID); found && id == locked {
			return w
		}
	}
	return nil
}

// accept adds a reply to a locked aggregation, which may be nil.
func (a Aggregator) accept(o *Outcome, w *working, reply Reply) {
	a.observeReply(reply.MD.CorrelID)
	var request *taken
	if o.NoControl = w != nil && (!w.opened || w.controlIsNew); w != nil && !o.NoControl {
		request = a.take(RequestQueue, w.id, reply.MD.CorrelID)
	}
	if request == nil {
		o.Result, o.Replies = Unknown, []Reply{reply}
		return
	}
	reply.Folder = request.folder
	w.replies = append(w.replies, reply)
	w.pending--
	a.complete(o, w)
}

// complete ends an aggregation that has all its replies. If a record proves unreadable, the aggregation stays open for
// a repair, and Flush stores the other replies again.
func (a Aggregator) complete(o *Outcome, w *working) {
	if !w.control || w.completesLater || int(w.received)+len(w.replies) < int(w.expect) {
		return
	}
	a.takeReplies(o, w)
	if len(w.replies) >= int(w.expect) && a.takeControl(o, w) {
		a.finish(o, w)
	}
}

// takeReplies moves the stored replies to w.replies.
func (a Aggregator) takeReplies(o *Outcome, w *working) {
	o.ID = w.id
	var replies []Reply
	for range w.received {
		if stored := a.take(ReplyQueue, anyID, w.id); stored != nil {
			replies = append(replies, a.replyOf(stored))
		} else {
			a.unreadable(o, ReplyQueue)
		}
	}
	w.replies, w.received = append(replies, w.replies...), 0
}

func (a Aggregator) takeControl(o *Outcome, w *working) bool {
	control := a.take(ControlQueue, anyID, w.id)
	if control != nil {
		o.ReplyID, o.controlBackouts = control.replyID, int(control.md.BackoutCount)
		copy(o.Caller[:], control.payload)
	} else if w.opened {
		w.control = false
		a.unreadable(o, ControlQueue)
	}
	return control != nil
}

// finish consumes the remaining records of an aggregation, and the stored unknown replies that belong to it.
func (a Aggregator) finish(o *Outcome, w *working) {
	a.takeTimer(o, w.id)
	o.Replies = w.replies
	for range w.pending {
		if request := a.take(RequestQueue, w.id, anyID); request != nil {
			a.adoptUnknown(o, request)
		}
	}
	o.Result = TimedOut
	if w.control && len(o.Replies) >= int(w.expect) {
		o.Result = Completed
	}
	a.observeEnd(o)
	*w = working{}
}

func (a Aggregator) adoptUnknown(o *Outcome, request *taken) {
	a.lockUnknown(request.md.CorrelID)
	if stored := a.take(UnknownQueue, anyID, request.md.CorrelID); stored != nil {
		a.takeTimer(o, stored.md.MsgID)
		reply := a.replyOf(stored)
		reply.Folder = request.folder
		o.Replies = append(o.Replies, reply)
	} else if a.store.hasArrived(request.md.MsgID, request.md.CorrelID) {
		o.Unused = append(o.Unused, request.folder)
	} else {
		o.Missing = append(o.Missing, request.folder)
	}
}

// takeTimer is part of the end of every aggregation and stored unknown reply.
func (a Aggregator) takeTimer(o *Outcome, id mqi.ID) {
	a.tx.OnCommit(func() { a.store.forget(id) })
	if timer := a.take(TimeoutQueue, anyID, id); timer != nil {
		o.Backouts = max(o.Backouts, int(timer.md.BackoutCount))
	}
}

// Expire ends an aggregation with the replies that have arrived.
func (a Aggregator) Expire(id mqi.ID) *Outcome {
	o := a.newOutcome()
	if w := a.lock(id); w.group != nil {
		a.takeReplies(o, w)
		a.takeControl(o, w)
		a.finish(o, w)
	} else {
		a.takeTimer(o, id)
	}
	return o
}

// Fire processes a timer from Store.NextTimer.
func (a Aggregator) Fire(t *Timer) *Outcome {
	if t.replyID == nil {
		var o *Outcome
		if t.recheck {
			o = a.newOutcome()
			a.complete(o, a.lock(t.id))
			a.tx.OnCommit(func() { t.recheck = false })
		} else {
			o = a.Expire(t.id)
		}
		o.Backouts = max(o.Backouts, o.controlBackouts)
		return o
	}
	o := a.newOutcome()
	w := a.lockRequester(*t.replyID)
	a.lockUnknown(*t.replyID)
	a.takeTimer(o, t.id)
	if stored := a.take(UnknownQueue, t.id, anyID); stored != nil {
		a.accept(o, w, a.replyOf(stored))
	}
	return o
}

// TakeUnknown removes the reply of a timer from Store.UnknownTimers, without matching it again.
func (a Aggregator) TakeUnknown(t *Timer) *Outcome {
	o := a.newOutcome()
	a.lockUnknown(*t.replyID)
	a.takeTimer(o, t.id)
	if stored := a.take(UnknownQueue, t.id, anyID); stored != nil {
		o.Result, o.Replies = Unknown, []Reply{a.replyOf(stored)}
	}
	return o
}
