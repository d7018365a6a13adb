package history

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// In a story, the puts and gets of an aggregation's records become one step for each unit of work.
// docs/format/aggregation.md describes the records.

// recordUnit identifies what one unit of work has done to one aggregation, or to one stored unknown reply.
type recordUnit struct {
	party string
	ended int64
	id    mqi.ID
}

// recordKind returns the last qualifier of a storage queue, if the entry is the put or get of a record.
func (e *entry) recordKind() string {
	queue := e.texts[queueText]
	if !strings.HasPrefix(queue, objdef.AggregationPrefix) || e.op != Put && e.op != Get || e.flags&isInUnit == 0 {
		return ""
	}
	return queue[strings.LastIndexByte(queue, '.')+1:]
}

func (e *entry) recordUnit() recordUnit {
	if kind := e.recordKind(); kind == "REQUEST" || kind == "UNKNOWN" {
		return recordUnit{e.texts[partyText], e.ended, e.msgID}
	}
	return recordUnit{e.texts[partyText], e.ended, e.correlID}
}

// events returns what the search has found.
func (s *search) events() []Event {
	units := s.recordUnits()
	steps := map[recordUnit]string{}
	for unit, records := range units {
		steps[unit] = s.stepOf(records)
	}
	events := make([]Event, 0, len(s.found))
	for i := range s.found {
		f := &s.found[i]
		switch unit := f.recordUnit(); {
		case f.recordKind() == "" || steps[unit] == "":
			events = append(events, f.event())
		case units[unit][0] == f:
			events = append(events, f.stepEvent(unit.id, steps[unit]))
		}
	}
	return events
}

// recordUnits groups the records of a story. It returns none if a filter or a limit may have left out some of a unit's.
func (s *search) recordUnits() map[recordUnit][]*finding {
	if len(s.MsgIDs) == 0 || s.Queue != "" || !s.CorrelID.IsZero() || s.more || s.unfollowed {
		return nil
	}
	units := map[recordUnit][]*finding{}
	for i := range s.found {
		if f := &s.found[i]; f.recordKind() != "" && f.ended <= s.until {
			units[f.recordUnit()] = append(units[f.recordUnit()], f)
		}
	}
	return units
}

// stepOf names what a unit of work has done with its records, or returns "" if they show no step.
func (s *search) stepOf(records []*finding) string {
	is := func(op Op, kind string) func(*finding) bool {
		return func(f *finding) bool { return f.op == op && f.recordKind() == kind }
	}
	has := func(op Op, kind string) bool { return slices.ContainsFunc(records, is(op, kind)) }
	if !s.seesAllRecords(records[0]) {
		return ""
	}
	switch {
	case has(Put, "REQUEST"):
		return "started"
	case has(Put, "CONTROL"):
		return "control message stored"
	case has(Put, "UNKNOWN"):
		return "unknown reply stored"
	case has(Get, "UNKNOWN"):
		return "unknown reply removed"
	case strings.HasPrefix(records[0].texts[partyText], "RESOLVE AGGR\x00"):
		return "ended"
	case has(Get, "CONTROL"):
		// A reply takes its request before the control record. A timeout takes the remaining requests after it.
		later := records[slices.IndexFunc(records, is(Get, "CONTROL")):]
		if slices.ContainsFunc(later, func(f *finding) bool { return is(Get, "REQUEST")(f) && !s.adopts(f) }) {
			return "timed out"
		}
		return "completed"
	case has(Get, "REQUEST") && !has(Get, "REPLY") && !has(Get, "TIMEOUT"):
		return "reply stored"
	}
	return ""
}

func (s *search) seesAllRecords(f *finding) bool {
	prefix := strings.TrimSuffix(f.texts[queueText], f.recordKind())
	return s.Sees == nil || !slices.ContainsFunc([]string{"CONTROL", "REQUEST", "UNKNOWN"}, func(kind string) bool {
		var other entry
		other.texts[queueText] = prefix + kind
		return !s.sees(&other)
	})
}

// adopts reports whether the unit of work that has taken a request has found its reply among the stored unknown ones.
func (s *search) adopts(request *finding) bool {
	return slices.ContainsFunc(s.found, func(f finding) bool {
		return f.ended == request.ended && f.correlID == request.correlID && f.op == Get && f.recordKind() == "UNKNOWN"
	})
}

// stepEvent returns the event for a step whose first record is f.
func (f *finding) stepEvent(id mqi.ID, step string) Event {
	v := f.event()
	v.Op, v.Step, v.MsgID, v.CorrelID, v.Bytes = "aggregation", step, trace.IDText(id), "", 0
	text := "aggregation " + step
	if strings.Contains(step, "reply") || strings.Contains(step, "message") {
		text = "aggregation: " + step
	}
	v.Text = text + " by " + quoted(v.Application) + v.outcomeWords()
	return v
}
