package dlq

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A put can succeed although the message comes straight back, as from a flow or a channel. That counts as a failed attempt.

const (
	maxRemembered = 50_000      // messages in each of the two generations of a history
	minRemembered = time.Minute // before a full generation is replaced
)

// attempts has the rules whose actions have been tried on a message, in order.
type attempts []ruleAttempts

type ruleAttempts struct {
	rule  *deadRule
	count int
}

func (a attempts) of(r *deadRule) int {
	for _, x := range a {
		if x.rule == r {
			return x.count
		}
	}
	return 0
}

// add makes r the last rule.
func (a *attempts) add(r *deadRule) {
	count := a.of(r) + 1
	*a = append(slices.DeleteFunc(*a, func(x ruleAttempts) bool { return x.rule == r }), ruleAttempts{r, count})
}

// departure is a message that the handler has put without its dead-letter header.
type departure struct {
	tried attempts
	pass  int
	at    time.Time
}

// history remembers departures by fingerprint. Identical messages have one departure each.
type history struct {
	seed         maphash.Seed
	newer, older map[uint64][]departure
	count        int       // of the departures in newer
	began        time.Time // of newer
}

func newHistory() *history {
	return &history{seed: maphash.MakeSeed(), newer: map[uint64][]departure{}}
}

// fingerprint covers what stays the same when a queue's reader dead-letters a message again.
func (h *history) fingerprint(d *deadMessage, queue string) uint64 {
	return maphash.Comparable(h.seed, struct {
		msgID, correlID   mqi.ID
		queue, date, time string
		data              uint64
	}{d.md.MsgID, d.md.CorrelID, queue, d.md.PutDate, d.md.PutTime, maphash.Bytes(h.seed, d.data)})
}

// add ignores a departure rather than forget recent ones. Otherwise a cycle of too many messages would never be noticed.
func (h *history) add(fingerprint uint64, d departure) {
	if h.count >= maxRemembered {
		if d.at.Sub(h.began) < minRemembered {
			return
		}
		h.older, h.newer, h.count = h.newer, map[uint64][]departure{}, 0
	}
	if h.count == 0 {
		h.began = d.at
	}
	h.newer[fingerprint] = append(h.newer[fingerprint], d)
	h.count++
}

// take removes the departure of a message that was not yet queued at the start of the passes before arrival.
func (h *history) take(fingerprint uint64, arrival int) (departure, bool) {
	if d, found := takeFirst(h.older, fingerprint, arrival); found {
		return d, true
	}
	d, found := takeFirst(h.newer, fingerprint, arrival)
	if found {
		h.count--
	}
	return d, found
}

func takeFirst(generation map[uint64][]departure, fingerprint uint64, arrival int) (departure, bool) {
	list := generation[fingerprint]
	if len(list) == 0 || list[0].pass >= arrival {
		return departure{}, false
	}
	generation[fingerprint] = list[1:]
	if len(list) == 1 {
		delete(generation, fingerprint)
	}
	return list[0], true
}
