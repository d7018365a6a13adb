// Package catchup sends a subscription the retained values that it may lack. A subscription is behind if its queue has refused the copy of
// a retained publication, or has taken an old copy again. It catches up when its queue has space.
//
// The package has the subscriptions that are behind, the loop that serves them, and what the store keeps for them: markers and clears.
// Package missed has the rules for one subscription. The core decides when one falls behind, and makes the copies.
// docs/internals/retained.md has the timeline.
package catchup

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Options are what a Tracker needs.
type Options struct {
	Tree     *pubsub.Tree
	Retained *retain.Store
	Queues   Queues
	PageSize int // the most values in one unit of work
	// Submit writes to the store, and Range reads the entries whose keys have a prefix.
	Submit func(*store.Tx) store.Ticket
	Range  func(table store.Table, prefix []byte, visit func(key, value []byte) error) error
}

// Queues puts current values on the queues of subscriptions. Only Tracker.Round calls it.
type Queues interface {
	// SpaceFor returns how many current values the subscription's queue can take now.
	SpaceFor(b *Behind) int
	// PutCurrentValues commits copies for the topics, until one must wait, and returns how many need nothing more. It runs while the
	// publishers of the subscription wait, so it leaves whatever needs a latch to finish.
	PutCurrentValues(s *pubsub.Sub, ready []missed.Ready) (done int, finish func())
}

// Owner is the Owner of each pubsub.Sub that is passed to this package.
type Owner interface {
	// Behind returns the place of the subscription's state, which is nil unless it is behind. Only this package changes it.
	Behind() *atomic.Pointer[Behind]
	// Born returns the subscription's place in the order of creation.
	Born() uint64
	HasEnded() bool
}

func ownerOf(s *pubsub.Sub) Owner { return s.Owner.(Owner) }

// Tracker has the subscriptions of one queue manager that are behind. It is safe for concurrent use.
type Tracker struct {
	opt    Options
	budget missed.Budget
	added  chan struct{}

	clears       missed.Clears
	deadLettered atomic.Bool // the copy of a retained publication has been, in this run or an earlier one

	saving  invariants.Turn   // guards markers, and is held while they or clears are submitted
	markers map[string]marker // by Behind.key

	mu   invariants.Ranked[invariants.Leaf]
	subs map[*Behind]bool
}

// Behind is the state of a subscription that is behind. It is in the Tracker and in its Owner until its topics are closed.
type Behind struct {
	*missed.Topics
	Sub *pubsub.Sub

	// These are for Queues.SpaceFor.
	Tracked    store.Seq // the queue's messages from this one on were put since the subscription has been behind; 0 until it is known
	AllTracked bool      // no earlier put is uncommitted

	key           string // of its marker in the store; empty unless the subscription is durable
	hasUnitMarker atomic.Bool
	walk          *unlistedWalk // only Round uses it
}

// New returns a tracker without subscriptions. Load and Restore give it those of the last run.
func New(o Options) *Tracker {
	return &Tracker{opt: o, subs: map[*Behind]bool{}, markers: map[string]marker{}, added: make(chan struct{}, 1)}
}

// FallBehind begins to track a copy for a subscription that need not be behind yet. The caller must see that the copy is settled.
func (t *Tracker) FallBehind(s *pubsub.Sub, topic string) *missed.Copy {
	for {
		b := ownerOf(s).Behind().Load()
		if b == nil {
			b = t.add(s, missed.New(&t.budget))
		}
		tracked := b.Begin(topic)
		if tracked != nil {
			return tracked
		}
		ownerOf(s).Behind().CompareAndSwap(b, nil) // it has just caught up
	}
}

// PutBehindFrom says that a new subscription may lack every retained publication from a number on.
func (t *Tracker) PutBehindFrom(s *pubsub.Sub, first uint64) {
	t.SaveMarker(t.add(s, missed.Restored(&t.budget, first)), first)
}

// Len returns how many subscriptions are behind.
func (t *Tracker) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.subs)
}

// add puts a subscription behind, unless it is. It returns the subscription's state.
func (t *Tracker) add(s *pubsub.Sub, topics *missed.Topics) *Behind {
	state := ownerOf(s).Behind()
	b := &Behind{Topics: topics, Sub: s}
	if s.Durable {
		b.key = markerKey(s)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if current := state.Load(); current != nil {
		return current
	}
	state.Store(b)
	t.subs[b] = true
	select {
	case t.added <- struct{}{}:
	default:
	}
	return b
}

// all returns the subscriptions in the order of their creation.
func (t *Tracker) all() []*Behind {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.SortedFunc(maps.Keys(t.subs), func(a, b *Behind) int { return cmp.Compare(ownerOf(a.Sub).Born(), ownerOf(b.Sub).Born()) })
}

// remove forgets a subscription that has caught up or ended. Close b's topics first, so that no publisher adds to them.
func (t *Tracker) remove(b *Behind) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.subs, b)
	ownerOf(b.Sub).Behind().CompareAndSwap(b, nil)
}

// submit writes a transaction without waiting for the disk. It returns nil if the transaction is empty.
func (t *Tracker) submit(tx *store.Tx) store.Ticket {
	if tx.Len() == 0 {
		return nil
	}
	return t.opt.Submit(tx)
}
