package history

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

const (
	maxPasses   = 4    // over the files, while they lead to further messages
	maxNeedles  = 4    // with more identifiers, decoding a block is quicker than searching it for each
	maxVerdicts = 4096 // of Query.Sees that are remembered
)

// Answer is the result of a Query.
type Answer struct {
	Events []Event `json:"events"` // oldest first
	More   bool    `json:"more"`   // older events, or further messages of the story, are left out
	// Followed has the MsgIds of the story, with which other queue managers can continue it.
	Followed []string `json:"followed,omitempty"`
	Coverage Coverage `json:"coverage"`
}

// search is the state of one query.
type search struct {
	Query
	since, until int64

	followed []mqi.ID
	ids      map[mqi.ID]bool
	hashes   map[uint32]mqi.ID
	verdicts map[[2]string]bool

	found []entry
	more  bool
}

// Events answers a query.
func (r Reader) Events(ctx context.Context, q Query) (Answer, error) {
	s := search{Query: q, ids: map[mqi.ID]bool{}, hashes: map[uint32]mqi.ID{}, verdicts: map[[2]string]bool{}}
	s.since, s.until = q.period()
	s.Limit = cmp.Or(q.Limit, DefaultLimit)
	for _, id := range q.MsgIDs {
		s.follow(id)
	}
	var chains [routine + 1]chain
	for pass, known := 0, -1; known < len(s.followed) && pass < maxPasses; pass++ {
		known, s.found, s.more = len(s.followed), s.found[:0], false
		for _, kind := range []shareKind{routine, losses, volatileLosses} {
			var err error
			if chains[kind], err = r.scan(ctx, kind, s.visitBlock); err != nil {
				return Answer{}, err
			}
		}
		s.more = s.more || known < len(s.followed)
	}
	s.prune()
	a := Answer{Events: make([]Event, len(s.found)), More: s.more,
		Coverage: coverageOf(q.Since, q.Until, chains[routine], chains[losses], chains[volatileLosses])}
	for i := range s.found {
		a.Events[i] = s.found[i].event()
	}
	for _, id := range s.followed {
		a.Followed = append(a.Followed, trace.IDText(id))
	}
	c := &a.Coverage
	c.LossesFrom, c.NonpersistentLossesFrom, c.Restricted = chains[losses].start(), chains[volatileLosses].start(), q.Sees != nil
	c.Describe(time.UTC)
	return a, nil
}

func (s *search) follow(id mqi.ID) {
	switch {
	case id.IsZero() || s.ids[id]:
	case len(s.followed) == MaxFollowed:
		s.more = true
	default:
		s.followed, s.ids[id], s.hashes[msghead.HashID(&id)] = append(s.followed, id), true, id
	}
}

func (s *search) visitBlock(h header, payload []byte) (valid bool) {
	if h.to < s.since || !h.hashed && !s.mayHaveID(payload) {
		return true
	}
	return eachEntry(payload, s.visit)
}

func (s *search) mayHaveID(payload []byte) bool {
	contains := func(id mqi.ID) bool { return bytes.Contains(payload, id[:]) }
	switch {
	case len(s.followed) > 0:
		return len(s.followed) > maxNeedles || slices.ContainsFunc(s.followed, contains)
	case !s.CorrelID.IsZero():
		return contains(s.CorrelID)
	}
	return true
}

func (s *search) visit(e *entry) {
	if e.ended < s.since || e.time > s.until {
		return
	}
	if len(s.followed) > 0 {
		if !s.inStory(e) || !s.sees(e) {
			return
		}
		s.follow(e.msgID)
	}
	if !s.matches(e) || !s.sees(e) {
		return
	}
	if s.found = append(s.found, *e); len(s.found) == 2*s.Limit {
		s.prune()
	}
}

// inStory also gives an entry with hashes the identifier that they stand for.
func (s *search) inStory(e *entry) bool {
	if e.flags&hasHashes != 0 {
		e.msgID, e.correlID = s.hashes[e.msgHash], s.hashes[e.correlHash]
	}
	return s.ids[e.msgID] || !e.correlID.IsZero() && s.ids[e.correlID] || e.flags&hasCause != 0 && s.ids[e.cause]
}

func (s *search) matches(e *entry) bool {
	if e.flags&hasHashes != 0 && !s.CorrelID.IsZero() && e.correlHash == msghead.HashID(&s.CorrelID) {
		e.correlID = s.CorrelID
	}
	isQueue := func(text int) bool { return e.texts[text] != "" && objdef.Generic(s.Queue, e.texts[text]) }
	return (s.CorrelID.IsZero() || s.CorrelID == e.correlID) &&
		(s.Queue == "" || isQueue(queueText) || isQueue(openedText) || isQueue(destinationText)) &&
		(s.Topic == nil || e.texts[topicText] != "" && s.Topic.Match(e.texts[topicText]))
}

func (s *search) sees(e *entry) bool {
	if s.Sees == nil {
		return true
	}
	object := [2]string{e.texts[queueText], ""}
	if object[0] == "" {
		object[1] = e.texts[topicText]
	}
	verdict, known := s.verdicts[object]
	if !known {
		if len(s.verdicts) == maxVerdicts {
			clear(s.verdicts)
		}
		verdict = object != [2]string{} && s.Sees(object[0], object[1])
		s.verdicts[object] = verdict
	}
	return verdict
}

// prune sorts the entries by the time of their calls, and keeps the newest.
func (s *search) prune() {
	slices.SortStableFunc(s.found, func(a, b entry) int { return cmp.Compare(a.time, b.time) })
	if excess := len(s.found) - s.Limit; excess > 0 {
		s.found, s.more = slices.Delete(s.found, 0, excess), true
	}
}
