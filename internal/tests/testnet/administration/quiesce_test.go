package administration_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// busyClient puts and gets persistent messages until its connection breaks, and ignores a quiesce.
type busyClient struct {
	put, got []string // acknowledged
	err      error
}

func (b *busyClient) run(t *testing.T, c *mq.Conn, q *mq.Queue, id int, rounds *atomic.Int64) {
	syncpoint := id%2 == 0
	commit := func() error {
		if syncpoint {
			return c.Commit(t.Context())
		}
		return nil
	}
	for n := 0; ; n++ {
		text := fmt.Sprint(id, "-", n)
		if b.err = q.Put(t.Context(), persistent(text), mq.PutOptions{Syncpoint: syncpoint, AllowQuiesce: true}); b.err != nil {
			return
		}
		if b.err = commit(); b.err != nil {
			return
		}
		b.put = append(b.put, text)
		var m *mq.Message
		if m, b.err = q.Get(t.Context(), mq.GetOptions{Syncpoint: syncpoint, AllowQuiesce: true, Wait: mq.Forever}); b.err != nil {
			return
		}
		if b.err = commit(); b.err != nil {
			return
		}
		b.got = append(b.got, string(m.Body))
		rounds.Add(1)
	}
}

// No call has an unknown outcome: one that got no reply had no effect.
func TestQuiesceBesideClientsThatIgnoreIt(t *testing.T) {
	testtier.Long(t)
	n := testnet.Start(t, "QM1", testnet.Options{Process: true})
	n.MQSC("DEFINE QLOCAL(Q)\nDEFINE QLOCAL(HIGH) NPMCLASS(HIGH)")
	n.PutMessage("HIGH", &mq.Message{Body: []byte("kept"), Persistence: mq.NonPersistent})
	idle := n.Connect()
	clients := make([]busyClient, 20)
	var running sync.WaitGroup
	var rounds atomic.Int64
	for id := range clients {
		c := n.Connect()
		q, err := c.Open(t.Context(), "Q", mq.Output|mq.InputShared)
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() { clients[id].run(t, c, q, id, &rounds) })
	}
	testnet.Eventually(t, "traffic", func() bool { return rounds.Load() > 200 })
	began := time.Now()
	n.Quiesce()
	t.Logf("the quiesce took %v, after %d rounds", time.Since(began), rounds.Load())
	running.Wait()
	<-idle.Done()

	n.Start()
	balance := map[string]int{}
	for _, text := range n.Drain("Q") {
		balance[text]--
	}
	for id, b := range clients {
		if !errors.Is(b.err, mq.ConnectionBroken) {
			t.Errorf("client %d ended with %v", id, b.err)
		}
		for _, text := range b.put {
			balance[text]++
		}
		for _, text := range b.got {
			balance[text]--
		}
	}
	for text, missing := range balance {
		if missing != 0 {
			t.Errorf("message %s was put %+d times more than it arrived", text, missing)
		}
	}
	if high := n.Drain("HIGH"); len(high) != 1 {
		t.Errorf("the NPMCLASS(HIGH) queue has %q", high)
	}
}
