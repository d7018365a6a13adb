package history

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// stay is a message on a queue from which no entry has removed it.
type stay struct {
	put entry
	end *entry // the first entry with only a count that can have removed it
}

// openStays returns the stays of the messages that were found, by queue.
func (s *search) openStays() map[string][]*stay {
	type place struct {
		queue string
		hash  uint32 // of the MsgId
	}
	copies, lastPut := map[place]int{}, map[place]*entry{}
	for i := range s.found {
		e := &s.found[i].entry
		p := place{e.texts[queueText], msghead.HashID(&e.msgID)}
		if e.flags&hasHashes != 0 {
			p.hash = e.msgHash
		}
		switch {
		case e.flags&isBackedOut != 0 || p.queue == "" || s.Queue != "" && !objdef.Generic(s.Queue, p.queue):
		case e.op == Put || e.op == DeadLetter:
			copies[p]++
			lastPut[p] = e
		case e.op != Refuse && e.op != Publish:
			copies[p]--
		}
	}
	stays := map[string][]*stay{}
	for p, put := range lastPut {
		if copies[p] > 0 {
			stays[p.queue] = append(stays[p.queue], &stay{put: *put})
		}
	}
	return stays
}

// consider notes an entry with only a count. A discard of nonpersistent messages, as at a stop, leaves the persistent ones.
func (t *stay) consider(e *entry) {
	applies := e.op == Clear || e.flags&isPersistent != 0 || t.put.flags&isPersistent == 0
	if applies && e.time >= t.put.ended && (t.end == nil || e.time < t.end.time) {
		t.end = new(*e)
	}
}

// addProbableEnds ends a story that would read as if a cleared message were still on its queue.
func (s *search) addProbableEnds(ctx context.Context, r Reader) error {
	if len(s.followed) == 0 && s.CorrelID.IsZero() || s.Topic != nil { // a topic does not select the gets
		return nil
	}
	stays := s.openStays()
	if len(stays) == 0 {
		return nil
	}
	visit := func(e *entry) {
		if (e.op == Clear || e.op == Discard) && e.msgID.IsZero() && e.flags&hasHashes == 0 && e.time <= s.until {
			for _, t := range stays[e.texts[queueText]] {
				t.consider(e)
			}
		}
	}
	since, queues := s.until, slices.Collect(maps.Keys(stays))
	for _, ofQueue := range stays {
		for _, t := range ofQueue {
			since = min(since, t.put.ended)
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
	for _, ofQueue := range stays {
		var ends []entry
		for _, t := range ofQueue {
			if t.end != nil && !slices.Contains(ends, *t.end) {
				ends = append(ends, *t.end)
				s.add(finding{entry: *t.end, probable: true})
			}
		}
	}
	s.prune()
	return nil
}
