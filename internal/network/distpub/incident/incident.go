// Package incident keeps the periods in which subscribers may have missed publications, or got them twice, although no publisher got
// an error. It does no I/O, so a restart ends them all.
package incident

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

const (
	// Reported is how long an incident lasts after its last sign.
	Reported = time.Hour
	// Max limits a Table. A further incident displaces the one whose last sign is oldest.
	Max = 1000
)

// Cause is the kind of an incident.
type Cause int

const (
	ForgottenNeighbor Cause = iota // a restore or re-creation had lost the record of the peer
	LateTopic                      // a restored member published before it knew that a topic is clustered
	GuessedEpoch                   // see routing.View.DoubtsEpoch
	OverlappingMoves               // they have left an epoch without a parent, or formed a loop
	TwoRoutes                      // a hierarchy and a cluster connect the same queue managers
)

// Subject identifies an incident.
type Subject struct {
	Cause  Cause
	Peer   pubsub.Peer // one without a name stands for the members of its cluster
	Detail string      // the topic object of LateTopic, or the cluster of TwoRoutes
}

// Period is when the publications were put, or have arrived.
type Period struct{ From, Until time.Time }

// Instant returns a period without a length.
func Instant(t time.Time) Period { return Period{t, t} }

// Including returns the shortest period that has both. p may be zero.
func (p Period) Including(other Period) Period {
	if p.From.IsZero() || other.From.Before(p.From) {
		p.From = other.From
	}
	if other.Until.After(p.Until) {
		p.Until = other.Until
	}
	return p
}

// Incident is what is known of a subject.
type Incident struct {
	Subject
	Period
	lastSign time.Time
	Ongoing  bool // the forgotten neighbor has a link, and has not reported its subscriptions
}

func (i Incident) endedBy(now time.Time) bool {
	return !i.Ongoing && now.Sub(i.lastSign) > Reported
}

// Table has the incidents of a queue manager. It is safe for concurrent use.
type Table struct {
	mu        invariants.Ranked[invariants.Leaf]
	bySubject map[Subject]Incident
}

// Add extends the incident of a subject, and reports whether that begins one.
func (t *Table) Add(s Subject, p Period, now time.Time) (began bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, found := t.bySubject[s]
	if !found && len(t.bySubject) == Max {
		oldest := slices.MinFunc(slices.Collect(maps.Values(t.bySubject)), func(a, b Incident) int { return a.lastSign.Compare(b.lastSign) })
		delete(t.bySubject, oldest.Subject)
	}
	began = !found || i.endedBy(now)
	if began {
		i = Incident{Subject: s}
	}
	if t.bySubject == nil {
		t.bySubject = map[Subject]Incident{}
	}
	i.Period, i.lastSign = i.Including(p), now
	t.bySubject[s] = i
	return began
}

// SetOngoing says whether an incident goes on. When it no longer does, its period ends.
func (t *Table) SetOngoing(s Subject, ongoing bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i, found := t.bySubject[s]; found && i.Ongoing != ongoing {
		i.Ongoing, i.Until, i.lastSign = ongoing, now, now
		t.bySubject[s] = i
	}
}

// Current returns the incidents that have not ended, and drops the others.
func (t *Table) Current(now time.Time) []Incident {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.bySubject, func(_ Subject, i Incident) bool { return i.endedBy(now) })
	return slices.Collect(maps.Values(t.bySubject))
}

// Describe says what has happened and what helps, for the log and for top.
func (i Incident) Describe() string {
	name, from, until := i.Peer.QMgr, i.From.UTC().Format(time.RFC3339), i.Until.UTC().Format(time.RFC3339)
	if i.Ongoing {
		until = "its subscriptions arrive"
	}
	when := "from " + from + " until " + until
	switch i.Cause {
	case ForgottenNeighbor:
		if i.Peer.Cluster != "" {
			name += " in cluster " + i.Peer.Cluster
		}
		return fmt.Sprintf("%s is a neighbor that was missing from the restored or re-created data. Subscribers on and beyond "+
			"it may have missed publications %s. Publish again what they need. If DISPLAY SUB lacks its proxy subscriptions, start the "+
			"channels in both directions, and run REFRESH QMGR TYPE(PROXYSUB) on it", name, when)
	case LateTopic:
		return fmt.Sprintf("this queue manager has only learned after its restore that topic %s is clustered. The other members of cluster %s "+
			"may have missed what was published below it %s. Publish again what they need", i.Detail, i.Peer.Cluster, when)
	case GuessedEpoch:
		return fmt.Sprintf("member %[1]s was unknown here when a parent changed. A child that has moved to %[1]s may have missed what %[1]s "+
			"published %[2]s. Those publications are also dead-lettered with reason 2428", name, when)
	case OverlappingMoves:
		return fmt.Sprintf("changes of PARENT have overlapped, so subscribers on either side of the relation to %s may have missed "+
			"publications %s. Let the channels drain between two changes", name, when)
	}
	return fmt.Sprintf("publications have arrived by two routes %s: from %s in the hierarchy, and through cluster %s. Subscribers get "+
		"them twice. Remove one route", when, name, i.Detail)
}
