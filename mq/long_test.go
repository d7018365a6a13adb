package mq_test

import (
	"bytes"
	"crypto/tls"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/wire/coalesce"
	"github.com/qmgrd/qmgrd/mq"
)

type coalescing struct{ net.Listener }

func (l coalescing) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	return &coalesce.Conn{Conn: nc}, err
}

// Bodies are compared at the end, so that a recycled buffer that is still in use shows.
func TestLongMessagesArriveIntactOverTLS(t *testing.T) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	cert, pool, err := certificate()
	check(err)
	s, err := startServer(nil, func(l net.Listener) net.Listener {
		return tls.NewListener(coalescing{l}, &tls.Config{Certificates: []tls.Certificate{cert}})
	}, "DEFINE QLOCAL(Q)")
	check(err)
	t.Cleanup(s.stop)
	c, err := mq.Connect(ctx, mq.Options{Addr: s.addr, Channel: "C", TLS: &tls.Config{RootCAs: pool, ServerName: "localhost"}})
	check(err)
	defer c.Close()
	data := make([]byte, 3<<20)
	rand.NewChaCha8([32]byte{}).Read(data)
	sizes := []int{16384, 32200, 32748, 32749, 32750, 32751, 65001, 204800, 204800, 10, 2<<20 + 1, 40000}
	for _, mode := range []mq.OpenMode{0, mq.ReadAhead} {
		q := open(t, c, "Q", mq.Output|mq.Input|mode)
		for i, n := range sizes {
			if m := mq.NewMessage(data[i : i+n]); i%3 == 0 {
				check(c.Put1(ctx, "Q", m, mq.PutOptions{}))
			} else {
				check(q.Put(ctx, m, mq.PutOptions{Async: i%3 == 1}))
			}
		}
		got := make([]mq.Message, len(sizes))
		for i := range got {
			got[i].Body = make([]byte, i%2*300000)
			check(q.GetInto(ctx, &got[i], mq.GetOptions{Wait: mq.Forever}))
		}
		for i, n := range sizes {
			if !bytes.Equal(got[i].Body, data[i:i+n]) {
				t.Errorf("mode %d: the message of %d bytes has changed", mode, n)
			}
		}
	}
}

// The server reads persistent bodies into recycled buffers, and lends them to the store.
func TestLongPersistentMessagesArriveIntact(t *testing.T) {
	s, err := startServer(nil, nil, "DEFINE QLOCAL(Q) DEFPSIST(YES)")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.stop)
	const pairs, each = 3, 8
	data := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{}).Read(data)
	var wg sync.WaitGroup
	for i := range 2 * pairs {
		c, err := mq.Connect(ctx, mq.Options{Addr: s.addr, Channel: "C"})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		q := open(t, c, "Q", mq.Output|mq.Input)
		wg.Go(func() {
			for k := range each {
				var m mq.Message
				if i < pairs { // the length identifies the contents
					if err := q.Put(ctx, mq.NewMessage(data[k*110_000+i:]), mq.PutOptions{}); err != nil {
						t.Error(err)
					}
				} else if err := q.GetInto(ctx, &m, mq.GetOptions{Wait: time.Minute}); err != nil || !bytes.HasSuffix(data, m.Body) {
					t.Errorf("a message of %d bytes has changed: %v", len(m.Body), err)
				}
			}
		})
	}
	wg.Wait()
}
