package changelog

import (
	"errors"
	"fmt"
	"time"
)

// Period is the entries from a time until now.
type Period struct {
	Entries []Entry
	// Restart is the last start in the period that follows no clean stop, or zero. The last changes before it may have no entry.
	Restart time.Time
	// LacksApplications says that the applications' share of the log does not cover the period.
	LacksApplications bool
}

// ReadAll is Read for a caller that needs every entry of the period, and fails if the log does not cover it. Without Query.Since,
// the period begins with the first entry that matches.
func (l *Log) ReadAll(q Query) (Period, error) {
	if l == nil {
		return Period{}, errors.New("this queue manager has no change log")
	}
	q.Limit, q.checksCoverage = MaxEntries, true
	main, applications, err := readShares(l.dir, q)
	if err != nil {
		return Period{}, err
	}
	p, since := Period{Entries: merge(main.Entries, applications.Entries)}, q.Since
	switch {
	case main.More:
		return Period{}, fmt.Errorf("the period has more than %d entries; choose a shorter one", MaxEntries)
	case since.IsZero() && len(p.Entries) == 0:
		return p, nil
	case since.IsZero():
		since = p.Entries[0].Time
	}
	if lost := l.lastLoss.Load(); lost != nil && !lost.Before(since) {
		return Period{}, notCovered("it could not be written", *lost)
	}
	if err := main.checkCoverage(since, q.Since.IsZero()); err != nil {
		return Period{}, err
	}
	if restart := main.lastUncleanStart(); restart.After(since) {
		p.Restart = restart
	}
	p.LacksApplications = applications.More || applications.rotated && !applications.oldest.Before(since) ||
		!applications.lastDamage.Before(since)
	return p, nil
}

// checkCoverage returns an error if the main share lacks a part of a period. atEntry says that the period begins with an entry.
func (p *Page) checkCoverage(since time.Time, atEntry bool) error {
	for i := len(p.marks) - 1; i >= 0; i-- {
		switch m := p.marks[i]; {
		case !m.Time.After(since):
		case m.Action == markLoss:
			return notCovered("it could not be written", m.Time)
		case m.Action == markTookOver, m.Action == markStarted && p.ranReplicatedBefore(i):
			return notCovered("another instance may have been active", m.Time)
		}
	}
	fromCreation := len(p.marks) > 0 && p.marks[0].Action == markCreated
	switch {
	case p.lastDamage.After(since), p.lastDamage.Equal(since) && !atEntry:
		return notCovered("a line cannot be read", p.lastDamage)
	case fromCreation:
	case p.rotated && !p.oldest.Before(since):
		return notCovered("its older files are gone", p.oldest)
	case p.oldest.IsZero():
		return errors.New("the change log does not cover the period, because its files are gone")
	case p.oldest.After(since):
		return notCovered("it begins later, as it does after a restore", p.oldest)
	}
	return nil
}

// ranReplicatedBefore reports whether the last run before mark i was that of a replicated instance.
func (p *Page) ranReplicatedBefore(i int) bool {
	for i--; i >= 0; i-- {
		if action := p.marks[i].Action; action == markStarted || action == markTookOver {
			return action == markTookOver
		}
	}
	return false
}

// lastUncleanStart returns the time of the last start that follows neither the creation nor a clean stop, or zero.
func (p *Page) lastUncleanStart() (at time.Time) {
	clean := false
	for _, m := range p.marks {
		if m.Action == markStarted && !clean {
			at = m.Time
		}
		clean = m.Action == markCreated || m.Action == markStopped
	}
	return at
}

// notCovered is the error for a period that begins too early.
func notCovered(why string, until time.Time) error {
	until = until.Truncate(time.Second).Add(time.Second) // so that the printed time is covered
	return fmt.Errorf("the change log does not cover the period, because %s; it is complete only after %s", why, until.Format(time.RFC3339))
}
