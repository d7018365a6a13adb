package qmgr

import (
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// DiscardLimit bounds the messages that one command discards to the number that its user has confirmed. A nil limit allows any number.
type DiscardLimit struct {
	Max  int
	Used int
}

// DiscardLimitError refuses to discard more messages than a DiscardLimit allows.
type DiscardLimitError struct {
	DiscardLimit
	Wanted int // in addition to Used
}

func (e DiscardLimitError) Error() string {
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
		return DiscardLimitError{*l, n}
	}
	return nil
}

// Use counts discarded messages.
func (l *DiscardLimit) Use(n int) {
	if l != nil {
		l.Used += n
	}
}

// ClearRetainedWithin is ClearRetained within a limit. It leaves the publications beyond that, and then returns a DiscardLimitError.
func (subs *Subscriptions) ClearRetainedWithin(f *pubsub.Filter, limit *DiscardLimit) error {
	if limit == nil {
		return subs.ClearRetained(f)
	}
	return subs.clearRetainedBy(f, func(f *pubsub.Filter) error { return subs.removeCountedBodies(f, limit) })
}

// removeCountedBodies commits in parts, because the bulk clear of removeBodies would include publications that arrive meanwhile.
func (subs *Subscriptions) removeCountedBodies(f *pubsub.Filter, limit *DiscardLimit) error {
	var part []*retain.Change
	commit := func() error {
		if err := limit.Check(len(part)); err != nil || len(part) == 0 {
			return err
		}
		if err := subs.m.commit(&uow{effects: effects{retained: part}}); err != nil {
			return err
		}
		limit.Use(len(part))
		part = nil
		return nil
	}
	for at := range subs.tree.AllRetained(f) {
		part = append(part, &retain.Change{Topic: at.Topic})
		if len(part) >= clearOneByOne {
			if err := commit(); err != nil {
				return err
			}
		}
	}
	return commit()
}
