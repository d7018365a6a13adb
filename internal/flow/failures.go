package flow

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// The recent failures of a flow, for qmgrd top, the console and the metrics.

const (
	recentFailure = 10 * time.Minute // a pause of this length ends a series of failures
	failingStreak = 3                // failures without a success between them
	maxPlaces     = 100              // that a series counts separately
	shownPlaces   = 3                // besides that of the last failure
)

// attempt is how a worker's try at one message or timeout has gone.
type attempt struct {
	failure      error // the first error that has reached the owner of the unit of work
	uncaught     bool  // no error path has ended normally, so the work was backed out
	inconclusive bool  // it has only stored a reply or set a message aside, which does not show that the flow works
}

// fail notes an error that the path of the message has not handled.
func (a *attempt) fail(err error) {
	if e, ok := errors.AsType[*exception](err); a.failure == nil && !(ok && e.notice) {
		a.failure = err
	}
}

// failures is the current series of failures of a flow.
type failures struct {
	streak atomic.Int64 // since the last success

	mu           invariants.Mutex
	count        int64
	last         time.Time
	lastUncaught time.Time
	text, place  string           // of the last failure; place has no message data
	places       map[string]int64 // how often each has failed
	queues       map[string]bool  // on which failed messages have stayed, or to which they were moved
}

// endAttempt adds the worker's attempt to the failures of its flow.
func (w *worker) endAttempt() {
	a, began := w.attempt, w.environment != nil
	w.attempt = attempt{}
	switch failures := &w.flow.failures; {
	case a.failure != nil:
		failures.add(w, a)
	case began && !a.inconclusive && failures.streak.Load() > 0:
		failures.streak.Store(0)
	}
}

func (f *failures) add(w *worker, a attempt) {
	n, cause := w.owner, a.failure
	if e, ok := errors.AsType[*exception](cause); ok {
		for e.caught != nil { // an error path usually ends with a THROW node, which says nothing about the cause
			e = e.caught
		}
		n, cause = e.node, e.cause
	}
	now := w.flow.clock.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	place := placeOf(n, cause)
	f.countLocked(place, now)
	f.streak.Add(1)
	f.text, f.place = errorText(n, cause), place
	if a.uncaught {
		f.lastUncaught, f.queues[w.source] = now, true
	}
}

// addBlocked counts a try at a poison message that has nowhere to go. It keeps the error that made the message fail, but after a
// restart that error is not known.
func (f *failures) addBlocked(n *node, queue string, now time.Time) {
	place := fmt.Sprintf("node %s: a poison message blocks queue %s, which needs a usable BOQNAME or DEADQ", n.title(), queue)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.countLocked(place, now)
	if f.place == "" {
		f.text, f.place = place, place
	}
	f.lastUncaught, f.queues[queue] = now, true
}

// countLocked counts a failure, in a new series if the last one has ended.
func (f *failures) countLocked(place string, now time.Time) {
	if now.Sub(f.last) >= recentFailure {
		f.count, f.text, f.place, f.places, f.queues = 0, "", "", map[string]int64{}, map[string]bool{}
	}
	if f.places[place] == 0 && len(f.places) >= maxPlaces {
		delete(f.places, f.place) // its failures then count as "elsewhere"
	}
	f.count++
	f.places[place]++
	f.last = now
}

// movedTo notes a queue to which a failed message was moved.
func (f *failures) movedTo(queue string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.queues != nil {
		f.queues[queue] = true
	}
}

func errorText(n *node, err error) string {
	return fmt.Sprintf("node %s: %.900s", n.title(), err.Error())
}

func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
}

// failureReport describes a series of failures. Its count is 0 if there is none that needs attention.
type failureReport struct {
	count       int64
	severe      bool
	age         time.Duration
	text, place string
	places      map[string]int64
	queues      []string
}

// causes describes the last failure and, if the series has failed in several places, the share of each.
func (r failureReport) causes(admin bool) string {
	last, rest := either(admin, r.text, r.place), r.count-r.places[r.place]
	if rest == 0 {
		return last
	}
	text := fmt.Sprintf("%d of them: %s", r.places[r.place], last)
	others := slices.DeleteFunc(slices.Collect(maps.Keys(r.places)), func(place string) bool { return place == r.place })
	slices.SortFunc(others, func(a, b string) int { return cmp.Or(cmp.Compare(r.places[b], r.places[a]), cmp.Compare(a, b)) })
	for _, place := range others[:min(len(others), shownPlaces)] {
		text += fmt.Sprintf("; %d of them: %s", r.places[place], place)
		rest -= r.places[place]
	}
	return text + either(rest > 0, fmt.Sprintf("; %d elsewhere", rest), "")
}

// recentFailures reports a series in which a message was backed out, or the latest messages have all taken an error path.
func (f *flow) recentFailures() failureReport {
	now, streak := f.clock.Now(), f.failures.streak.Load() >= failingStreak
	stuck := slices.ContainsFunc(f.inputs, func(in *input) bool { return in.stuck.Load() })
	s := &f.failures
	s.mu.Lock()
	defer s.mu.Unlock()
	uncaught := stuck || now.Sub(s.lastUncaught) < recentFailure
	if !f.active() || !uncaught && !(streak && now.Sub(s.last) < recentFailure) {
		return failureReport{}
	}
	return failureReport{count: s.count, severe: stuck || uncaught && streak, age: now.Sub(s.last).Truncate(time.Second),
		text: s.text, place: s.place, places: maps.Clone(s.places), queues: slices.Sorted(maps.Keys(s.queues))}
}

// failureFinding names the node and the ESQL line at which a flow fails. Only an administrator sees the text, which can quote a message.
func (f *flow) failureFinding(admin bool) (finding diagnosis.Finding, found bool) {
	finding = diagnosis.Finding{Kind: "flow", Name: f.graph.Name, Problem: diagnosis.FlowErrors}
	for _, in := range f.inputs {
		if in.failing.Load() > 0 {
			finding.Cause = fmt.Sprintf("it cannot read queue %s: %s", in.queue.name, f.errorFor(admin))
			return finding, true
		}
	}
	r := f.recentFailures()
	finding.Severe, finding.Queues = r.severe, r.queues
	finding.Cause = fmt.Sprintf("count %d, last %v ago; %s", r.count, r.age, oneLine(r.causes(admin)))
	if calls := f.failingCalls(); r.count == 0 && calls != "" {
		finding.Cause = calls
		return finding, true
	}
	return finding, r.count > 0
}
