package owed

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
)

// Owner is the Owner of each pubsub.Sub that is passed to this package.
type Owner interface {
	// Debt returns the place of the subscription's debt, which is nil unless it is owed values. Only this package changes it.
	Debt() *atomic.Pointer[Debt]
	// Born returns the subscription's place in the order of creation.
	Born() uint64
	HasEnded() bool
}

func ownerOf(s *pubsub.Sub) Owner { return s.Owner.(Owner) }

// Debt is what a switch owes to one subscription.
type Debt struct {
	Sub *pubsub.Sub // nil if the debt has ended before a restart

	record *Record
	place  int // in Record.debts
	subID  [24]byte
	to     Recipient
	ended  atomic.Bool
	// topics has the page that is being sent, and the live copies in flight, which an older value must not follow.
	topics  *missed.Topics
	refusal atomic.Pointer[Refusal]

	// Only the ledger's goroutine uses these.
	page     pubsub.Page
	searched bool // the search has begun
	hasMore  bool // the next page has a value for which the queue has had no space
	stalled  bool // until the next Interval
	sent     sent
}

// Refusal describes the values that the queue of a subscription can never take.
type Refusal struct {
	Sub    string
	Values int
	Topic  string // of the first one
	Reason mqi.RC // of the first one
}

func (d *Debt) countRefusal(topic string, reason mqi.RC) {
	next := Refusal{Sub: d.Sub.Name, Topic: topic, Reason: reason}
	if last := d.refusal.Load(); last != nil {
		next = *last
	}
	next.Values++
	d.refusal.Store(&next)
}

// Status returns the names of the subscriptions that a committed switch still owes values, and the refusals so far.
func (r *Record) Status() (waiting []string, refusals []Refusal) {
	for _, d := range r.debts {
		if !d.hasEnded() {
			waiting = append(waiting, d.Sub.Name)
		}
		if refusal := d.refusal.Load(); refusal != nil {
			refusals = append(refusals, *refusal)
		}
	}
	return waiting, refusals
}

func (r *Record) newDebt() *Debt {
	d := &Debt{record: r, place: len(r.debts), topics: missed.New(new(missed.Budget))}
	r.debts = append(r.debts, d)
	return d
}

// AddSuccessor gives a debt to a subscription that the switch creates. Call it before the subscription enters the topic tree.
func (r *Record) AddSuccessor(s *pubsub.Sub, to Recipient) {
	d := r.newDebt()
	d.subID, d.to = s.ID, to
	d.attach(s)
}

func (d *Debt) attach(s *pubsub.Sub) {
	d.Sub = s
	ownerOf(s).Debt().Store(d)
}

// Track records that a live copy of a retained publication or of a clear is about to be put. The caller must see that the result is
// settled. It is nil if the debt has ended.
func (d *Debt) Track(topic string) *missed.Copy { return d.topics.Begin(topic) }

// Owes reports whether the subscription is owed a retained publication, provided that it wants it. takes is as for Record.Had.
func (d *Debt) Owes(at pubsub.RetainedAt, takes func(*Predecessor) bool) bool {
	return d.record.precedes(at.Ref) && !d.record.Had(d.to, at, takes)
}

// End stops the delivery. It may be called more than once, and on nil.
func (d *Debt) End() {
	if d == nil {
		return
	}
	d.ended.Store(true)
	d.topics.Close()
	if d.Sub != nil {
		ownerOf(d.Sub).Debt().CompareAndSwap(d, nil)
	}
}

func (d *Debt) hasEnded() bool { return d.ended.Load() }

// EndDebts is for a switch that has found no retained publication. It takes the place of Store.
func (r *Record) EndDebts() {
	for _, d := range r.debts {
		d.End()
	}
	r.debts, r.encoded = nil, nil
}
