// Package discard has the table of reasons for which a queue manager refuses, excludes or drops a message, or does not
// trigger. Its Ledger counts discards and recent refusals, and logs those that no application or administrator asked for.
package discard

import (
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

const messageID = "AMQ7493W"

// Event describes messages that were discarded together.
type Event struct {
	Reason Reason
	Count  int
	Object string // the queue, topic, channel or flow
	Detail string // optional; never message data

	// These are for the history. The identifiers are those of a single message. Persistent says that some messages may have been.
	MsgID, CorrelID [24]byte
	Persistent      bool
	OfTopic         bool // Object is a topic, although the reason usually has a queue
}

// Ledger holds the counts of one queue manager. It is safe for concurrent use.
type Ledger struct {
	log     *zerolog.Logger
	repeats *obs.Repeats
	counts  []atomic.Int64
	now     func() time.Time

	refusals, losses tallies
}

// NewLedger returns a ledger whose log entries are limited by repeats, which it owns.
func NewLedger(log *zerolog.Logger, repeats *obs.Repeats, now func() time.Time) *Ledger {
	return &Ledger{log: log, repeats: repeats, counts: make([]atomic.Int64, len(definitions)), now: now,
		refusals: tallies{window: RefusalWindow}, losses: tallies{window: DiscardWindow}}
}

// Record counts an event, and logs it if its reason is unexpected.
func (l *Ledger) Record(e Event) {
	l.counts[e.Reason].Add(int64(e.Count))
	if e.Count == 0 {
		return
	}
	logged := definitions[e.Reason].logged
	if logged || e.Reason == Expired || e.Reason == StreamCopy || e.Reason == SubscriberUnavailable {
		l.losses.add(Decision{Reason: e.Reason, Object: e.Object}, e.Count, "", l.now())
	}
	if logged {
		l.write(e)
	}
}

func (l *Ledger) write(e Event) {
	d := definitions[e.Reason]
	entry := func() *zerolog.Event {
		return l.log.Warn().Str(obs.FieldAMQ, messageID).Str("reason", d.label).Str("object", e.Object)
	}
	summarize := func(omitted int) {
		entry().Msgf("messages for %q were discarded %d more times in the last minute: %s", e.Object, omitted, d.text)
	}
	if e.Reason == Stopped || l.repeats.Allow(d.label+" "+e.Object, summarize) {
		entry().Int("messages", e.Count).Str("detail", e.Detail).Msgf("%d message(s) for %q discarded: %s", e.Count, e.Object, d.text)
	}
}

// Count returns the number of messages discarded for a reason.
func (l *Ledger) Count(r Reason) int64 { return l.counts[r].Load() }

// Source returns the metric, with a series for every reason of a discard.
func (l *Ledger) Source(qmgr string) obs.Source {
	return func(emit func(obs.Sample)) {
		for r, d := range definitions {
			if d.kind != Discard {
				continue
			}
			emit(obs.Sample{Name: "qmgrd_discarded_messages_total", Help: "Messages discarded, by reason.", Counter: true,
				Labels: []string{"qmgr", "reason"}, Values: []string{qmgr, d.label}, Value: float64(l.Count(Reason(r)))})
		}
	}
}

// Close logs the summaries that are due, and stops their timers.
func (l *Ledger) Close() { l.repeats.Close() }
