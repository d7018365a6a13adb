package qmgr

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/store"
)

// inheritsNPMClass reports whether a queue holds messages on behalf of other queues, whose NPMCLASS then applies.
func (q *Queue) inheritsNPMClass() bool {
	return q.obj.Name == delaymsg.Queue || strings.HasPrefix(q.obj.Name, objdef.AggregationPrefix)
}

// applyNPMClass gives delayed messages their destination's NPMCLASS at shutdown, and stored replies that of their input queue.
func (d *delays) applyNPMClass(mode store.StopMode) {
	if mode == store.Preempt {
		return
	}
	d.saveSome(delaymsg.Queue, d.survives)
	for _, def := range d.m.Definitions(objdef.AggregationPrefix+"*", ClassQueue) {
		d.saveSome(def.Name, d.replySurvives)
	}
}

// replySurvives reports whether the input queue of a stored reply, which its ReplyToQ names, has NPMCLASS(HIGH).
func (d *delays) replySurvives(rec store.Rec) bool {
	head, err := msghead.Decode(rec.Head)
	if err != nil {
		return false
	}
	o := d.m.Lookup(ClassQueue, head.MD.ReplyToQ)
	return o != nil && o.Queue != nil && (o.Queue.shared != nil || o.Queue.savesNonpersistent())
}

// saveSome keeps some of a queue's nonpersistent messages. The store saves whole queues, so if any of them is to survive,
// this removes the others and has the queue saved.
func (d *delays) saveSome(queue string, survives func(store.Rec) bool) {
	o := d.m.Lookup(ClassQueue, queue)
	if o == nil || o.Queue == nil || o.Queue.savesNonpersistent() {
		return
	}
	q, saved := o.Queue, false
	var waiting []store.Seq
	q.under(func() {
		q.msgs.Each(func(_ uint32, e index.Entry) bool {
			if !e.Logged() {
				waiting = append(waiting, e.Seq)
			}
			return true
		})
	})
	var others store.Tx
	for _, seq := range waiting {
		rec, err := d.m.opt.Store.Peek(q.qid, seq, nil)
		if err != nil { // it was delivered meanwhile
			continue
		}
		if survives(rec) {
			saved = true
		} else {
			others.Remove(q.qid, seq, false)
		}
	}
	if saved {
		d.saved = append(d.saved, q)
		d.m.removeLate(&others)
	}
}

// survives reports whether a staged message would be on an NPMCLASS(HIGH) queue had it not been delayed. For a publication,
// one subscription with such a queue is enough.
func (d *delays) survives(rec store.Rec) bool {
	head, err := msghead.Decode(rec.Head)
	if err != nil {
		return false
	}
	head, body, header, err := delaymsg.Unwrap(head, rec.Body)
	if err != nil {
		return false
	}
	isHigh := func(queue, manager string) bool {
		r, rc := d.m.resolveMessage(&uow{}, manager, queue, head, body)
		if rc != 0 {
			return true // its class is unknown, and the route may return, as when a member rejoins its cluster
		}
		return r.base != nil && r.base.Queue != nil && r.base.Queue.savesNonpersistent()
	}
	if header.Topic == "" {
		return isHigh(header.Queue, header.QMgr)
	}
	return slices.ContainsFunc(d.m.subs.tree.Match(nil, header.Topic), func(s *pubsub.Sub) bool {
		return isHigh(cfgOf(s).dest, cfgOf(s).destQMgr)
	})
}

// savesNonpersistent reports whether a shutdown saves the queue's nonpersistent messages. Saved ones stay until the start-up
// scripts are complete, because a script may replace a queue first and set NPMCLASS(HIGH) later.
func (q *Queue) savesNonpersistent() bool {
	cfg, configured := q.cfg.Load(), q.m.opt.Configured
	return (cfg.npmHigh || q.restored && configured != nil && !configured()) && cfg.deftype != "TEMPDYN"
}
