package qmgr

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/store"
)

// selectorScan remembers, by priority, how far a handle's selector has examined the queue, so that no get rereads a
// rejected message. It is guarded by the queue's lock.
type selectorScan [10]scannedList

// scannedList says that every message up to seq has been rejected, except those in open.
type scannedList struct {
	seq    store.Seq
	open   []entryRef // hidden when they were passed, or accepted; in order
	anchor entryRef   // a message at or before seq, from which the walk resumes
}

type entryRef struct {
	slot uint32
	seq  store.Seq
}

// changingFields are those whose value can change while a message is on a queue.
var changingFields = regexp.MustCompile(`(?i)DeliveryCount|BackoutCount|Redelivered`)

// newSelectorScan returns nil unless there is a selector whose verdict on a message is final.
func newSelectorScan(od *mqi.OD, sel *selector.Selector) *selectorScan {
	if sel == nil || changingFields.MatchString(od.SelectionString) {
		return nil
	}
	return new(selectorScan)
}

// remembersRejected reports whether the get searches from the start of the queue without an index.
func (g *getting) remembersRejected() bool {
	t := g.match
	return g.h.scanned != nil && !t.byMsg && !t.byCor && !t.byToken && t.logical == nil && !t.complete &&
		g.gmo.Options&mqi.MQGMO_BROWSE_NEXT == 0
}

// reject records a rejected message and returns the position in open of the message after it.
func (sc *selectorScan) reject(p place, slot uint32) int {
	l := &sc[p.prio]
	i, found := slices.BinarySearchFunc(l.open, p.seq, func(r entryRef, seq store.Seq) int { return cmp.Compare(r.seq, seq) })
	if found {
		l.open = slices.Delete(l.open, i, i+1)
	}
	if p.seq == l.seq {
		l.anchor = entryRef{slot, p.seq}
	}
	return i
}

// next is Queue.walk without the rejected messages. s.after, if set, is the message that was just rejected.
func (sc *selectorScan) next(q *Queue, s *search) uint32 {
	for p := s.top(q); p >= 0; p-- {
		l, from := &sc[p], 0
		if s.after.set && p == int(s.after.prio) {
			from = sc.reject(s.after, s.from)
		} else {
			l.open = slices.DeleteFunc(l.open, func(r entryRef) bool { return !q.slab.valid(r.slot, r.seq) })
		}
		for _, r := range l.open[from:] {
			if len(s.dead) < expireBatch && q.slab.valid(r.slot, r.seq) && q.fits(s, r.slot) {
				return r.slot
			}
		}
		if slot := l.advance(q, s, l.resume(q, &q.lists[p])); slot != 0 {
			return slot
		}
	}
	return 0
}

// resume returns the slot from which the walk continues. If another getter has taken the anchor, the last examined
// message is sought from both ends of the list, so that a backlog on one side of it is not walked.
func (l *scannedList) resume(q *Queue, in *list) uint32 {
	if q.slab.valid(l.anchor.slot, l.anchor.seq) {
		return l.anchor.slot
	}
	examined := func(slot uint32) bool { return slot != 0 && q.slab.at(slot).seq <= l.seq }
	front, back := in.head, in.tail
	if !examined(front) {
		return front
	}
	for !examined(back) && examined(q.slab.at(front).next) {
		front, back = q.slab.at(front).next, q.slab.at(back).prev
	}
	if examined(back) {
		front = back
	}
	l.anchor = entryRef{front, q.slab.at(front).seq}
	return front
}

// advance walks the messages that have not been examined, up to the first candidate.
func (l *scannedList) advance(q *Queue, s *search, slot uint32) uint32 {
	for ; slot != 0 && len(s.dead) < expireBatch; slot = q.slab.at(slot).next {
		e := q.slab.at(slot)
		ref := entryRef{slot, e.seq}
		if e.seq <= l.seq || s.after.set && e.seq == s.after.seq {
			if l.seq = max(l.seq, e.seq); e.flags&hidden == 0 {
				l.anchor = ref
			}
			continue
		}
		l.seq, l.open = e.seq, append(l.open, ref)
		if s.after.behind(e) && q.fits(s, slot) {
			return slot
		}
	}
	return 0
}
