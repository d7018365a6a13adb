package history

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// A clear, a stop and the deletion of a queue record only how many messages they removed. Such a removal ends a message's story only
// if no other end is possible: the history would have the message's get, and has no gap since the put. Otherwise the story has an OpenEnd.

// Witness says which gets from a queue the history was recording when the queue was emptied. The values are stored.
type Witness uint32

// The witnesses.
const (
	NoGets         Witness = iota // other members can get from the queue, or the removal may have left messages
	PersistentGets                // those of persistent messages and dead letters
	AllGets                       // the queue is a chosen one
)

// emptyingDiscards are the reasons of the discards that remove queued messages. Most others concern messages that a queue has refused.
var emptyingDiscards = []string{discard.Stopped.String(), discard.QueueDeleted.String(), discard.StructureRecovered.String(),
	discard.GroupDissolved.String()}

// OpenEnd says that the history does not know what became of a message after its put on a queue.
type OpenEnd struct {
	Queue string `json:"queue"`
	// Removal is the first later clear or discard on the queue, which may or may not include the message. It is nil if there is none.
	Removal *Event `json:"removal,omitempty"`
}

// stay is a message on a queue from which no entry has removed it.
type stay struct {
	put     entry
	since   int64  // the end of the last unit of work that had the message
	unclear bool   // the queue has had several messages with the MsgId, and the history does not show which one is left
	unread  int64  // the time of the first later expiry on the queue that has only hashes, or 0
	end     *entry // the first entry with only a count that can have removed it
}

// hasOnlyCount reports whether the entry stands for messages that it does not identify.
func (e *entry) hasOnlyCount() bool {
	return (e.op == Clear || e.op == Discard) && e.msgID.IsZero() && e.flags&hasHashes == 0
}

// openStays returns the stays of the messages that were found, by queue.
func (s *search) openStays() map[string][]*stay {
	type place struct {
		queue string
		hash  uint32 // of the MsgId
	}
	copies, last := map[place]int{}, map[place]*stay{}
	for i := range s.found {
		e := &s.found[i].entry
		p := place{e.texts[queueText], msghead.HashID(&e.msgID)}
		if e.flags&hasHashes != 0 {
			p.hash = e.msgHash
		}
		backedOut := e.flags&isBackedOut != 0
		switch {
		case p.queue == "" || s.Queue != "" && !objdef.Generic(s.Queue, p.queue) || e.op == Refuse || e.op == Publish:
		case e.op != Put && e.op != DeadLetter:
			if !backedOut {
				copies[p]--
			}
			if t := last[p]; t != nil {
				t.since, t.unclear = max(t.since, e.ended), t.unclear || !backedOut
			}
		case !backedOut:
			copies[p]++
			last[p] = &stay{put: *e, since: e.ended}
		}
	}
	stays := map[string][]*stay{}
	for p, t := range last {
		if copies[p] > 0 {
			stays[p.queue] = append(stays[p.queue], t)
		}
	}
	return stays
}

// consider notes a later entry of the queue. A discard of nonpersistent messages, as at a stop, leaves the persistent ones.
func (t *stay) consider(e *entry) {
	switch {
	case e.time < t.since:
	case e.op == Expire:
		if t.unread == 0 || e.time < t.unread {
			t.unread = e.time
		}
	case e.op == Discard && e.flags&isPersistent == 0 && t.put.flags&isPersistent != 0:
	case t.end == nil || e.time < t.end.time:
		t.end = new(*e)
	}
}

// alwaysRecorded reports whether the history records the message's get also from a queue that is not chosen.
func (t *stay) alwaysRecorded() bool { return t.put.flags&isPersistent != 0 || t.put.op == DeadLetter }

// hasEnded reports whether t.end is the only way in which the message can have left its queue.
func (t *stay) hasEnded(chains []chain, gaps []Gap) bool {
	if t.end == nil || t.unclear {
		return false
	}
	if witness := Witness(t.end.bytes); witness != AllGets && (witness != PersistentGets || !t.alwaysRecorded()) {
		return false
	}
	// The hashes of a message on a transmission queue are not those of the MsgId in its header, which its put has.
	inTransit := t.put.op == Put && t.put.texts[destinationText] != ""
	if inTransit && t.unread != 0 && t.unread <= t.end.time {
		return false
	}
	from, to := micros(t.put.ended), micros(t.end.time)
	beginsLater := func(c chain) bool { return !c.begun || c.from > t.put.ended }
	interrupts := func(g Gap) bool { return g.From.Before(to) && (g.To.IsZero() || !g.To.Before(from)) }
	return !slices.ContainsFunc(chains, beginsLater) && !slices.ContainsFunc(gaps, interrupts)
}

// findRemovals shows each stay the entries of its queue that do not identify their messages.
func (s *search) findRemovals(ctx context.Context, r Reader, stays map[string][]*stay) error {
	visit := func(e *entry) {
		empties := e.hasOnlyCount() && (e.op == Clear || slices.Contains(emptyingDiscards, e.texts[reasonText]))
		if (empties || e.op == Expire && e.flags&hasHashes != 0) && e.time <= s.until {
			for _, t := range stays[e.texts[queueText]] {
				t.consider(e)
			}
		}
	}
	since, queues := s.until, slices.Collect(maps.Keys(stays))
	for _, ofQueue := range stays {
		for _, t := range ofQueue {
			since = min(since, t.since)
		}
	}
	mayHaveQueue := func(payload []byte) bool {
		return len(queues) > maxNeedles ||
			slices.ContainsFunc(queues, func(queue string) bool { return bytes.Contains(payload, []byte(queue)) })
	}
	for _, kind := range []shareKind{losses, volatileLosses, routine} { // the last has those beyond the Quota
		_, err := r.scan(ctx, kind, func(h header, payload []byte) bool {
			return h.to < since || !mayHaveQueue(payload) || eachEntry(payload, visit)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addEnds adds the removals that end a story, and returns at most one open end for each queue. chains are those of the search.
func (s *search) addEnds(ctx context.Context, r Reader, chains []chain) (open []OpenEnd, err error) {
	if len(s.followed) == 0 && s.CorrelID.IsZero() || s.Topic != nil { // a topic does not select the gets
		return nil, nil
	}
	stays := s.openStays()
	if len(stays) == 0 {
		return nil, nil
	}
	if err := s.findRemovals(ctx, r, stays); err != nil {
		return nil, err
	}
	whole := extentOf(chains)
	var gaps []Gap
	for _, c := range chains {
		gaps = append(gaps, c.gapsIn(whole)...)
	}
	for _, queue := range slices.Sorted(maps.Keys(stays)) {
		var ends []entry
		var doubt *stay
		for _, t := range stays[queue] {
			switch {
			case t.hasEnded(chains, gaps):
				if !slices.Contains(ends, *t.end) {
					ends = append(ends, *t.end)
					s.add(finding{entry: *t.end, probable: true})
				}
			case t.end == nil && t.alwaysRecorded():
			case doubt == nil || t.since < doubt.since:
				doubt = t
			}
		}
		if doubt != nil {
			open = append(open, doubt.openEnd())
		}
	}
	s.prune()
	return open, nil
}

func (t *stay) openEnd() OpenEnd {
	open := OpenEnd{Queue: t.put.texts[queueText]}
	if t.end != nil {
		open.Removal = new((&finding{entry: *t.end}).event())
	}
	return open
}

// note returns the open end in words. at formats a time.
func (o OpenEnd) note(at func(time.Time) string) string {
	if o.Removal == nil {
		return fmt.Sprintf("A nonpersistent message was put on %s. Its get is recorded only if the queue is a chosen one.", quoted(o.Queue))
	}
	return fmt.Sprintf("It is not known whether the message was still on %s at %s (%s), because the history may lack its get.",
		quoted(o.Queue), at(o.Removal.Time), o.Removal.Text)
}
