package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

// manager is a small queue manager on the active store. Like the real one it keeps an index in memory, and numbers its messages
// from the highest that is queued.
type manager struct {
	in     *instance
	node   *Node
	store  store.Store
	queues [testQueues]testQueue
}

const (
	testQueues    = 3
	tableVersions = store.TableMeta
	tableReceipts = store.TableChannels
)

type testQueue struct {
	turn     chan struct{} // holds a token during a unit of work; a wait for a mutex would stop the simulated time
	next     store.Seq
	contents atomic.Pointer[contents] // as committed
}

type contents struct {
	version  uint64 // the number of units of work so far
	messages []message
}

type message struct {
	seq  store.Seq
	id   uint64
	size int

	published bool // it has the body of the first message of its unit of work, and a header that is long enough to be patched
}

func (c *contents) ids() (ids []uint64) {
	for _, m := range c.messages {
		ids = append(ids, m.id)
	}
	return ids
}

func (m message) body() []byte {
	if m.published {
		m.id -= m.id % 100
	}
	pattern := fmt.Appendf(nil, "body of message %d.", m.id)
	return bytes.Repeat(pattern, m.size/len(pattern)+1)[:m.size]
}

func (m message) head() []byte {
	head := le.AppendUint64(nil, m.id)
	if m.published {
		head = fmt.Appendf(head, "%0100d", m.id/100)
	}
	return head
}

func openManager(in *instance, n *Node, st store.Store) (*manager, error) {
	m := &manager{in: in, node: n, store: st}
	for q := range m.queues {
		c := &contents{}
		if v, err := st.Get(tableVersions, []byte{byte(q)}); err == nil {
			c.version = le.Uint64(v)
		} else if !errors.Is(err, store.ErrNotFound) {
			return nil, err
		}
		m.queues[q].turn = make(chan struct{}, 1)
		m.queues[q].contents.Store(c)
	}
	return m, st.Live(func(l store.Live) error {
		queue := &m.queues[l.Q-1]
		c := queue.contents.Load()
		c.messages, queue.next = append(c.messages, message{l.S, le.Uint64(l.Head), int(l.BodyLen), len(l.Head) > 100}), l.S
		return nil
	})
}

// unitOfWork gets and puts messages on one queue. It leaves a receipt, so that its outcome can be found out later.
type unitOfWork struct {
	id    uint64
	queue int
	get   int   // at most so many messages
	sizes []int // of the messages to put

	publication bool // all messages have the body of the first

	// Set by commit.
	version  uint64
	got, put []uint64
}

var lastUnitID atomic.Uint64

func newUnit(queue, get int, sizes ...int) *unitOfWork {
	return &unitOfWork{id: lastUnitID.Add(1), queue: queue, get: get, sizes: sizes}
}

func (u *unitOfWork) receipt() []byte { return le.AppendUint64(nil, u.id) }

func (m *manager) commit(u *unitOfWork) error {
	queue, q := &m.queues[u.queue], store.QID(u.queue+1)
	queue.turn <- struct{}{}
	defer func() { <-queue.turn }()
	before, tx := queue.contents.Load(), &store.Tx{}
	taken := before.messages[:min(u.get, len(before.messages))]
	after := &contents{version: before.version + 1, messages: slices.Clone(before.messages[len(taken):])}
	u.version, u.got, u.put = before.version, nil, nil
	for _, msg := range taken {
		if err := m.verify(u.queue, msg); err != nil {
			return err
		}
		tx.Remove(q, msg.seq, true)
		u.got = append(u.got, msg.id)
	}
	var body []byte
	for i, size := range u.sizes {
		queue.next++
		msg := message{queue.next, u.id*100 + uint64(i), size, u.publication}
		if i == 0 || !u.publication {
			body = msg.body()
		}
		msg.size = len(body)
		tx.Put(q, msg.seq, store.Rec{Head: msg.head(), Body: body, Persistent: true})
		after.messages, u.put = append(after.messages, msg), append(u.put, msg.id)
	}
	tx.Set(tableVersions, []byte{byte(u.queue)}, le.AppendUint64(nil, after.version))
	tx.Set(tableReceipts, u.receipt(), nil)
	if err := m.store.Commit(context.Background(), tx); err != nil {
		return err
	}
	queue.contents.Store(after)
	return nil
}

func (m *manager) verify(queue int, msg message) error {
	rec, err := m.store.Read(store.QID(queue+1), msg.seq)
	if err == nil && (!bytes.HasPrefix(rec.Head, msg.head()) || !bytes.Equal(rec.Body, msg.body())) {
		err = fmt.Errorf("%s returns another message for %d", m.in.name, msg.id)
	}
	return err
}

func (m *manager) hasReceipt(u *unitOfWork) (bool, error) {
	_, err := m.store.Get(tableReceipts, u.receipt())
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// commitOnce commits u, unless an attempt that was interrupted by a step-down has done so.
func (m *manager) commitOnce(u *unitOfWork) error {
	if done, err := m.hasReceipt(u); done || err != nil {
		return err
	}
	return m.commit(u)
}

// set commits a change that is possible on a full disk.
func (m *manager) set(key, value string) error {
	tx := &store.Tx{}
	tx.Shrink(store.TableFlows, []byte(key), []byte(value))
	err := m.store.Commit(context.Background(), tx)
	return err
}

func (g *group) commit(u *unitOfWork) *unitOfWork {
	g.t.Helper()
	g.do(func(m *manager) error { return m.commitOnce(u) })
	return u
}

// put commits messages to the first queue and returns their ids.
func (g *group) put(sizes ...int) []uint64 {
	g.t.Helper()
	return g.commit(newUnit(0, 0, sizes...)).put
}

// queued reads every message of the first queue and returns their ids.
func (g *group) queued() (ids []uint64) {
	g.t.Helper()
	g.do(func(m *manager) error {
		c := m.queues[0].contents.Load()
		for _, msg := range c.messages {
			if err := m.verify(0, msg); err != nil {
				return err
			}
		}
		ids = c.ids()
		return nil
	})
	return ids
}

func (g *group) requireQueued(want []uint64) {
	g.t.Helper()
	if got := g.queued(); !slices.Equal(got, want) {
		g.t.Fatalf("the queue has %v, want %v", got, want)
	}
}

// dump describes the contents of a closed store.
func dump(t *testing.T, o store.Options) string {
	t.Helper()
	o.ReadOnly = true
	st, err := store.Start(o)
	must(t, err)
	defer st.Close(store.Preempt, nil)
	var out strings.Builder
	var live []store.Live
	must(t, st.Live(func(l store.Live) error { live = append(live, l); return nil }))
	for _, l := range live {
		rec, err := st.Read(l.Q, l.S)
		must(t, err)
		fmt.Fprintf(&out, "queue %d message %d: %d %d %08x\n", l.Q, l.S, le.Uint64(rec.Head), len(rec.Body), crc32.ChecksumIEEE(rec.Body))
	}
	for _, table := range []store.Table{tableVersions, tableReceipts, store.TableFlows} {
		sum, n := crc32.NewIEEE(), 0
		must(t, st.Range(table, nil, nil, func(k, v []byte) error { n++; fmt.Fprintf(sum, "%x=%x ", k, v); return nil }))
		fmt.Fprintf(&out, "table %v: %d entries %08x\n", table, n, sum.Sum32())
	}
	return out.String()
}
