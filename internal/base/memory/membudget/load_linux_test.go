//go:build !race

package membudget_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) { testnet.Main(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// load is a number of equal-sized messages for a queue manager whose memory limit is a third of their total.
type load struct {
	node    *testnet.Node
	count   int
	message *mq.Message
}

func (l *load) numbered(i int) *mq.Message {
	binary.BigEndian.PutUint32(l.message.Body, uint32(i))
	return l.message
}

// drain expects every message once.
func (l *load) drain(t *testing.T, q *mq.Queue) {
	seen := map[uint32]bool{}
	for range l.count {
		m, err := q.Get(t.Context(), mq.GetOptions{Properties: true, Syncpoint: true})
		check(t, err)
		if !bytes.Equal(m.Body[4:], l.message.Body[4:]) {
			t.Fatal("a body has changed")
		}
		seen[binary.BigEndian.Uint32(m.Body)] = true
	}
	if len(seen) != l.count {
		t.Fatalf("%d different messages, want %d", len(seen), l.count)
	}
}

// withinBudget runs 800 MB against a limit of 256 MiB in make crash, and three eighths of both otherwise.
func withinBudget(t *testing.T, size int, run func(*testing.T, *load)) {
	eighths := testnet.Rounds(t, 3, 8)
	for name, persistence := range map[string]mq.Persistence{"persistent": mq.Persistent, "nonpersistent": mq.NonPersistent} {
		t.Run(name, func(t *testing.T) {
			env := []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", 32*eighths)}
			l := &load{node: testnet.Start(t, "QM1", testnet.Options{Process: true, Env: env}), count: eighths * 100e6 / size,
				message: mq.NewMessage(bytes.Repeat([]byte("data"), size/4))}
			l.message.Persistence = persistence
			run(t, l)
			peak := l.node.PeakMemory()
			if t.Logf("peak %d MiB", peak); peak >= 32*eighths+144 {
				t.Error("over the budget")
			}
		})
	}
}

func TestLargeUnitOfWork(t *testing.T) {
	testtier.Long(t)
	withinBudget(t, 1<<20, func(t *testing.T, l *load) {
		l.node.MQSC("DEFINE QLOCAL(Q)")
		c := l.node.Connect()
		q, err := c.Open(t.Context(), "Q", mq.Output|mq.InputShared)
		check(t, err)
		for i := range l.count {
			check(t, q.Put(t.Context(), l.numbered(i), mq.PutOptions{Syncpoint: true}))
		}
		check(t, c.Commit(t.Context()))
		l.drain(t, q)
	})
}

func TestManyRetainedPublications(t *testing.T) {
	testtier.Long(t)
	withinBudget(t, 200<<10, func(t *testing.T, l *load) {
		c := l.node.Connect()
		for i := range l.count {
			check(t, c.Publish(t.Context(), fmt.Sprint("t/", i), l.numbered(i), mq.PubOptions{Retain: true}))
		}
		s, err := c.Subscribe(t.Context(), mq.SubOptions{Topic: "t/#"})
		check(t, err)
		l.drain(t, &s.Queue)
	})
}
