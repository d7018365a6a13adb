package recovery

import (
	"context"
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/store"
)

// No data is sent before a stamp has been committed after it; see history.Stamps.

const (
	stampEvery     = 50 * time.Millisecond // at most
	maxRecordEntry = 2 << 10               // an entry that changes only the record is no longer
)

// stamp is for the entries up to an index.
type stamp struct {
	id, upTo uint64
	at       time.Time
}

// covers also accepts later entries without data. Otherwise the entry of each stamp would need the next one.
func (s stamp) covers(e store.LogEntry) bool {
	if e.Index <= s.upTo {
		return true
	}
	if s.id == 0 || len(e.Data) > maxRecordEntry {
		return false
	}
	batch, changes, err := new(store.RemoteBatches).Add(e)
	return err == nil && len(changes) > 0 && batch.Len() == 0
}

var errStampLater = errors.New("no stamp can be committed yet")

// renewStamp makes c.stamp cover all applied entries. Only the goroutine that sends the stream calls it.
func (l *Link) renewStamp(c *connection) error {
	for pause := min(stampEvery-l.clk.Now().Sub(c.stamp.at), stampEvery); clock.Sleep(c.ctx, l.clk, pause); {
		switch err := l.call(c.ctx, func() error { return l.commitStamp(c) }); {
		case errors.Is(err, errStampLater), errors.Is(err, store.ErrClosed): // during a stop, commits work again after finish
			pause = stampEvery
		case errors.Is(err, store.ErrFull):
			l.noteProblem(errors.New("this group's disk is too full to send its latest commits; add space, or consume messages"))
			pause = time.Second
		default:
			return err
		}
	}
	return context.Cause(c.ctx)
}

func (l *Link) commitStamp(c *connection) error {
	now := l.clk.Now()
	// A resumed machine may repeat its random numbers, but not the time.
	s := stamp{id: random() ^ uint64(now.Nanosecond())<<1, upTo: l.lead.Log.Applied().Index, at: now}
	stamps, ok := l.stored.Stamps.Add(s.id, c.latest.Load().State.Position, c.stamps)
	if !ok || c.ctx.Err() != nil {
		return errStampLater
	}
	next := l.stored
	next.Stamps = stamps
	if err := l.commit(&store.Tx{}, next); err != nil {
		return err
	}
	c.stamp = s
	c.stamps++
	return nil
}
