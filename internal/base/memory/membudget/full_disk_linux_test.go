//go:build !race

package membudget_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const slowPeers = 10

// stopSpilling keeps the node's files from growing much, as a full disk does.
func stopSpilling(t *testing.T, node *testnet.Node) {
	check(t, unix.Prlimit(node.Pid(), unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: 8 << 20, Max: 8 << 20}, nil))
}

// crowd holds up peers near the end of their messages, until all have come that far or no more can.
type crowd struct {
	arrived chan struct{}
	leave   chan struct{}
}

func newCrowd(t *testing.T) *crowd {
	c := &crowd{make(chan struct{}, slowPeers), make(chan struct{})}
	go func() {
		defer close(c.leave)
		limit := testnet.Timeout
		for range slowPeers {
			select {
			case <-c.arrived:
				limit = time.Second
			case <-time.After(limit):
				return
			case <-t.Context().Done():
				return
			}
		}
	}()
	return c
}

// slowConn waits in a crowd once it has read or written so many bytes.
type slowConn struct {
	net.Conn
	unread, unwritten int
	wait              func()
}

func (c *crowd) dial(read, written int, dial func() (net.Conn, error)) func(context.Context, string, string) (net.Conn, error) {
	return func(context.Context, string, string) (net.Conn, error) {
		nc, err := dial()
		return &slowConn{nc, read, written, sync.OnceFunc(func() { c.arrived <- struct{}{}; <-c.leave })}, err
	}
}

func (s *slowConn) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if s.unread -= n; s.unread < 0 {
		s.wait()
	}
	return n, err
}

func (s *slowConn) Write(p []byte) (int, error) {
	first := min(len(p), s.unwritten)
	n, err := s.Conn.Write(p[:first])
	if s.unwritten -= n; err != nil || first == len(p) {
		return n, err
	}
	s.wait()
	rest, err := s.Conn.Write(p[first:])
	return n + rest, err
}

// slowClients makes a call on each of several slow connections at once.
func slowClients(t *testing.T, node *testnet.Node, body []byte, mode mq.OpenMode, call func(*mq.Queue) error) {
	var clients errgroup.Group
	dial := newCrowd(t).dial(1<<20, len(body)-1<<20, func() (net.Conn, error) { return net.Dial("tcp", node.Addr) })
	for range slowPeers {
		c, err := mq.Connect(t.Context(), mq.Options{Addr: node.Addr, Channel: testnet.ClientChannel, Dial: dial})
		check(t, err)
		defer c.Close()
		q, err := c.Open(t.Context(), "Q", mode)
		check(t, err)
		clients.Go(func() error { return call(q) })
	}
	check(t, clients.Wait())
}

func TestSlowGetsOnAFullDisk(t *testing.T) {
	testtier.Long(t)
	node, body := largeLoad(t)
	for range slowPeers {
		node.PutMessage("Q", mq.NewMessage(body))
	}
	stopSpilling(t, node)
	slowClients(t, node, body, mq.InputShared, func(q *mq.Queue) error {
		m, err := q.Get(t.Context(), mq.GetOptions{})
		if err == nil && !bytes.Equal(m.Body, body) {
			t.Error("a body has changed")
		}
		return err
	})
}

func TestSlowPutsOnAFullDisk(t *testing.T) {
	testtier.Long(t)
	node, body := largeLoad(t)
	node.MQSC("ALTER QLOCAL(Q) MAXDEPTH(0)")
	stopSpilling(t, node)
	slowClients(t, node, body, mq.Output, func(q *mq.Queue) error {
		if err := q.Put(t.Context(), mq.NewMessage(body), mq.PutOptions{}); !errors.Is(err, mq.QFull) {
			return fmt.Errorf("the put did not reach the full queue: %v", err)
		}
		return nil
	})
}

func TestSlowRESTPutsOnAFullDisk(t *testing.T) {
	testtier.Long(t)
	node, body := largeLoad(t)
	node.MQSC("ALTER QLOCAL(Q) MAXDEPTH(0)")
	stopSpilling(t, node)
	socket := node.HTTP().Transport.(*http.Transport).DialContext
	slow := http.Transport{DisableKeepAlives: true,
		DialContext: newCrowd(t).dial(1<<20, len(body)-1<<20, func() (net.Conn, error) { return socket(t.Context(), "", "") })}
	var clients errgroup.Group
	for range slowPeers {
		clients.Go(func() error {
			r, _ := http.NewRequest("POST", "http://localhost/ibmmq/rest/v2/messaging/qmgr/QM1/queue/Q/message", bytes.NewReader(body))
			r.Header.Set("ibm-mq-rest-csrf-token", "x")
			reply, err := slow.RoundTrip(r)
			if err != nil {
				return err
			}
			if reply.StatusCode == http.StatusCreated {
				t.Error("the full queue took a message")
			}
			return reply.Body.Close()
		})
	}
	check(t, clients.Wait())
}

func TestPausedReceiversOnAFullDisk(t *testing.T) {
	testtier.Long(t)
	node, body := largeLoad(t)
	const large = "MAXMSGL(104857600)"
	sender, start := testnet.Start(t, "A", testnet.Options{Process: true}), ""
	sender.MQSC("ALTER QMGR " + large)
	node.MQSC("ALTER QLOCAL(Q) MAXDEPTH(0)")
	m := mq.NewMessage(body)
	m.Report = mqi.MQRO_DISCARD_MSG
	for i := range slowPeers {
		node.MQSC("DEFINE CHANNEL(C%d) CHLTYPE(RCVR) MRRTY(1) MRTMR(400) %s", i, large)
		sender.MQSC(`DEFINE QLOCAL(C%[1]d) USAGE(XMITQ) %[2]s
DEFINE CHANNEL(C%[1]d) CHLTYPE(SDR) XMITQ(C%[1]d) CONNAME('%[3]s') %[2]s
DEFINE QREMOTE(R) RNAME(Q) RQMNAME(QM1) XMITQ(C%[1]d) REPLACE`, i, large, node.ConnName())
		sender.PutMessage("R", m)
		start += fmt.Sprintf("START CHANNEL(C%d)\n", i)
	}
	stopSpilling(t, node)
	sender.MQSC("%s", start)
	for i := range slowPeers {
		node.WaitLog("AMQ9544W", fmt.Sprintf(`"channel":"C%d"`, i), "MQRC_Q_FULL")
	}
}
