package qmgr

import (
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// DiscardLimit bounds the messages that one command discards to the number that its user has confirmed. A nil limit allows any number.
type DiscardLimit struct {
	Max     int
	Used    int
	Counted *Moment // if set, nothing that has arrived since may be discarded
}

// Moment separates the messages and retained publications that have arrived from later ones. It means nothing after a restart.
type Moment struct {
	Queues   index.Moment
	Retained uint64 // the number of the last change
}

// Moment returns the present moment. A caller takes it before it counts.
func (subs *Subscriptions) Moment() Moment { return Moment{index.NewMoment(), subs.retain.Settled()} }

// DiscardLimitError refuses to discard messages that a DiscardLimit does not allow.
type DiscardLimitError struct {
	DiscardLimit
	Wanted int  // in addition to Used
	Late   bool // the number is within the limit, but there has been an arrival since Counted
}

func (e DiscardLimitError) Error() string {
	if e.Late {
		return fmt.Sprintf("messages have arrived or been backed out since the count; discarded: %d", e.Used)
	}
	return fmt.Sprintf("messages to discard: %d, but the limit is %d; discarded: %d", e.Used+e.Wanted, e.Max, e.Used)
}

type discardLimitKey struct{}

// WithDiscardLimit applies a limit to the command that runs with the context.
func WithDiscardLimit(ctx context.Context, limit *DiscardLimit) context.Context {
	return context.WithValue(ctx, discardLimitKey{}, limit)
}

// DiscardLimitOf returns what WithDiscardLimit has stored, or nil.
func DiscardLimitOf(ctx context.Context) *DiscardLimit {
	limit, _ := ctx.Value(discardLimitKey{}).(*DiscardLimit)
	return limit
}

// Check returns a DiscardLimitError unless n more messages may be discarded.
func (l *DiscardLimit) Check(n int) error {
	if l != nil && n > l.Max-l.Used {
		return DiscardLimitError{DiscardLimit: *l, Wanted: n}
	}
	return nil
}

// CheckArrivals returns a DiscardLimitError if a queue may have messages that were not counted.
func (l *DiscardLimit) CheckArrivals(q *Queue) (err error) {
	if l != nil {
		q.under(func() { err = l.checkArrivalsLocked(q) })
	}
	return err
}

func (l *DiscardLimit) checkArrivalsLocked(q *Queue) error {
	if l != nil && l.Counted != nil && q.msgs.Len() > 0 && q.msgs.ArrivedSince(l.Counted.Queues) {
		return DiscardLimitError{DiscardLimit: *l, Late: true}
	}
	return nil
}

// checkRetained returns a DiscardLimitError if a publication was not counted, even if it has replaced one that was.
func (l *DiscardLimit) checkRetained(at pubsub.RetainedAt) error {
	if l != nil && l.Counted != nil && retain.Number(at.Ref) > l.Counted.Retained {
		return DiscardLimitError{DiscardLimit: *l, Late: true}
	}
	return nil
}

// Use counts discarded messages.
func (l *DiscardLimit) Use(n int) {
	if l != nil {
		l.Used += n
	}
}
