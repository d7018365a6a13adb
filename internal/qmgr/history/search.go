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
	More   bool    `json:"more"`   // older events are left out
	// First is the oldest event, if More is true.
	First *Event `json:"first,omitempty"`
	// Unfollowed says that the story leads to further messages, which are left out.
	Unfollowed bool `json:"unfollowed,omitempty"`
	// NotFound explains an answer without events.
	NotFound string `json:"notFound,omitempty"`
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

	found      []finding
	bytes      int // their cost
	more       bool
	first      finding // the oldest, also if it is left out
	cutAt      int64   // with more, the time of the newest entry that is left out
	unfollowed bool
}

// finding is an entry of the answer.
type finding struct {
	entry
	probable, reply bool // as in Event
}

// cost bounds the memory of the event. A text appears twice, JSON can make it six times as long, and the encoder copies that.
func (e *entry) cost() int {
	cost := EventBytes
	for _, text := range e.texts {
		cost += 32 * len(text)
	}
	return cost
}

// Events answers a query.
func (r Reader) Events(ctx context.Context, q Query) (Answer, error) {
	s := search{Query: q, ids: map[mqi.ID]bool{}, hashes: map[uint32]mqi.ID{}, verdicts: map[[2]string]bool{}}
	s.since, s.until = q.period()
	s.Limit, s.MaxBytes = cmp.Or(q.Limit, DefaultLimit), cmp.Or(q.MaxBytes, MaxAnswerBytes)
	for _, id := range q.MsgIDs {
		s.follow(id)
	}
	var chains [routine + 1]chain
	for pass, known := 0, -1; known < len(s.followed) && pass < maxPasses; pass++ {
		known, s.found, s.bytes, s.more = len(s.followed), s.found[:0], 0, false
		for _, kind := range []shareKind{routine, losses, volatileLosses} {
			var err error
			if chains[kind], err = r.scan(ctx, kind, s.visitBlock); err != nil {
				return Answer{}, err
			}
		}
		s.unfollowed = s.unfollowed || pass == maxPasses-1 && known < len(s.followed)
	}
	s.prune()
	openEnds, err := s.addEnds(ctx, r, chains[:])
	if err != nil {
		return Answer{}, err
	}
	a := Answer{Events: s.events(), More: s.more, Unfollowed: s.unfollowed,
		Coverage: coverageOf(q.Since, q.Until, chains[routine], chains[losses], chains[volatileLosses])}
	if len(a.Events) == 0 {
		a.NotFound = NotFound
	}
	if s.more {
		a.First = new(s.first.event())
	}
	for _, id := range s.followed {
		a.Followed = append(a.Followed, trace.IDText(id))
	}
	c := &a.Coverage
	c.OpenEnds = openEnds
	c.LossesFrom, c.NonpersistentLossesFrom, c.Restricted = chains[losses].start(), chains[volatileLosses].start(), q.Sees != nil
	complete := cmp.Or(c.From, c.To)
	if slices.ContainsFunc(chains[:routine], func(one chain) bool { return one.begun && one.start().Before(complete) }) {
		c.LossesLimitedUntil = complete
	}
	c.Describe(time.UTC)
	return a, nil
}

func (s *search) follow(id mqi.ID) {
	switch {
	case id.IsZero() || s.ids[id]:
	case len(s.followed) == MaxFollowed:
		s.unfollowed = true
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
	s.add(finding{entry: *e, reply: len(s.followed) > 0 && e.flags&hasHashes != 0 && e.msgID.IsZero() && s.ids[e.correlID]})
}

func (s *search) add(f finding) {
	if len(s.found) == 0 || f.time < s.first.time {
		s.first = f
	}
	if s.more && f.time < s.cutAt {
		return
	}
	s.found, s.bytes = append(s.found, f), s.bytes+f.cost()
	if len(s.found) >= 2*s.Limit || s.bytes > 2*s.MaxBytes {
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

// prune sorts the entries by the time of their calls, and keeps the newest that fit the limits, or else one.
func (s *search) prune() {
	slices.SortStableFunc(s.found, func(a, b finding) int { return cmp.Compare(a.time, b.time) })
	excess := 0
	for ; len(s.found)-excess > s.Limit || s.bytes > s.MaxBytes && excess < len(s.found)-1; excess++ {
		s.bytes, s.cutAt, s.more = s.bytes-s.found[excess].cost(), s.found[excess].time, true
	}
	s.found = slices.Delete(s.found, 0, excess)
}
