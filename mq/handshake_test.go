package mq_test

import (
	"net"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/faptest"
	"github.com/qmgrd/qmgrd/mq"
)

func TestServerThatRefusesSyncGet(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := serve(t, nil, "DEFINE QLOCAL(Q)")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	var proxy sync.WaitGroup
	defer proxy.Wait()
	defer l.Close()
	proxy.Go(func() { faptest.RefuseSyncGet(l, s.addr) })
	c, err := mq.Connect(ctx, mq.Options{Addr: l.Addr().String(), Channel: "C"})
	check(err)
	defer c.Close()
	q, err := c.Open(ctx, "Q", mq.Output|mq.Input|mq.ReadAhead)
	check(err)
	bodies := []string{"first", "second", "third"}
	for _, body := range bodies {
		check(q.Put(ctx, mq.NewText(body), mq.PutOptions{}))
	}
	for _, want := range bodies { // read-ahead would lose the others when the queue is closed
		m, err := q.Get(ctx, mq.GetOptions{})
		if check(err); string(m.Body) != want {
			t.Errorf("got %q, want %q", m.Body, want)
		}
		check(q.Close(ctx))
		q, err = c.Open(ctx, "Q", mq.Input|mq.ReadAhead)
		check(err)
	}
}
