// Package missed remembers the topics on which a subscription may lack the retained value, because its queue has refused a copy, or has
// taken an old one from the dead-letter queue. The queue manager sends those values when the queue has space. The package does no I/O.
package missed

import (
	"hash/crc32"
	"math"
	"strings"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// MaxBytes bounds the memory of all subscriptions' due topics. Beyond it, a subscription remembers only a number, and later gets every
// retained publication and clear from that number on. It also bounds Clears.
const MaxBytes = 4 << 20

// entryBytes is about what a topic takes beside its text.
const entryBytes = 160

// never is above the number of every retained publication.
const never = math.MaxUint64

// Budget counts the bytes that MaxBytes bounds. The zero value is empty.
type Budget struct{ used atomic.Int64 }

// Stamp identifies a publication by what its copies keep of it.
type Stamp struct {
	MsgID mqi.ID
	Put   string // PutDate and PutTime
	Data  uint32 // a checksum, because a publisher can use one MsgId for all its publications
}

// StampOf returns the stamp of a publication or of a copy.
func StampOf(md mqi.MD, body []byte) Stamp {
	md.CodedCharSetID = mqi.OrDefaultCCSID(md.CodedCharSetID)
	_, data, _ := mqi.SplitProps(&md, body, false) // a retry can move the properties into the body
	return Stamp{md.MsgID, md.PutDate + md.PutTime, crc32.ChecksumIEEE(data)}
}

// Supersedes reports whether a subscriber whose last copy has this stamp has no need of the current value.
func (last Stamp) Supersedes(current Stamp) bool { return last == current || last.Put > current.Put }

// Topics is the state of one subscription. Each topic that it lists is due, or has copies in flight, or both:
//
//   - A copy is in flight from Begin, which precedes its put, until Settle. The commit of a refused or retried copy makes the topic
//     due. That of a delivered copy ends this, unless a copy that began later has committed.
//   - A topic is ready if it is due and has no copy in flight. Only then is the retained value known to be newer than all copies
//     on the queue.
//   - No copy begins during Send, so the current value is visible before any later one.
//
// Once it is closed, it lists nothing and accepts no copy.
type Topics struct {
	budget  *Budget
	sending invariants.Turn

	mu       invariants.Ranked[invariants.Leaf]
	topics   map[string]*topic
	copies   uint64 // begun so far
	first    uint64 // the lowest number of a retained publication that it may have missed
	unlisted uint64 // the same among those that the budget has kept out of topics; never if there are none
	retried  bool   // a retried copy has committed since TakeRetried
	closed   bool
}

type topic struct {
	inFlight int
	decided  uint64 // the highest order of a committed copy
	due      bool   // it counts in the budget
	last     Stamp  // of the last copy on the queue, if that was a retried dead letter
	clear    []byte // see Ready. It counts in the budget
	refused  bool   // see Ready
}

// New returns the state of a subscription that has missed nothing yet.
func New(budget *Budget) *Topics {
	return &Topics{budget: budget, topics: map[string]*topic{}, first: never, unlisted: never}
}

// Restored returns the state of a subscription of which only First is known.
func Restored(budget *Budget, first uint64) *Topics {
	t := New(budget)
	t.first, t.unlisted = first, first
	return t
}

// Copy is a publication on its way to the subscription's queue.
type Copy struct {
	of      *Topics
	topic   string
	order   uint64
	settled bool

	leavesDue bool
	number    uint64
	last      Stamp
	clear     []byte
}

// Begin notes a copy that is about to be put. It returns nil if t is closed.
func (t *Topics) Begin(name string) *Copy {
	t.sending.Lock()
	defer t.sending.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil
	}
	t.entry(name).inFlight++
	t.copies++
	return &Copy{of: t, topic: name, order: t.copies}
}

// Refused notes that the queue has not taken the copy. number is at most that of its retained publication.
func (c *Copy) Refused(number uint64) { c.leavesDue, c.number = true, number }

// Clears records that the copy tells the subscriber that the topic's value has been removed. No retained publication can take its place, so
// Ready has its header. Call it after Refused.
func (c *Copy) Clears(head []byte) { c.clear = head }

// Retried notes that the copy is an earlier one that comes again. number is that of the topic's retained publication or clear.
func (c *Copy) Retried(number uint64, stamp Stamp) {
	c.Refused(number)
	c.last = stamp
}

// Withdraw makes a copy count for nothing, even if its unit of work commits.
func (c *Copy) Withdraw() { c.Settle(false) }

// Settle ends the tracking of a copy, with the outcome of its unit of work. Only its first call has an effect.
func (c *Copy) Settle(committed bool) {
	t := c.of
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.settled || t.closed {
		return
	}
	c.settled = true
	e := t.topics[c.topic]
	e.inFlight--
	if committed && (c.order > e.decided || c.leavesDue) {
		t.setDue(c.topic, e, false, nil)
		e.last = c.last
		clearing := c.clear
		if c.order < e.decided { // the subscriber may have had either one last
			e.last, clearing = Stamp{}, nil
		}
		e.refused = c.last == Stamp{} && c.order > e.decided
		e.decided = max(e.decided, c.order)
		t.retried = t.retried || c.last != Stamp{}
		due := c.leavesDue
		if due {
			t.first = min(t.first, c.number)
		}
		if due && t.budget.used.Load()+weight(c.topic, clearing) > MaxBytes {
			t.unlisted, due = min(t.unlisted, c.number), false
		}
		t.setDue(c.topic, e, due, clearing)
	}
	t.prune(c.topic, e)
}

func weight(name string, clearing []byte) int64 { return int64(len(name) + len(clearing) + entryBytes) }

func (t *Topics) entry(name string) *topic {
	e := t.topics[name]
	if e == nil {
		e = &topic{}
		t.topics[name] = e
	}
	return e
}

func (t *Topics) setDue(name string, e *topic, due bool, clearing []byte) {
	if e.due {
		t.budget.used.Add(-weight(name, e.clear))
	}
	e.due, e.clear = due, nil
	if due {
		e.clear = clearing
		t.budget.used.Add(weight(name, clearing))
	}
}

func (t *Topics) prune(name string, e *topic) {
	if !e.due && e.inFlight == 0 {
		delete(t.topics, name)
	}
}

// Ready is a topic whose current value can be sent.
type Ready struct {
	Topic string
	Last  Stamp  // zero unless the last copy on the queue was a retried one
	Clear []byte // if not nil, the last publication has removed the value, and has this header and no body
	// Refused says that the last publication was the one that the queue has refused, so no earlier clear can take its place.
	Refused bool
}

// Send passes up to n ready topics to send, unless there are none. send returns how many of them, from the first on, need nothing more.
// Send returns that number too.
func (t *Topics) Send(n int, send func([]Ready) int) (sent int) {
	ready, release := t.Hold(n)
	defer func() { release(sent) }()
	if len(ready) == 0 {
		return 0
	}
	return send(ready)
}

// Hold returns up to n ready topics, and lets no copy begin until the caller calls release. That takes how many of the topics, from the
// first on, need nothing more. The caller may reorder them.
func (t *Topics) Hold(n int) (ready []Ready, release func(sent int)) {
	t.sending.Lock()
	ready = t.ready(n)
	return ready, func(sent int) {
		defer t.sending.Unlock()
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, r := range ready[:sent] {
			if e := t.topics[r.Topic]; e != nil {
				t.setDue(r.Topic, e, false, nil)
				t.prune(r.Topic, e)
			}
		}
	}
}

// ByTopic compares the topic strings.
func ByTopic(a, b Ready) int { return strings.Compare(a.Topic, b.Topic) }

// Count returns how many topics are due, and how many of those are ready.
func (t *Topics) Count() (due, ready int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.topics {
		if e.due {
			due++
		}
		if e.inFlight == 0 {
			ready++
		}
	}
	return due, ready
}

func (t *Topics) ready(n int) (list []Ready) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, e := range t.topics {
		if len(list) >= n {
			break
		}
		if e.inFlight == 0 {
			list = append(list, Ready{name, e.last, e.clear, e.refused})
		}
	}
	return list
}

// TakeRetried reports whether a retried copy has been committed since its last call. More are likely to follow then.
func (t *Topics) TakeRetried() (retried bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	retried, t.retried = t.retried, false
	return retried
}

// TakeUnlisted returns the number from which retained publications may have been missed without being listed. The caller must pass
// their topics to Add.
func (t *Topics) TakeUnlisted() (from uint64, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from, t.unlisted = t.unlisted, never
	return from, from != never
}

// Add makes a topic due, whatever the budget. The caller bounds how many it adds before it sends them.
func (t *Topics) Add(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed {
		e := t.entry(name)
		e.refused = false
		t.setDue(name, e, true, nil)
	}
}

// First returns the lowest number of a retained publication that the subscription may have missed.
func (t *Topics) First() (number uint64, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.first, t.first != never
}

// CloseIfDone closes t if nothing is due or in flight, and reports whether it has.
func (t *Topics) CloseIfDone() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = t.closed || len(t.topics) == 0 && t.unlisted == never
	return t.closed
}

// Close forgets all topics.
func (t *Topics) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, e := range t.topics {
		t.setDue(name, e, false, nil)
	}
	t.topics, t.closed = nil, true
}
