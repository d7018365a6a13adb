package qmgr

import (
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
)

// The path of a put. An MQPUT to a queue, a topic or a distribution list, delayed or not, passes the stages of
// putting.run. The parts for each kind of destination are in put_queue.go, publish.go, distlist.go and delay.go.
// A repeated put (repeat.go) begins at send. putAs skips the stages. Neither skips the queue's rules in admit.go.

// putting is one put on its way through the stages.
type putting struct {
	c    *Conn
	op   string
	h    *handle
	md   *mqi.MD
	pmo  *mqi.PMO
	body []byte
	lent bool  // body is the caller's again after the call
	by   any   // passed to Wakers; nil rules out handoff
	due  int64 // when a delayed message is to be delivered, in Unix milliseconds
	list *uow  // collects the puts of a distribution list outside syncpoint

	definitions definitions // for a repetition

	attempt *attempt // set for a publication from another queue manager

	cause error // explains a reason code of 2071

	// Set by route.
	to *handle // h, or the handle that a router chose for this message

	// Set by admit.
	head       *msghead.Head
	pub        *publication // nil unless h is a topic
	reused     *put1Message // has head and pub, if they last only for the call
	segmentLen int          // 0 if the message fits its queue
	group      groupPos     // h's position in logical order after the put
	warn       mqi.RC

	// Set by stage.
	unit    *uow     // the connection's or a new one; nil if there is nothing to commit
	pooled  *putUnit // has unit, if that can be used again
	counted int      // messages that count against MAXUMSGS
	matched int      // subscriptions and queue managers that a publication is for
	handoff handoff  // the getter that takes the message directly, if any
	staging bool     // the message goes to the staging queue of delayed messages

	// Set by commit.
	durable bool // unit is durable and not yet visible
	paced   bool // the put counts among the producers of its queue (pace.go)
}

// run passes the put through all stages and returns its result.
func (p *putting) run() error {
	defer p.c.spillAfterPut()
	if rc := p.prepare(); rc != 0 {
		return p.followRefusal(p.failure(rc))
	}
	if err := p.sendOrFollowRefusal(); err != nil {
		return err
	}
	if p.canRepeat() {
		p.remember()
	}
	return p.result()
}

// prepare runs the stages that change no queue.
func (p *putting) prepare() mqi.RC {
	rc := p.validate()
	if rc == 0 {
		rc = p.route()
	}
	if rc == 0 {
		rc = p.admit()
	}
	return rc
}

// failure returns the error for a stage's reason code.
func (p *putting) failure(rc mqi.RC) error {
	if rc == mqi.MQRC_STORAGE_NOT_AVAILABLE && p.cause == nil {
		p.cause = &alarm.Error{Reading: p.c.m.Alarm.Last()}
	}
	return mqi.Wrap(p.op, p.object(), rc, p.cause)
}

// sendOrFollowRefusal is send, and also traces a refusal.
func (p *putting) sendOrFollowRefusal() error {
	if err := p.send(); err != nil {
		return p.followRefusal(err)
	}
	return nil
}

// send runs the stages that change queues. If one fails or panics, nothing of the put remains.
func (p *putting) send() error {
	defer p.release()
	p.commitEarlierBatch()
	p.c.awaitedCopy = nil
	if rc := p.stageIfMemoryAllows(); rc != 0 {
		return p.failure(rc)
	}
	if u := p.unit; u != nil {
		p.describeStaged(u.puts[u.summedPuts:])
	}
	if err := p.commit(); err != nil {
		return p.commitFailed(err)
	}
	p.deliver()
	return nil
}

// validate checks the call itself, whatever its destination.
func (p *putting) validate() mqi.RC {
	if p.c.spillFailed {
		if rc := p.c.m.spillUnit(p.c.work); rc != 0 {
			return rc
		}
	}
	if p.md.Version < 1 || p.md.Version > 2 {
		return mqi.MQRC_MD_ERROR
	}
	return p.c.checkPutOptions(p.op, p.h, p.pmo)
}

// route lets a cluster or a group choose the queue for this message. MQOPEN has resolved all other destinations.
func (p *putting) route() (rc mqi.RC) {
	if p.to = p.h; p.h.res.routing != nil {
		p.to, rc = p.routed()
	}
	return rc
}

// admit applies the destination's rules and defaults, and builds the message. It changes no queue.
func (p *putting) admit() mqi.RC {
	switch {
	case p.h.list != nil:
		return 0 // each queue admits its own copy
	case p.h.topic != nil:
		return p.admitToTopic()
	}
	return p.admitToQueue()
}

// stage reserves a place for each copy of the message, on a queue or with a waiting getter, and records it in p.unit.
// This is where a full queue or unit of work refuses the put.
func (p *putting) stage() mqi.RC {
	switch {
	case p.h.list != nil:
		return p.stageOnList()
	case p.due != 0:
		return p.stageDelayed()
	case p.h.topic != nil:
		return p.stageOnTopic()
	}
	return p.stageRetriedOrNew()
}

// commit makes the staged work durable, or adds it to the unit of work that will.
func (p *putting) commit() (err error) {
	switch u := p.unit; {
	case u == nil:
	case p.syncpoint():
		work := p.c.begun()
		if work != u {
			work.join(u)
		}
		work.n += p.counted
	case p.list != nil:
		p.list.join(u)
	case p.batchable():
		p.joinBatch()
	default:
		u.by = p.c.collector()
		p.beginPacing()
		p.durable, err = p.c.m.makeDurable(u)
	}
	return err
}

// deliver makes the committed messages visible and serves the getters that wait for them.
func (p *putting) deliver() {
	if p.durable {
		p.c.m.deliver(p.unit)
	}
	if p.handoff.getter != nil {
		p.handoff.complete(p.by, p.h.source(p.c), p.head, len(p.body))
	}
	p.endPacing()
}

// release frees whatever a put that did not reach its end still holds.
func (p *putting) release() {
	p.handoff.cancel()
	p.cancelPacing()
	if p.unit != nil && p.unit != p.c.work {
		p.c.m.leftover(p.unit)
	}
	p.recycleUnit()
}

func (p *putting) commitFailed(cause error) error {
	switch {
	case p.h.list != nil:
		p.h.list.failed(storeReason(p.op, p.object(), cause))
		return nil // result reports it for each queue
	case p.due != 0:
		return storeReason("MQPUT", delaymsg.Queue, cause)
	}
	return storeReason(p.op, p.object(), cause)
}

// result fills the caller's MQMD and MQPMO, and returns the warning if there is one.
func (p *putting) result() error {
	switch {
	case p.h.list != nil:
		return p.listResult()
	case p.due != 0:
		p.delayedResult()
	case p.h.topic != nil:
		p.topicResult()
	default:
		p.queueResult()
	}
	output(p.md, &p.head.MD)
	if p.warn != 0 {
		return mqi.Warn(p.op, p.h.name, p.warn)
	}
	return nil
}

func (p *putting) syncpoint() bool  { return p.pmo.Options&mqi.MQPMO_SYNCPOINT != 0 }
func (p *putting) inBranch() bool   { return p.syncpoint() && p.c.xa.active != nil }
func (p *putting) persistent() bool { return p.head.MD.Persistence == mqi.MQPER_PERSISTENT }

// object names the destination in errors.
func (p *putting) object() string {
	switch {
	case p.h.list != nil:
		return "distribution list"
	case p.staging:
		return delaymsg.Queue
	}
	return p.h.name
}

// count records that the put adds n messages to the unit of work, if MAXUMSGS allows it.
func (p *putting) count(n int) mqi.RC {
	if p.counted = n; !p.syncpoint() {
		return 0
	}
	return p.c.room(n)
}

// putUnit is the unit of work of one put. Most of them are used again, because beside a deep queue or a large topic tree every
// garbage collection is expensive.
type putUnit struct {
	uow
	onePut     [1]putRef
	oneChange  [1]*retain.Change
	oneDiscard [1]discard.Event
}

var putUnits = sync.Pool{New: func() any { return new(putUnit) }}

// newUnit returns an empty unit of work, which lasts until the put's release.
func (p *putting) newUnit() *uow {
	if p.c.dry != nil || !p.c.m.opt.localFastPaths() {
		return &uow{dry: p.c.dry, inBranch: p.inBranch()}
	}
	u := putUnits.Get().(*putUnit)
	u.puts, u.retained, u.discards = u.onePut[:0], u.oneChange[:0], u.oneDiscard[:0]
	u.inBranch = p.inBranch()
	p.pooled = u
	return &u.uow
}

// recycleUnit clears the unit for another put, unless the log has seen it or it has not ended in order.
func (p *putting) recycleUnit() {
	u := p.pooled
	if u == nil || !u.ended || u.back || len(u.puts) > 1 || len(u.firing) > 0 || u.tx.Persistent() && !p.syncpoint() {
		return
	}
	u.tx.Reuse()
	*u = putUnit{uow: uow{tx: u.tx}}
	p.unit, p.pooled = nil, nil
	putUnits.Put(u)
}
