package hosts

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

// traffic is transacted producers and consumers that know all three addresses, and a ledger of every message.
type traffic struct {
	g                            *group
	stopProducers, stopConsumers func()
	puts, gets                   atomic.Int64 // acknowledged

	mu       sync.Mutex
	messages []history // by number
	altered  int
}

type history struct {
	put, putInDoubt bool
	got, gotInDoubt int // commits of a get
}

const backlogDepth = 100 // it makes a copy of the store take some time

func body(number int) string {
	return fmt.Sprintln(number) + strings.Repeat(fmt.Sprintf("%07d ", number), 1000)
}

func (g *group) connect(ctx context.Context) (*mq.Conn, error) {
	var listeners []string
	for _, h := range g.hosts {
		listeners = append(listeners, h.listener())
	}
	return mq.Connect(ctx, mq.Options{Channel: "APP", Addr: strings.Join(listeners, ",")})
}

func (g *group) startTraffic() *traffic {
	g.await("the backlog", func() bool {
		g.awaitMQSC("CLEAR QLOCAL(BACKLOG)")
		c, err := g.connect(g.t.Context())
		if err != nil {
			return false
		}
		defer c.Close()
		for i := 0; i < backlogDepth && err == nil; i++ {
			err = c.Put1(g.t.Context(), "BACKLOG", mq.NewMessage(make([]byte, 20_000)), mq.PutOptions{Syncpoint: true})
		}
		return err == nil && c.Commit(g.t.Context()) == nil
	})
	tr := &traffic{g: g}
	tr.stopProducers, tr.stopConsumers = tr.run(mq.Output, tr.produce), tr.run(mq.InputShared, tr.consume)
	return tr
}

// run starts two clients, which connect again after any error.
func (tr *traffic) run(mode mq.OpenMode, unit func(context.Context, *mq.Conn, *mq.Queue) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for range 2 {
		clients.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
				c, err := tr.g.connect(ctx)
				if err != nil {
					continue
				}
				for q, err := c.Open(ctx, "Q", mode); err == nil && ctx.Err() == nil; {
					err = unit(ctx, c, q)
				}
				c.Close()
			}
		})
	}
	stop = func() { cancel(); clients.Wait() }
	tr.g.t.Cleanup(stop)
	return stop
}

func (tr *traffic) produce(ctx context.Context, c *mq.Conn, q *mq.Queue) error {
	tr.mu.Lock()
	number := len(tr.messages)
	tr.messages = append(tr.messages, history{})
	tr.mu.Unlock()
	if err := q.Put(ctx, mq.NewText(body(number)), mq.PutOptions{Syncpoint: true}); err != nil {
		return err
	}
	err := c.Commit(ctx)
	tr.mu.Lock()
	defer tr.mu.Unlock()
	if h := &tr.messages[number]; err == nil {
		h.put = true
		tr.puts.Add(1)
	} else {
		h.putInDoubt = !errors.Is(err, mq.BackedOut)
	}
	return err
}

func (tr *traffic) consume(ctx context.Context, c *mq.Conn, q *mq.Queue) error {
	m, err := q.Get(ctx, mq.GetOptions{Syncpoint: true, Wait: mq.Forever})
	if err != nil {
		return err
	}
	number := -1
	fmt.Sscan(string(m.Body), &number)
	err = c.Commit(ctx)
	tr.mu.Lock()
	defer tr.mu.Unlock()
	switch {
	case number < 0 || number >= len(tr.messages) || string(m.Body) != body(number):
		tr.altered++
	case err == nil:
		tr.messages[number].got++
		tr.gets.Add(1)
	case !errors.Is(err, mq.BackedOut):
		tr.messages[number].gotInDoubt++
	}
	return err
}

// awaitCommits waits until both kinds of client have got on.
func (tr *traffic) awaitCommits() {
	tr.g.t.Helper()
	puts, gets := tr.puts.Load(), tr.gets.Load()
	tr.g.await("further commits", func() bool { return tr.puts.Load() > puts+10 && tr.gets.Load() > gets+10 })
}

// check empties the queue. Each acknowledged message must have been consumed, none twice, and none that was backed out.
func (tr *traffic) check() {
	t := tr.g.t
	tr.stopProducers()
	tr.g.awaitMQSC("DISPLAY QSTATUS(Q) CURDEPTH UNCOM", "CURDEPTH(0)", "UNCOM(NO)")
	tr.stopConsumers()
	tr.g.awaitMQSC("DISPLAY QSTATUS(BACKLOG) CURDEPTH", fmt.Sprintf("CURDEPTH(%d)", backlogDepth))
	var lost, doubled, invented, inDoubt int
	for _, h := range tr.messages {
		switch seen := h.got+h.gotInDoubt > 0; {
		case h.got > 1:
			doubled++
		case h.put && !seen:
			lost++
		case seen && !h.put && !h.putInDoubt:
			invented++
		case h.putInDoubt || h.gotInDoubt > 0:
			inDoubt++
		}
	}
	t.Logf("%d acknowledged messages, %d with a commit in doubt; %d lost, %d doubled, %d delivered after a backout, %d altered",
		tr.puts.Load(), inDoubt, lost, doubled, invented, tr.altered)
	if lost+doubled+invented+tr.altered > 0 {
		t.Fail()
	}
}
