package index

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

type state int

const (
	uncommitted state = iota
	visible
	claimed
	got
)

type message struct {
	entry                       Entry // as it was added
	slot                        uint32
	state                       state
	damaged, groupClaimed, gone bool
	lockedBy                    *Reader
	markedUntil                 int64
	bytes                       int64
}

func (m *message) hidden() bool { return m.state != visible || m.groupClaimed }

func deliveryOrder(a, b *message) int {
	if a.entry.Priority != b.entry.Priority {
		return int(b.entry.Priority) - int(a.entry.Priority)
	}
	return int(a.entry.Seq) - int(b.entry.Seq)
}

// model applies each operation to an Index and to a slice in delivery order.
type model struct {
	*testing.T
	rng      *rand.Rand
	x        Index
	messages []*message
	readers  [2]Reader
	cursors  map[*Reader]*message
	scan     SelectorScan
	seq      store.Seq
	now      int64
	removals int
}

func TestIndexAgreesWithASlice(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			m := &model{T: t, rng: rand.New(rand.NewPCG(seed, 0)), cursors: map[*Reader]*message{},
				readers: [2]Reader{{ID: 1}, {ID: 2, Cooperates: true}}}
			m.x.OnRemove = func(uint32) { m.removals++ }
			steps := []func(){m.add, m.add, m.change, m.change, m.change, m.find, m.find, m.findSelected, m.expire, m.x.Trim}
			for _, backlog := range []int{0, 2 * HashFrom, 0, 3 * chunkSize, 0, chunkSize} {
				for range backlog {
					m.add()
				}
				for range 300 {
					m.now++
					steps[m.rng.IntN(len(steps))]()
					m.compare()
				}
				for stay := m.rng.IntN(3); len(m.messages) > stay; {
					m.change()
				}
			}
		})
	}
}

func (m *model) oneIn(n int) bool { return m.rng.IntN(n) == 0 }

func (m *model) expired(msg *message) bool { return msg.entry.Expire != 0 && msg.entry.Expire <= m.now }

func (m *model) add() {
	m.seq++
	msg := &message{entry: Entry{Seq: m.seq, Priority: uint8(3 * m.rng.IntN(4)), MsgHash: m.rng.Uint32N(20), CorrelHash: m.rng.Uint32N(3)}}
	header, rounded := 256*m.rng.IntN(20)+m.rng.IntN(2), 512
	for rounded < header {
		rounded *= 2
	}
	msg.entry.Header, msg.entry.Size = HeaderSizeOf(header), m.rng.Uint32N(100<<20)
	msg.bytes = int64(rounded) + int64(msg.entry.Size)
	if m.oneIn(20) {
		msg.entry.Expire = m.now + 1 + m.rng.Int64N(100)
	}
	if m.oneIn(2) {
		msg.slot = m.x.Add(msg.entry, Traits{}, 1)
	} else if msg.slot = m.x.Load(msg.entry, Traits{Part: &Part{Seq: 1}}); m.oneIn(10) {
		m.x.Uncommit(msg.slot)
	} else {
		msg.state = visible
	}
	i, _ := slices.BinarySearchFunc(m.messages, msg, deliveryOrder)
	m.messages = slices.Insert(m.messages, i, msg)
}

func (m *model) removed(msg *message) {
	if m.x.Holds(msg.slot, msg.entry.Seq) {
		m.Fatalf("message %d was not removed", msg.entry.Seq)
	}
	i, _ := slices.BinarySearchFunc(m.messages, msg, deliveryOrder)
	m.messages = slices.Delete(m.messages, i, i+1)
}

// change makes one legal transition of a random message.
func (m *model) change() {
	if len(m.messages) == 0 {
		return
	}
	x, msg := &m.x, m.messages[m.rng.IntN(len(m.messages))]
	switch slot := msg.slot; {
	case msg.state == uncommitted && m.oneIn(4):
		x.Drop(slot)
		m.removed(msg)
	case msg.state == uncommitted:
		x.Commit(slot)
		msg.state = visible
	case m.oneIn(30):
		x.SetDamaged(slot)
		msg.damaged = true
	case m.oneIn(8):
		wasHidden, group := msg.hidden(), GroupState(m.rng.IntN(3))
		if group == GroupClaimed && !msg.groupClaimed && msg.lockedBy == nil {
			msg.markedUntil = 0
		}
		msg.groupClaimed = group == GroupClaimed
		if x.SetGroupState(slot, group) != (wasHidden && !msg.hidden()) {
			m.Fatalf("SetGroupState is wrong about %+v", msg)
		}
	case m.oneIn(15):
		x.DeletedInGroup(slot)
		if msg.gone = true; msg.state == visible {
			m.removed(msg)
		}
	case msg.state == visible && m.oneIn(10):
		x.Delete(slot)
		m.removed(msg)
	case msg.state == visible:
		x.Claim(slot)
		msg.state = claimed
	case m.oneIn(3):
		m.release(msg)
	case msg.state == claimed:
		x.Take(slot, 1)
		msg.state, msg.lockedBy, msg.markedUntil = got, nil, 0
	default:
		x.Remove(slot)
		m.removed(msg)
	}
}

func (m *model) release(msg *message) {
	if msg.state == claimed {
		m.x.Unclaim(msg.slot)
	} else {
		m.x.Restore(msg.slot)
	}
	m.x.DeleteIfGone(msg.slot)
	if msg.state = visible; msg.gone {
		m.removed(msg)
	}
}

// wantFirst checks that a search found the first available message that meets a condition, and returns that message.
func (m *model) wantFirst(s *Search, slot uint32, meets func(*message) bool) *message {
	m.noteExpired(s.Expired)
	for _, msg := range m.messages {
		if !msg.hidden() && !msg.damaged && !m.expired(msg) && (msg.lockedBy == nil || msg.lockedBy == s.Reader) && meets(msg) {
			if slot != msg.slot {
				m.Fatalf("found slot %d, want %+v", slot, msg)
			}
			return msg
		}
	}
	if slot != 0 {
		m.Fatalf("found slot %d, want none", slot)
	}
	return nil
}

func (m *model) find() {
	r := &m.readers[m.rng.IntN(2)]
	t := Match{ByMsgID: m.oneIn(4), ByCorrelID: m.oneIn(3), Unmarked: m.oneIn(2), MsgHash: m.rng.Uint32N(20), CorrelHash: m.rng.Uint32N(3)}
	s := Search{Reader: r, Match: &t, Now: m.now, Ticks: m.now}
	var after *message
	if m.oneIn(2) {
		after = m.cursors[r]
		s.After, s.From = r.Cursor()
	}
	msg := m.wantFirst(&s, m.x.Find(&s), func(msg *message) bool {
		return (after == nil || deliveryOrder(after, msg) < 0) && !(t.Unmarked && r.Cooperates && msg.markedUntil > m.now) &&
			(!t.ByMsgID || t.MsgHash == msg.entry.MsgHash) && (!t.ByCorrelID || t.CorrelHash == msg.entry.CorrelHash)
	})
	m.x.Unlock(r)
	for _, other := range m.messages {
		if other.lockedBy == r {
			other.lockedBy = nil
		}
	}
	if msg == nil {
		return
	}
	m.x.MoveCursor(r, msg.slot)
	m.cursors[r] = msg
	switch m.rng.IntN(4) {
	case 0:
		m.x.Lock(r, msg.slot)
		msg.lockedBy = r
	case 1:
		msg.markedUntil = m.now + 30
		m.x.MarkCoop(msg.slot, msg.markedUntil)
	case 2:
		m.x.Delete(msg.slot)
		m.removed(msg)
	}
}

// findSelected searches with a selector that accepts every seventh message.
func (m *model) findSelected() {
	s := Search{Reader: &m.readers[0], Match: &Match{}, Now: m.now, Ticks: m.now}
	slot := m.scan.Next(&m.x, &s)
	for ; slot != 0 && m.x.At(slot).Seq%7 != 0; slot = m.scan.Next(&m.x, &s) {
		s.After, s.From = m.x.At(slot).Place(), slot
	}
	m.wantFirst(&s, slot, func(msg *message) bool { return msg.entry.Seq%7 == 0 })
}

func (m *model) noteExpired(list []Expired) {
	for _, e := range list {
		msg := m.messages[slices.IndexFunc(m.messages, func(msg *message) bool { return msg.slot == e.Slot })]
		if msg.hidden() || !m.expired(msg) {
			m.Fatalf("claimed %+v as expired", msg)
		}
		msg.state = claimed
	}
}

func (m *model) expire() {
	for fresh, more := true, true; more; fresh = false {
		var list []Expired
		list, more = m.x.ScanExpired(m.now, fresh)
		m.noteExpired(list)
	}
}

func (m *model) compare() {
	if err := m.x.Check(); err != nil {
		m.Fatal(err)
	}
	var inState [got + 1]int
	var bytes int64
	n := 0
	m.x.Each(func(slot uint32, e Entry) bool {
		msg := m.messages[n]
		if slot != msg.slot || e.Seq != msg.entry.Seq || e.Hidden() != msg.hidden() || e.Locked() != (msg.lockedBy != nil) {
			m.Fatalf("position %d holds %+v, want %+v", n, e, msg)
		}
		inState[msg.state]++
		bytes += msg.bytes
		n++
		return true
	})
	if m.x.Bytes() != bytes {
		m.Fatalf("%d bytes, want %d", m.x.Bytes(), bytes)
	}
	if n != len(m.messages) || m.x.Depth() != n-inState[got] || m.x.Uncommitted() != inState[uncommitted]+inState[got] || m.removals != int(m.seq)-n {
		m.Fatalf("depth %d, %d uncommitted, %d removals, but the states are %v", m.x.Depth(), m.x.Uncommitted(), m.removals, inState)
	}
}
