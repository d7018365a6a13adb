//go:build !race

package membudget_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// largeLoad starts a queue manager for messages of 100 MB within 256 MiB in make crash, and a quarter of both otherwise.
func largeLoad(t *testing.T) (node *testnet.Node, body []byte) {
	quarters := testnet.Rounds(t, 1, 4)
	node = testnet.Start(t, "QM1", testnet.Options{Process: true, Env: []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", 64*quarters)}})
	node.MQSC("ALTER QMGR MAXMSGL(104857600)\nDEFINE QLOCAL(Q) MAXMSGL(104857600)\n"+
		"ALTER CHANNEL(%s) CHLTYPE(SVRCONN) MAXMSGL(104857600)", testnet.ClientChannel)
	t.Cleanup(func() {
		peak := node.PeakMemory()
		if t.Logf("peak %d MiB", peak); peak >= 64*quarters+144 {
			t.Error("over the budget")
		}
	})
	return node, bytes.Repeat([]byte("seven b"), quarters*25e6/7)
}

// tenAtOnce has ten clients each make one call and commit.
func tenAtOnce(t *testing.T, node *testnet.Node, mode mq.OpenMode, call func(*mq.Queue) error) {
	var clients errgroup.Group
	for range 10 {
		c := node.Connect()
		q, err := c.Open(t.Context(), "Q", mode)
		check(t, err)
		clients.Go(func() error {
			if err := call(q); err != nil {
				return err
			}
			return c.Commit(t.Context())
		})
	}
	check(t, clients.Wait())
}

func TestConcurrentLargeMessages(t *testing.T) {
	testtier.Long(t)
	for name, c := range map[string]struct {
		persistence mq.Persistence
		syncpoint   bool
		mode        mq.OpenMode
	}{
		"persistent, streamed":      {mq.Persistent, false, mq.ReadAhead},
		"persistent, transacted":    {mq.Persistent, true, 0},
		"nonpersistent":             {mq.NonPersistent, false, 0},
		"nonpersistent, transacted": {mq.NonPersistent, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			node, body := largeLoad(t)
			tenAtOnce(t, node, mq.Output, func(q *mq.Queue) error {
				m := mq.NewMessage(body)
				m.Persistence = c.persistence
				return q.Put(t.Context(), m, mq.PutOptions{Syncpoint: c.syncpoint})
			})
			t.Logf("%d MiB after the puts", node.PeakMemory())
			tenAtOnce(t, node, mq.InputShared|c.mode, func(q *mq.Queue) error {
				m, err := q.Get(t.Context(), mq.GetOptions{Syncpoint: c.syncpoint, Wait: mq.Forever})
				if err == nil && !bytes.Equal(m.Body, body) {
					t.Error("a body has changed")
				}
				return err
			})
		})
	}
}

func TestConcurrentLargeRESTPuts(t *testing.T) {
	testtier.Long(t)
	node, body := largeLoad(t)
	tenAtOnce(t, node, mq.Output, func(*mq.Queue) error {
		r, _ := http.NewRequest("POST", "http://localhost/ibmmq/rest/v2/messaging/qmgr/QM1/queue/Q/message", bytes.NewReader(body))
		r.Header.Set("ibm-mq-rest-csrf-token", "x")
		reply, err := node.HTTP().Do(r)
		if err != nil {
			return err
		}
		return reply.Body.Close()
	})
	if depth := node.Depth("Q"); depth != 10 || !bytes.Equal(node.Get("Q").Body, body) {
		t.Errorf("a body is missing or has changed; the depth is %d", depth)
	}
}

// stalling is a connection that stops in the middle of a large message.
type stalling struct {
	net.Conn
	read, written int
	stall         func()
}

func (s *stalling) count(total *int, n int) {
	if *total += n; *total > 6<<20 {
		s.stall()
	}
}

func (s *stalling) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.count(&s.read, n)
	return n, err
}

func (s *stalling) Write(p []byte) (int, error) {
	s.count(&s.written, len(p))
	return s.Conn.Write(p)
}

func TestStalledClientsDoNotBlockOthers(t *testing.T) {
	node, body := largeLoad(t)
	node.PutMessage("Q", mq.NewMessage(body))
	stalled, resume := make(chan struct{}), make(chan struct{})
	open := func() *mq.Queue {
		c, err := mq.Connect(t.Context(), mq.Options{Addr: node.Addr, Channel: testnet.ClientChannel,
			Dial: func(_ context.Context, network, addr string) (net.Conn, error) {
				nc, err := net.Dial(network, addr)
				return &stalling{Conn: nc, stall: sync.OnceFunc(func() { stalled <- struct{}{}; <-resume })}, err
			}})
		check(t, err)
		t.Cleanup(func() { c.Close() })
		q, err := c.Open(t.Context(), "Q", mq.Output|mq.InputShared)
		check(t, err)
		return q
	}
	var slow errgroup.Group
	in, out, late := open(), open(), new(mq.Message)
	slow.Go(func() error { return in.GetInto(t.Context(), late, mq.GetOptions{}) })
	slow.Go(func() error { return out.Put(t.Context(), mq.NewMessage(body), mq.PutOptions{}) })
	<-stalled
	<-stalled
	node.PutMessage("Q", mq.NewMessage(body))
	prompt := node.Get("Q")
	close(resume)
	check(t, slow.Wait())
	for i, m := range []*mq.Message{prompt, late, node.Get("Q")} {
		if !bytes.Equal(m.Body, body) {
			t.Errorf("body %d has changed", i)
		}
	}
}

// The putter holds the whole share of the budget when it wakes the getter, which needs it too.
func TestLargeMessageReachesAWaitingGetter(t *testing.T) {
	testtier.Long(t)
	node, body := largeLoad(t)
	for _, mode := range []mq.OpenMode{0, mq.ReadAhead} {
		for _, persistence := range []mq.Persistence{mq.Persistent, mq.NonPersistent} {
			c := node.Connect()
			q, err := c.Open(t.Context(), "Q", mq.InputShared|mode)
			check(t, err)
			var getter errgroup.Group
			got, m := new(mq.Message), mq.NewMessage(body)
			getter.Go(func() error { return q.GetInto(t.Context(), got, mq.GetOptions{Wait: mq.Forever}) })
			m.Persistence, m.Report = persistence, mqi.MQRO_PASS_MSG_ID // a report option rules out direct handoff
			node.PutMessage("Q", m)
			check(t, getter.Wait())
			check(t, c.Close())
			if !bytes.Equal(got.Body, body) {
				t.Error("a body has changed")
			}
		}
	}
}
