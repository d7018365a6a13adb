package owed

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/store"
)

type owner struct{ debt atomic.Pointer[Debt] }

func (o *owner) Debt() *atomic.Pointer[Debt] { return &o.debt }
func (o *owner) Born() uint64                { return 0 }
func (o *owner) HasEnded() bool              { return false }

// endlessQueues owes the subscription "large" another value for each that it gets, and the others nothing.
type endlessQueues struct{}

func (endlessQueues) SpaceFor(*pubsub.Sub) int     { return 1 }
func (endlessQueues) Begin() Unit                  { return endlessQueues{} }
func (endlessQueues) Commit(func(*store.Tx)) error { return nil }
func (endlessQueues) End()                         {}

func (endlessQueues) Owed(d *Debt, _ []pubsub.RetainedAt) ([]string, error) {
	if d.Sub.Name == "large" {
		return []string{"first"}, nil
	}
	return nil, nil
}

func (endlessQueues) Put(d *Debt, topic string) (Copy, bool) {
	d.topics.Add(map[string]string{"first": "second", "second": "first"}[topic])
	return Copy{}, true
}

func TestSwitchDoesNotWaitForAnEarlierOne(t *testing.T) {
	tree, disk := pubsub.New(pubsub.Options{Clock: clock.Real()}), store.OpenMem()
	l := New(Options{Tree: tree, Retained: retain.New(tree, disk, "QM1", nil), Clock: clock.Real(), Queues: endlessQueues{}, PageSize: 10,
		Submit: disk.Submit})
	add := func(id uint64, name string) *Record {
		r, s := NewRecord(id, nil), &pubsub.Sub{Name: name, Topic: "t", Owner: &owner{}}
		if err := tree.Subscribe(s); err != nil {
			t.Fatal(err)
		}
		r.AddSuccessor(s, Recipient{Queue: name})
		l.Add(r)
		return r
	}
	large, small := add(1, "large"), add(2, "small")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { l.Run(ctx) })
	if err := l.Await(ctx, small); err != nil {
		t.Fatal(err)
	}
	ofLarge, _ := large.Status()
	ofSmall, _ := small.Status()
	if len(ofLarge) != 1 || len(ofSmall) != 0 {
		t.Errorf("%q and %q are waiting", ofLarge, ofSmall)
	}
}
