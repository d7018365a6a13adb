package mq_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/server/fap/engine"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/leaks"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) { leaks.VerifyTestMain(m) }

var ctx = context.Background()

// server is an in-process queue manager with its client port. Users other than "app" are not let in when they give a
// password, and app's is "secret".
type server struct {
	addr string
	srv  *fap.Server
	qm   *qmgr.Manager
	stop func()
}

// startServer serves QM1 with the definitions given. Instances of its channels have what set makes of them.
func startServer(set func(*fap.Instance), wrap func(net.Listener) net.Listener, commands ...string) (*server, error) {
	return startOn(store.OpenMem(), set, wrap, commands...)
}

func startOn(st store.Store, set func(*fap.Instance), wrap func(net.Listener) net.Listener, commands ...string) (*server, error) {
	log := zerolog.Nop()
	m, err := qmgrtest.Open(qmgr.Options{Dir: "memory", Store: st, Log: &log, User: "root"})
	if err != nil {
		return nil, err
	}
	if err := m.Start(ctx); err != nil {
		return nil, err
	}
	for _, text := range commands {
		if err := run(m, text); err != nil {
			return nil, err
		}
	}
	b := &engine.Backend{Manager: m,
		Start: func(_ context.Context, p fap.Peer) (*fap.Instance, error) {
			if p.Channel == "NONE" {
				return nil, &fap.Refusal{Code: wire.CodeNoChannel, Err: errors.New("no such channel")}
			}
			i := &fap.Instance{Channel: p.Channel, QMgr: "QM1", Heartbeat: 300, ShareCnv: 10, PlainPasswords: true}
			if set != nil {
				set(i)
			}
			return i, nil
		},
		Identify: func(_ context.Context, r fap.ConnectRequest) (auth.Identity, error) {
			if r.Auth != nil && (r.Auth.User != "app" || r.Auth.Password != "secret") {
				return auth.Identity{}, mqi.E("MQCONN", "QM1", mqi.MQRC_NOT_AUTHORIZED)
			}
			return auth.Identity{User: r.User, Admin: true}, nil
		}}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &server{addr: l.Addr().String(), srv: fap.New(b, fap.Options{Log: &log}), qm: m}
	if wrap != nil {
		l = wrap(l)
	}
	sctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- s.srv.Serve(sctx, l) }()
	s.stop = func() { cancel(); <-done; m.Stop(ctx, store.Immediate) }
	return s, nil
}

// run runs an MQSC command.
func run(m *qmgr.Manager, text string) error {
	return qmgrtest.Run(m, "root", text)
}

func serve(t *testing.T, set func(*fap.Instance), commands ...string) *server {
	t.Helper()
	s, err := startServer(set, nil, commands...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.stop)
	return s
}

// awaitGet returns when the queue manager shows that a get is waiting on an empty queue.
func (s *server) awaitGet(t *testing.T, queue string) {
	t.Helper()
	q := s.qm.Lookup(qmgr.ClassQueue, queue).Queue
	waits := func(c qmgr.Consumer) bool { return c.Unsatisfied }
	for deadline := time.Now().Add(time.Minute); !slices.ContainsFunc(q.Consumers(), waits); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("no get waits on %s", queue)
		}
	}
}

// cut drops all connections.
func (s *server) cut() { s.srv.Stop(func(*fap.Instance) bool { return true }, true) }

func (s *server) connect(t testing.TB) *mq.Conn {
	t.Helper()
	c, err := mq.Connect(ctx, mq.Options{Addr: s.addr, Channel: "APP.SVRCONN"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func open(t *testing.T, c *mq.Conn, name string, mode mq.OpenMode) *mq.Queue {
	t.Helper()
	q, err := c.Open(ctx, name, mode)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func put(t *testing.T, q *mq.Queue, o mq.PutOptions, texts ...string) {
	t.Helper()
	for _, s := range texts {
		if err := q.Put(ctx, mq.NewText(s), o); err != nil {
			t.Fatal(err)
		}
	}
}

// take gets a message's text; "" and no failure when there is none.
func take(t *testing.T, q *mq.Queue, o mq.GetOptions) string {
	t.Helper()
	m, err := q.Get(ctx, o)
	if errors.Is(err, mq.NoMsgAvailable) {
		return ""
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(m.Body)
}
