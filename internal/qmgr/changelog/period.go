package changelog

import (
	"errors"
	"fmt"
	"time"
)

// ReadAll is Read for a caller that needs every entry of the period, and fails if the log may lack one. Without Query.Since, the
// period begins with the first entry that matches.
func (l *Log) ReadAll(q Query) ([]Entry, error) {
	if l == nil {
		return nil, errors.New("this queue manager has no change log")
	}
	q.Limit, q.checksCoverage = MaxEntries, true
	page, err := l.Read(q)
	if err != nil {
		return nil, err
	}
	since := q.Since
	if since.IsZero() && len(page.Entries) > 0 {
		since = page.Entries[0].Time
	}
	lost := l.lastLoss.Load()
	switch {
	case page.More:
		return nil, fmt.Errorf("the period has more than %d entries; choose a shorter one", MaxEntries)
	case page.rotated && !page.oldest.Before(since):
		return nil, NotCovered("its older files are gone", page.oldest)
	case !page.lastDamage.IsZero() && !page.lastDamage.Before(since) && (!q.Since.IsZero() || page.lastDamage.After(since)):
		return nil, NotCovered("a line cannot be read", page.lastDamage)
	case lost != nil && !lost.Before(since):
		return nil, NotCovered("it could not be written", *lost)
	}
	return page.Entries, nil
}

// NotCovered is the error for a period that begins too early.
func NotCovered(why string, until time.Time) error {
	return fmt.Errorf("the change log does not cover the period, because %s; it is complete only after %s", why, until.Format(time.RFC3339))
}
