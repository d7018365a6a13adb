package discard

import (
	"container/list"
	"strings"
	"sync"
	"time"
)

const (
	// MaxTallies is how many tallies of refusals, and how many of discards, a ledger keeps. The least recent one makes room.
	MaxTallies = 1000
	// RefusalWindow and DiscardWindow are how long a tally lasts after its latest event.
	RefusalWindow = 10 * time.Minute
	DiscardWindow = 24 * time.Hour

	maxNameBytes   = 256 // longer names are cut
	maxDetailBytes = 512 // enough for a cause and its remedy
)

// Copy is the Call of a copy that the queue manager puts. Its Application says what the copy is for.
const Copy = "copy"

// Decision is what a tally counts.
type Decision struct {
	Reason      Reason
	Code        int32  // the reason code of a refusal
	Call        string // such as MQPUT
	Object      string
	Application string
}

// Tally counts equal decisions.
type Tally struct {
	Decision
	Count  int64
	Last   time.Time
	Detail string // of the latest
}

type tallyKey struct {
	Decision
	detail string
}

// keyOf tells refusals for lack of authority apart by their detail, which names the user and the rule or the missing authority.
func keyOf(d Decision, detail string) tallyKey {
	if d.Reason != NotAuthorized {
		detail = ""
	}
	return tallyKey{d, detail}
}

// tallies keeps the most recent tallies.
type tallies struct {
	window time.Duration

	mu     sync.Mutex // a leaf, which may be taken under any lock
	byKey  map[tallyKey]*list.Element
	recent list.List // of *Tally, the latest first
}

func clip(text string) string { return text[:min(len(text), maxNameBytes)] }

func clipDetail(text string) string { return text[:min(len(text), maxDetailBytes)] }

// add reports whether it has begun a new tally.
func (t *tallies) add(d Decision, n int, detail string, now time.Time) (first bool) {
	d.Object, d.Application = clip(d.Object), clip(d.Application)
	t.mu.Lock()
	defer t.mu.Unlock()
	detail = clipDetail(detail)
	e := t.byKey[keyOf(d, detail)]
	if e == nil {
		if t.recent.Len() == MaxTallies {
			oldest := t.recent.Remove(t.recent.Back()).(*Tally)
			delete(t.byKey, keyOf(oldest.Decision, oldest.Detail))
		}
		if t.byKey == nil {
			t.byKey = map[tallyKey]*list.Element{}
		}
		d.Object, d.Application = strings.Clone(d.Object), strings.Clone(d.Application)
		e = t.recent.PushFront(&Tally{Decision: d})
		t.byKey[keyOf(d, strings.Clone(detail))] = e
	}
	t.recent.MoveToFront(e)
	tally := e.Value.(*Tally)
	first = now.Sub(tally.Last) > t.window
	if first {
		tally.Count = 0
	}
	tally.Count += int64(n)
	tally.Last, tally.Detail = now, strings.Clone(detail)
	return first
}

func (t *tallies) list(now time.Time) (all []Tally) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for e := t.recent.Front(); e != nil && now.Sub(e.Value.(*Tally).Last) <= t.window; e = e.Next() {
		all = append(all, *e.Value.(*Tally))
	}
	return all
}

// Refused counts a refusal, or a trigger message that was not put. It logs the first of each tally, at a limited rate.
func (l *Ledger) Refused(d Decision, detail string) {
	if !l.refusals.add(d, 1, detail, l.now()) || d.Reason == NotAuthorized || d.Call == "MQCONN" { // these have their own entries
		return
	}
	summarize := func(omitted int) {
		l.log.Info().Stringer("reason", d.Reason).Msgf("%d more objects or applications in the last minute: %s", omitted, d.Reason.Text())
	}
	if !l.repeats.Allow(d.Reason.String(), summarize) {
		return
	}
	entry := l.log.Info().Stringer("reason", d.Reason)
	if detail != "" {
		entry = entry.Str("detail", clipDetail(detail))
	}
	if d.Code == 0 {
		entry.Msgf("no %s for %.256q: %s; %s", d.Call, d.Object, d.Reason.Text(), d.Reason.Remedy())
		return
	}
	entry.Msgf("%s of %.256q by %q refused with reason %d: %s; %s", d.Call, d.Object, d.Application, d.Code, d.Reason.Text(), d.Reason.Remedy())
}

// Refusals returns the recent tallies of Refused, the latest first.
func (l *Ledger) Refusals() []Tally { return l.refusals.list(l.now()) }

// Losses returns the recent tallies of discards that no application or administrator asked for, and of expiries.
func (l *Ledger) Losses() []Tally { return l.losses.list(l.now()) }

// Lost returns the tally of Losses for one reason and object.
func (l *Ledger) Lost(r Reason, object string) (tally Tally, found bool) {
	l.losses.mu.Lock()
	defer l.losses.mu.Unlock()
	if e := l.losses.byKey[keyOf(Decision{Reason: r, Object: object}, "")]; e != nil {
		tally = *e.Value.(*Tally)
	}
	return tally, l.now().Sub(tally.Last) <= l.losses.window
}
