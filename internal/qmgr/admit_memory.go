package qmgr

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Where the memory alarm applies. A put is judged as a whole, before any copy of it is made, so that no copy is discarded or
// dead-lettered for lack of memory. What the queue manager derives from an accepted message never asks.

// anyPut is the work that depends on the depth of a queue.
const anyPut = alarm.Backlog | alarm.Put

// MakeEssential exempts a connection from the memory alarm. It is for one that is about to end and holds messages that it cannot back out.
func (c *Conn) MakeEssential() { c.madeEssential.Store(true) }

func (c *Conn) isEssential() bool { return c.has(exemptFromAlarm) || c.madeEssential.Load() }

// stageIfMemoryAllows is stage, after checkMemory. A put that fails takes no get's place.
func (p *putting) stageIfMemoryAllows() mqi.RC {
	work, replaced, late := p.work(), int32(0), 0
	if work != nil {
		replaced, late = work.replaced, len(work.lateReplies)
	}
	rc := p.checkMemory()
	if rc == 0 {
		rc = p.stage()
	}
	if rc != 0 && work != nil {
		work.replaced = replaced
		work.forgetLateReplies(late)
	}
	return rc
}

// checkMemory refuses a put that would add to a backlog on any of its queues.
func (p *putting) checkMemory() mqi.RC {
	membudget.BrakeSometimes()
	if !p.c.m.Alarm.Refuses(anyPut) || p.c.isEssential() || !p.addsToBacklog() {
		return 0
	}
	p.cause = p.c.refuseForMemory()
	return mqi.MQRC_STORAGE_NOT_AVAILABLE
}

func (p *putting) addsToBacklog() bool {
	b := backlogs{m: p.c.m, head: p.head, body: p.body, work: p.work()}
	switch {
	case p.h.list != nil:
		return false // each queue's put asks
	case p.due != 0:
		return b.atAddress("", delaymsg.Queue)
	case p.h.topic != nil:
		return (p.pub.arrival == nil || !p.pub.arrival.passesClear) && b.ofSubscribers(p.pub)
	case p.storesReply():
		return false
	}
	return b.at(p.to.queue)
}

// work returns the unit of work that the put will join, or nil if there is none yet.
func (p *putting) work() *uow {
	if !p.syncpoint() {
		return nil
	}
	return p.c.work
}

// storesReply reports whether a flow moves a reply to its aggregation. That adds nothing, and only completing aggregations frees them.
func (p *putting) storesReply() bool {
	name := p.to.queue.obj.Name
	return p.c.has(storesAggregationReplies) && strings.HasPrefix(name, objdef.AggregationPrefix) && strings.HasSuffix(name, ".REPLY")
}

// refuseForMemory counts a refusal, unless the connection only explains a put, and returns its cause.
func (c *Conn) refuseForMemory() error {
	if c.dry != nil {
		return &alarm.Error{Reading: c.m.Alarm.Last()}
	}
	return c.m.Alarm.Refuse()
}

// backlogs finds out whether a message would add to a queue that may not grow now.
type backlogs struct {
	m        *Manager
	head     *msghead.Head
	body     []byte
	work     *uow // that the put will join; may be nil
	streamed bool // the message is the copy for a STREAMQ, of which no copy is made
}

func (b backlogs) at(q *Queue) bool {
	if b.hasBacklog(q) {
		replaced := b.replaceGet(q, len(b.head.Props)+len(b.body))
		if !replaced {
			return true
		}
	}
	stream := q.cfg.Load().streamQ
	if stream == "" || b.streamed {
		return false
	}
	b.streamed = true
	alias := b.m.aliasOfTopic(&mqi.OD{ObjectName: stream}, mqi.MQOO_OUTPUT)
	if alias == nil {
		return b.atAddress("", stream)
	}
	def := alias.Def()
	if def == nil { // deleted meanwhile
		return false
	}
	topic, _, err := b.m.topicOf(def.Get("TARGET"), "")
	return err == nil && b.ofSubscribers(newPublication(b.m, topic, b.head, b.body))
}

// How many puts of a unit of work do not count towards the backlog of their queues. No consumer can get them before the commit, so
// the unit would otherwise be refused however often it was repeated.
const (
	ownPutsWhenFull     = 10000 // the default MAXUMSGS
	ownPutsWhenCritical = alarm.DeepQueue
)

func (b backlogs) hasBacklog(q *Queue) bool {
	backlog, maxOwn := alarm.DeepQueue, ownPutsWhenFull
	if b.m.Alarm.Refuses(alarm.Put) {
		backlog, maxOwn = 1, ownPutsWhenCritical
	} else if !b.m.Alarm.Refuses(alarm.Backlog) {
		return false
	}
	var messages int
	period := b.m.Alarm.CriticalPeriod()
	q.under(func() {
		messages = q.msgs.Len()
		if period != 0 && q.critical.period != period {
			q.use().critical = criticalMark{period: period, first: q.nextSeq, depth: messages}
		}
	})
	if b.work == nil || len(b.work.puts) >= maxOwn || messages < backlog || messages-len(b.work.puts) >= backlog {
		return messages >= backlog
	}
	for _, put := range b.work.puts {
		if put.q == q && !put.cancelled {
			messages--
		}
	}
	return messages >= backlog
}

// replyGrowth is how much longer a message may be than the one that it replaces.
const replyGrowth = 64 << 10

// replaceGet lets a message of that length take the place of the next one that the unit has got, and reports whether there was such
// a place. The commit then frees about as much memory as it takes, and a server can answer the requests that raised the alarm.
func (b backlogs) replaceGet(to *Queue, length int) bool {
	u := b.work
	if u == nil || int(u.replaced) >= len(u.gets) {
		return false
	}
	got := &u.gets[u.replaced]
	if length > int(got.size)+replyGrowth || got.q.shared != nil {
		return false
	}
	if period := b.m.Alarm.CriticalPeriod(); got.arrivedDuring(period) {
		admitted := to.admitLateReply()
		if !admitted {
			return false
		}
		u.lateReplies = append(u.lateReplies, lateReply{to, period})
	}
	u.replaced++
	return true
}

// criticalMark is where a queue's messages of a period at the level Critical begin. Those make room only for a late reply.
// Otherwise a mover that keeps its input queue empty would let its producers fill the memory.
type criticalMark struct {
	period uint32
	first  store.Seq
	depth  int // before first
	late   int // replies admitted since, without those that have failed or were backed out
	undone int // puts from first on that were backed out
}

// dropPut removes an uncommitted put, which does not count as sent. The caller holds the queue's lock.
func (q *Queue) dropPut(slot uint32) {
	if mark := &q.critical; q.msgs.At(slot).Seq >= mark.first {
		mark.undone++
	} else {
		mark.depth--
	}
	q.msgs.Drop(slot)
}

// lateReply is a put that admitLateReply has counted.
type lateReply struct {
	q      *Queue
	period uint32
}

// forgetLateReplies gives back the places of all but the first n, whose puts have failed or are backed out.
func (u *uow) forgetLateReplies(n int) {
	for _, reply := range u.lateReplies[n:] {
		reply.q.under(func() {
			if mark := &reply.q.critical; mark.period == reply.period {
				mark.late--
			}
		})
	}
	u.lateReplies = u.lateReplies[:n]
}

// admitLateReply lets a transmission queue take as many as it has sent in this period, and DeepQueue more. Two queue managers that
// serve each other then cannot deadlock: each reply that one adds follows a request that the other has sent.
func (q *Queue) admitLateReply() (admitted bool) {
	if !q.cfg.Load().xmitq {
		return false
	}
	q.under(func() {
		mark := &q.use().critical
		sent := mark.depth + int(q.nextSeq-mark.first) - mark.undone - q.msgs.Len()
		admitted = mark.late < sent+alarm.DeepQueue
		if admitted {
			mark.late++
		}
	})
	return admitted
}

func (g *getRef) arrivedDuring(period uint32) (arrived bool) {
	if period != 0 {
		g.q.under(func() { arrived = g.q.critical.period == period && g.seq >= g.q.critical.first })
	}
	return arrived
}

// atAddress leaves it to the put to report an address that cannot be resolved.
func (b backlogs) atAddress(qmName, qName string) bool {
	if !b.m.Alarm.Refuses(anyPut) {
		return false
	}
	t, rc := b.m.previewTarget(qmName, qName, b.head, b.body)
	return rc == 0 && b.at(t.q)
}

// ofSubscribers covers the local ones. Only the Distributor knows the others, and copier.checkForwards asks for those.
func (b backlogs) ofSubscribers(p *publication) bool {
	for _, s := range liveCopy.recipients(p, p.candidates(nil)) {
		cfg := cfgOf(s)
		if cfg.queue != nil && b.at(cfg.queue) || cfg.queue == nil && b.atAddress(cfg.destQMgr, cfg.dest) {
			return true
		}
	}
	return false
}

// checkForwards refuses a publication that would add to a backlog on a transmission queue. It comes before the local copies.
func (c *copier) checkForwards(p *publication, list []pubsub.Forward) mqi.RC {
	if !c.m.Alarm.Refuses(anyPut) || c.publisher == nil || c.publisher.isEssential() || c.u.streamed {
		return 0
	}
	b := backlogs{m: c.m, head: p.head, body: p.body, work: c.work}
	for _, f := range list {
		if f.Kind != pubsub.Owed && b.atAddress(f.QMgr, PublicationQueue) {
			_ = c.publisher.refuseForMemory() // putting.failure finds the cause
			return mqi.MQRC_STORAGE_NOT_AVAILABLE
		}
	}
	return 0
}

// freeHandles is how many handles a connection may open however short memory is, so that it can still consume.
const freeHandles = 4

// mayHold fails if there is no memory for a connection, or for a further handle, queue or subscription of it.
// lasting says that the object outlives the connection.
func (c *Conn) mayHold(op, object string, lasting bool) error {
	work := alarm.Resource
	switch {
	case c.has(boundedInNumber), c.has(lastsOneRequest) && c.who.Admin: // their number is bounded
		work = 0
	case c.who.Admin, c.has(lastsOneRequest):
		work = alarm.AdminResource
	}
	if lasting {
		work |= alarm.Definition
	}
	if !c.m.Alarm.Refuses(work) || c.isEssential() {
		return nil
	}
	return mqi.Wrap(op, object, mqi.MQRC_STORAGE_NOT_AVAILABLE, c.refuseForMemory())
}
