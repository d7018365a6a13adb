package qmgr

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	// delayBatch is how many messages are moved in one unit of work.
	delayBatch = 64
	// delayHidden is when a message that was due is looked at again because its unit of work has not ended, or because somebody
	// else holds it.
	delayHidden = 200 * time.Millisecond
	// delayRetry is when a message that neither its destination nor the dead-letter queue takes is tried again, and when the
	// staging queue is opened again that could not be.
	delayRetry = 30 * time.Second
	// delayOutage is when a message for a shared queue is tried again while the queue-sharing group is not available.
	delayOutage = time.Second
)

// errDelayedHeld: the message is there, but locked by who browses it, or another get is at work on it.
var errDelayedHeld = errors.New("the delayed message is locked by another operation")

var errDelayedCongested = errors.New("the destination of the delayed message is full")

// delayed is a message on the staging queue.
type delayed struct {
	due  int64 // Unix milliseconds, or clock.Ticks for a retry
	slot uint32
	seq  store.Seq
}

// delays are the messages on the staging queue, the next due first: 24 bytes of memory each.
type delays struct {
	m       *Manager
	reports heldReports
	full    mover.Blockages // belongs to run
	saved   []*Queue        // those that applyNPMClass wants saved

	mu      invariants.Ranked[invariants.Leaf]
	heap    delayHeap
	retries delayHeap     // messages that were due and could not be moved
	wake    chan struct{} // holds a token when the next due may be another
	told    map[string]bool
}

type delayHeap []delayed

func (h delayHeap) Len() int { return len(h) }
func (h delayHeap) Less(i, j int) bool {
	return h[i].due < h[j].due || h[i].due == h[j].due && h[i].seq < h[j].seq
}
func (h delayHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push and Pop are for container/heap.
func (h *delayHeap) Push(x any) { *h = append(*h, x.(delayed)) }

func (h *delayHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

func (d *delays) init(m *Manager) { d.m, d.wake, d.told = m, make(chan struct{}, 1), map[string]bool{} }

// add schedules a message for its delivery time.
func (d *delays) add(x delayed) { d.push(&d.heap, x) }

func (d *delays) push(h *delayHeap, x delayed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	heap.Push(h, x)
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// next returns the heap whose first message is due first, or nil, and the time until then. The caller holds mu.
func (d *delays) next(now time.Time) (h *delayHeap, wait time.Duration) {
	if len(d.heap) > 0 {
		h, wait = &d.heap, time.UnixMilli(d.heap[0].due).Sub(now)
	}
	if len(d.retries) > 0 {
		if retry := time.Duration(d.retries[0].due - clock.Ticks(now)); h == nil || retry <= wait {
			return &d.retries, retry
		}
	}
	return h, wait
}

// due takes at most delayBatch messages that are due, or says how long to sleep. The wait is negative if nothing is scheduled.
func (d *delays) due(now time.Time) (list []delayed, wait time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	h, wait := d.next(now)
	for h != nil && wait <= 0 && len(list) < delayBatch {
		list = append(list, heap.Pop(h).(delayed))
		h, wait = d.next(now)
	}
	switch {
	case len(list) > 0:
		return list, 0
	case h == nil:
		return nil, -1
	}
	return nil, min(wait, clock.MaxSleep)
}

// run moves messages whose time has come, until the manager ends.
func (d *delays) run() {
	d.load()
	for d.m.ctx.Err() == nil {
		list, wait := d.due(d.m.opt.Clock.Now())
		if len(list) > 0 {
			d.move(list)
			continue
		}
		var timer <-chan time.Time
		if wait >= 0 {
			timer = d.m.opt.Clock.After(wait)
		}
		select {
		case <-timer:
		case <-d.wake:
		case <-d.m.ctx.Done():
		}
	}
}

// load reads what the last run left on the staging queue.
func (d *delays) load() {
	o := d.m.Lookup(ClassQueue, delaymsg.Queue)
	if o == nil || o.Queue == nil {
		return
	}
	q := o.Queue
	var all []delayed
	q.under(func() {
		q.msgs.Each(func(slot uint32, e index.Entry) bool {
			all = append(all, delayed{slot: slot, seq: e.Seq})
			return true
		})
	})
	for _, x := range all {
		d.schedule(q, x)
	}
}

// schedule reads when a message on the staging queue is due.
func (d *delays) schedule(q *Queue, x delayed) {
	rec, err := d.m.opt.Store.Read(q.qid, x.seq)
	if err != nil { // it is gone, or damaged
		q.serveWhenRepaired(err, skippedMessage{x.slot, x.seq})
		return
	}
	if header, _, err := delaymsg.Parse(rec.Body); err == nil {
		x.due = header.Due
		d.add(x)
	}
}

// move moves what is due; together, or one by one when that fails.
func (d *delays) move(list []delayed) {
	list = d.ready(list)
	if len(list) == 0 {
		return
	}
	c, err := d.m.Connect(d.m.ctx, auth.System(d.m.opt.User), ConnectOptions{ApplName: "delivery delay", Caller: callerDelayMover,
		WaitsFor: d.waitsFor})
	if err != nil {
		d.againIn(delayRetry, list...) // the queue manager ends
		return
	}
	defer c.Break()
	od := mqi.DefaultOD()
	od.ObjectName = delaymsg.Queue
	h, err := c.Open(d.m.ctx, &od, mqi.MQOO_INPUT_AS_Q_DEF)
	if err != nil {
		d.logFailure(delaymsg.Queue, err, len(list))
		d.againIn(delayRetry, list...)
		return
	}
	if len(list) > 1 && d.moveUnit(c, h, list) == nil {
		return
	}
	for _, x := range list {
		var unknown unknownGroupsError
		switch err := d.moveUnit(c, h, []delayed{x}); {
		case errors.Is(err, errDelayedHeld):
			d.againIn(delayHidden, x)
		case errors.As(err, &unknown):
			d.awaitUser(string(unknown), x)
		case mover.ClassOf(err) == mover.Outage, errors.Is(err, errDelayedCongested):
			d.againIn(delayOutage, x)
		case err != nil:
			d.againIn(delayRetry, x)
		}
	}
}

// ready leaves out what is gone, and puts off what its unit of work still hides or a browser has locked.
func (d *delays) ready(list []delayed) []delayed {
	o := d.m.Lookup(ClassQueue, delaymsg.Queue)
	if o == nil || o.Queue == nil {
		return nil
	}
	q := o.Queue
	out := list[:0]
	soon := clock.Ticks(d.m.opt.Clock.Now().Add(delayHidden))
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, x := range list {
		switch {
		case !q.msgs.Holds(x.slot, x.seq):
		case q.msgs.At(x.slot).Damaged():
		case q.msgs.At(x.slot).Hidden(), q.msgs.At(x.slot).Locked():
			x.due = soon
			d.push(&d.retries, x)
		default:
			out = append(out, x)
		}
	}
	return out
}

// holds reports whether the message has not left the queue.
func (q *Queue) holds(x delayed) (there bool) {
	q.under(func() { there = q.msgs.Holds(x.slot, x.seq) })
	return there
}

func (d *delays) againIn(wait time.Duration, list ...delayed) {
	at := clock.Ticks(d.m.opt.Clock.Now().Add(wait))
	for _, x := range list {
		x.due = at
		d.push(&d.retries, x)
	}
}

// moveUnit moves messages in one unit of work.
func (d *delays) moveUnit(c *Conn, h Handle, list []delayed) error {
	for _, x := range list {
		if err := d.moveOne(c, h, x); err != nil {
			_ = c.Backout(d.m.ctx)
			return err
		}
	}
	return c.Commit(d.m.ctx)
}

// moveOne moves a message in the connection's unit of work. A message that its destination does not take is treated as one that
// came over a channel: an exception report if it asks for one, then the dead-letter queue unless it wants to be discarded.
func (d *delays) moveOne(c *Conn, h Handle, x delayed) error {
	o := d.m.Lookup(ClassQueue, delaymsg.Queue)
	if o == nil || o.Queue == nil {
		return mqi.E("MQGET", delaymsg.Queue, mqi.MQRC_UNKNOWN_OBJECT_NAME)
	}
	got, err := mover.Get(d.m.ctx, c, h, mover.Request{Options: mqi.MQGMO_SYNCPOINT, Token: makeToken(o.Queue.qid, x.slot, x.seq)})
	switch rc := mover.Reason(err); {
	case rc == mqi.MQRC_NO_MSG_AVAILABLE && o.Queue.holds(x):
		return errDelayedHeld
	case rc == mqi.MQRC_NO_MSG_AVAILABLE: // expired, or cleared
		return nil
	case err != nil:
		d.logFailure(delaymsg.Queue, err, 1)
		return err
	}
	head, data, header, err := delaymsg.Unwrap(&msghead.Head{MD: got.MD}, got.Data)
	if err != nil {
		d.logFailure(delaymsg.Queue, err, 1)
		_, err = mover.DeadLetter(c, mover.Undelivered{MD: got.MD, Data: got.Data, To: mover.Destination{Queue: delaymsg.Queue},
			Reason: mqi.MQRC_FORMAT_ERROR})
		return err
	}
	if header.Options&heldReport != 0 {
		return c.sendHeldReport(&head.MD, data, header)
	}
	to, name := mover.Destination{Queue: header.Queue, QMgr: header.QMgr, Topic: header.Topic}, cmp.Or(header.Topic, header.Queue)
	c.republishes = header.Topic != "" // a queue name may have become an alias of a topic since the put
	err = mover.Put1(context.WithoutCancel(d.m.ctx), c, to, head.MD, data, mover.PutOptions{Extra: header.Options})
	if err == nil {
		d.clearFailure(name)
		d.full.Accepted(to)
		return nil
	}
	if d.waitsFor(c.FailedPut(to, mover.Reason(err), len(data))) {
		return errDelayedCongested
	}
	if mover.ClassOf(err) == mover.Interrupted || d.m.ctx.Err() != nil {
		return err
	}
	d.logFailure(name, err, 1)
	_, err = mover.DeadLetter(c, mover.Undelivered{MD: head.MD, Data: data, To: to, Reason: mover.Reason(err)})
	return err
}

func (d *delays) waitsFor(f mover.FailedPut) bool { return d.full.Waits(f, d.m.opt.Clock.Now()) }

// logFailure writes to the log why delayed messages do not move: once for each destination.
func (d *delays) logFailure(where string, err error, n int) {
	d.mu.Lock()
	again := d.told[where]
	if len(d.told) < 1000 {
		d.told[where] = true
	}
	d.mu.Unlock()
	if again || d.m.ctx.Err() != nil {
		return
	}
	d.m.opt.Log.Warn().Err(err).Str(obs.FieldAMQ, "AMQ7489W").Str("destination", where).Int("messages", n).
		Msgf("delayed messages for %s could not be delivered: they go to the dead-letter queue unless they ask to be discarded, and are tried again if that fails too", where)
}

// clearFailure lets the next trouble with a destination be told again.
func (d *delays) clearFailure(where string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.told, where)
}
