package replica

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/qmgrd/qmgrd/internal/store"
)

// load is transacted work and browsing on every queue. Each instance has clients of its own, which do not know when it is deposed.
type load struct {
	g       *group
	cancel  context.CancelFunc
	clients sync.WaitGroup
	time    atomic.Int64
	acked   atomic.Int64

	mu    sync.Mutex
	calls []call
}

// call is a unit of work or, if unit is nil, a browse.
type call struct {
	queue      int
	unit       *unitOfWork
	seen       *contents
	err        error
	start, end int64
}

func (g *group) startLoad(seed uint64) *load {
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{g: g, cancel: cancel}
	g.t.Cleanup(func() { cancel(); g.stop(); l.clients.Wait() })
	for i := range groupSize * 2 * testQueues {
		in, rnd := g.all[i/(2*testQueues)], rand.New(rand.NewPCG(seed, uint64(i)))
		l.clients.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
				if m := in.manager.Load(); m != nil && m.node.Err() == nil {
					l.work(m, i%testQueues, i/testQueues%2 == 0, rnd)
				}
			}
		})
	}
	return l
}

func (l *load) work(m *manager, queue int, browse bool, rnd *rand.Rand) {
	c := call{queue: queue, start: l.time.Add(1)}
	if !m.node.HasLease() {
		return
	}
	c.seen = m.queues[queue].contents.Load()
	if !browse {
		sizes := make([]int, rnd.IntN(4))
		for i := range sizes {
			if sizes[i] = rnd.IntN(2000); rnd.IntN(40) == 0 {
				sizes[i] = rnd.IntN(60_000) // several entries
			}
		}
		c.unit = newUnit(queue, rnd.IntN(2+len(c.seen.messages)/5), sizes...)
		c.unit.publication = len(sizes) == 3
		if c.err = m.commit(c.unit); c.err == nil {
			l.acked.Add(1)
		} else if !errors.Is(c.err, store.ErrFailed) {
			l.g.t.Errorf("a commit on %s returned %v", m.in.name, c.err)
		}
	}
	l.record(c)
}

func (l *load) record(c call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.end = l.time.Add(1)
	l.calls = append(l.calls, c)
}

// awaitCommits waits for n more acknowledged units of work.
func (l *load) awaitCommits(n int64) {
	l.g.t.Helper()
	n += l.acked.Load()
	l.g.await("commits", func() bool { return l.acked.Load() >= n })
}

// check stops the load and restarts the group. The calls and what is then queued must be linearizable, and the stores equal.
func (l *load) check() {
	g := l.g
	g.t.Helper()
	l.cancel()
	l.clients.Wait()
	g.awaitQuorum()
	g.stop()
	g.start()
	var history []porcupine.Operation
	g.do(func(m *manager) error {
		history = nil
		for _, c := range l.calls {
			if c.err != nil { // its receipt says whether it has happened, at some time
				if done, err := m.hasReceipt(c.unit); err != nil {
					return err
				} else if c.end = math.MaxInt64; !done {
					continue
				}
			}
			history = append(history, porcupine.Operation{Input: c, Call: c.start, Return: c.end})
		}
		for q := range m.queues {
			c := call{queue: q, seen: m.queues[q].contents.Load()}
			for _, msg := range c.seen.messages {
				if err := m.verify(q, msg); err != nil {
					return err
				}
			}
			history = append(history, porcupine.Operation{Input: c, Call: l.time.Add(1), Return: l.time.Add(1)})
		}
		return nil
	})
	if !porcupine.CheckOperations(queueModel, history) {
		g.t.Fatalf("the history of %d calls is not linearizable", len(history))
	}
	g.t.Logf("%d calls, %d acknowledged units of work", len(history), l.acked.Load())
	g.awaitNoDamage() // the last fault may have damaged bodies
	g.requireEqualStores()
}

type modelQueue struct {
	version uint64
	ids     []uint64
}

// queueModel is a set of FIFO queues.
var queueModel = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		queues := make([][]porcupine.Operation, testQueues)
		for _, op := range history {
			q := op.Input.(call).queue
			queues[q] = append(queues[q], op)
		}
		return queues
	},
	Init: func() any { return modelQueue{} },
	Step: func(state, input, _ any) (bool, any) {
		q, c := state.(modelQueue), input.(call)
		if c.unit == nil {
			return c.seen.version == q.version && slices.Equal(c.seen.ids(), q.ids), q
		}
		n := min(c.unit.get, len(q.ids))
		if c.unit.version != q.version || !slices.Equal(c.unit.got, q.ids[:n]) {
			return false, q
		}
		return true, modelQueue{q.version + 1, slices.Concat(q.ids[n:], c.unit.put)}
	},
	Equal: func(a, b any) bool {
		return a.(modelQueue).version == b.(modelQueue).version && slices.Equal(a.(modelQueue).ids, b.(modelQueue).ids)
	},
}
