package mq_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

func numbered(n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprint(i))
	}
	return texts
}

// wantBatch gets a batch of at most size messages, and compares it.
func wantBatch(t *testing.T, ctx context.Context, q *mq.Queue, size int, o mq.GetOptions, want []string, wantErr error) {
	t.Helper()
	messages := make([]mq.Message, size)
	n, err := q.GetBatch(ctx, messages, o)
	var got []string
	for _, m := range messages[:n] {
		got = append(got, string(m.Body))
	}
	if !slices.Equal(got, want) || !errors.Is(err, wantErr) {
		t.Fatalf("got %.20q and %v, want %.20q and %v", got, err, want, wantErr)
	}
}

func TestBatchIsPartOfTheUnitOfWork(t *testing.T) {
	c := serve(t, nil, "DEFINE QLOCAL(Q)").connect(t)
	q, texts := open(t, c, "Q", mq.Input|mq.Output), numbered(120)
	put(t, q, mq.PutOptions{}, texts...)
	wantBatch(t, ctx, q, 50, mq.GetOptions{}, texts[:50], nil)
	if err := c.Backout(ctx); err != nil {
		t.Fatal(err)
	}
	wantBatch(t, ctx, q, 0, mq.GetOptions{}, nil, nil)
	wantBatch(t, ctx, q, 1, mq.GetOptions{}, texts[:1], nil)
	wantBatch(t, ctx, q, 500, mq.GetOptions{Wait: mq.Forever}, texts[1:], nil)
	if err := errors.Join(c.Commit(ctx), c.Backout(ctx)); err != nil {
		t.Fatal(err)
	}
	wantBatch(t, ctx, q, 5, mq.GetOptions{Wait: time.Millisecond}, nil, mq.NoMsgAvailable)
	wantBatch(t, ctx, q, 5, mq.GetOptions{Truncate: true}, nil, mq.Reason(mqi.MQRC_OPTIONS_ERROR))
}

func TestBatchReturnsTheMessagesBeforeAnError(t *testing.T) {
	c := serve(t, nil, "DEFINE QLOCAL(Q)", "ALTER QMGR MAXUMSGS(10)").connect(t)
	q, texts := open(t, c, "Q", mq.Input|mq.Output), append(numbered(13), "too long", "last")
	put(t, q, mq.PutOptions{}, texts...)
	wantBatch(t, ctx, q, 50, mq.GetOptions{}, texts[:10], mq.SyncpointLimit)
	if err := c.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	wantBatch(t, ctx, q, 50, mq.GetOptions{MaxLength: 4}, texts[10:13], mq.TruncatedFailed)
	wantBatch(t, ctx, q, 50, mq.GetOptions{}, texts[13:], nil)
}

func TestBatchOfLongMessagesEndsEarly(t *testing.T) {
	q := open(t, serve(t, nil, "DEFINE QLOCAL(Q)").connect(t), "Q", mq.Input|mq.Output)
	texts := slices.Repeat([]string{strings.Repeat("x", 900<<10)}, 6)
	put(t, q, mq.PutOptions{}, texts...)
	wantBatch(t, ctx, q, 50, mq.GetOptions{}, texts[:4], nil)
	wantBatch(t, ctx, q, 50, mq.GetOptions{}, texts[4:], nil)
}

func TestLongMessagesAfterShortOnesEndABatch(t *testing.T) {
	q := open(t, serve(t, nil, "DEFINE QLOCAL(Q)").connect(t), "Q", mq.Input|mq.Output)
	texts := numbered(70)
	for i := 65; i < len(texts); i++ {
		texts[i] += strings.Repeat("x", 3<<20)
	}
	put(t, q, mq.PutOptions{}, texts...)
	wantBatch(t, ctx, q, 64, mq.GetOptions{}, texts[:64], nil)
	wantBatch(t, ctx, q, 64, mq.GetOptions{}, texts[64:66], nil)
	wantBatch(t, ctx, q, 64, mq.GetOptions{}, texts[66:67], nil)
}

func TestBatchContinuesAfterAMessageThatExceedsItsShareOfARound(t *testing.T) {
	c, texts := serve(t, nil, "DEFINE QLOCAL(Q)").connect(t), numbered(120)
	texts[50], texts[100] = strings.Repeat("x", 300<<10), strings.Repeat("y", 2<<20)
	q := open(t, c, "Q", mq.Input|mq.Output)
	put(t, q, mq.PutOptions{}, texts...)
	wantBatch(t, ctx, q, 200, mq.GetOptions{MaxLength: 1 << 20}, texts[:100], mq.TruncatedFailed)
}

func TestBatchBrowsesEachMessageOnce(t *testing.T) {
	c, texts := serve(t, nil, "DEFINE QLOCAL(Q)", "ALTER QMGR MAXUMSGS(1)").connect(t), numbered(300)
	texts[50], texts[200] = strings.Repeat("x", 300<<10), strings.Repeat("y", 2<<20) // more than their shares of a round
	q, next := open(t, c, "Q", mq.Input|mq.BrowseMode|mq.Output), mq.GetOptions{Flags: mqi.MQGMO_BROWSE_NEXT}
	put(t, q, mq.PutOptions{}, texts...)
	wantBatch(t, ctx, q, 100, next, texts[:100], nil)
	wantBatch(t, ctx, q, 500, next, texts[100:], nil)
	wantBatch(t, ctx, q, 500, next, nil, mq.NoMsgAvailable)
	wantBatch(t, ctx, q, 5, mq.GetOptions{Flags: mqi.MQGMO_BROWSE_FIRST}, nil, mq.Reason(mqi.MQRC_OPTIONS_ERROR))
	wantBatch(t, ctx, q, 1, mq.GetOptions{}, texts[:1], nil)
}

// writeCounter calls onWrite before each write, with the number of that write.
type writeCounter struct {
	net.Conn
	writes  *atomic.Int32
	onWrite func(n int32, c net.Conn)
}

func (w writeCounter) Write(p []byte) (int, error) {
	w.onWrite(w.writes.Add(1), w.Conn)
	return w.Conn.Write(p)
}

type hooked struct {
	*mq.Queue
	conn *mq.Conn
}

// hookedQueue opens Q on a connection that reconnects. The writes after that are numbered from 1.
func hookedQueue(t *testing.T, s *server, onWrite func(n int32, c net.Conn)) hooked {
	var writes atomic.Int32
	writes.Store(-100)
	c, err := mq.Connect(ctx, mq.Options{Addr: s.addr, Channel: "C", Reconnect: &mq.Reconnect{},
		Dial: func(_ context.Context, network, addr string) (net.Conn, error) {
			nc, err := net.Dial(network, addr)
			return writeCounter{nc, &writes, onWrite}, err
		}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	q := open(t, c, "Q", mq.Input|mq.Output)
	writes.Store(0)
	return hooked{q, c}
}

func TestBatchThatLosesItsConnectionIsBackedOut(t *testing.T) {
	s := serve(t, nil, "DEFINE QLOCAL(Q)")
	put(t, open(t, s.connect(t), "Q", mq.Output), mq.PutOptions{}, numbered(50)...)
	in := hookedQueue(t, s, func(write int32, c net.Conn) {
		if write == 2 {
			c.Close()
		}
	})
	wantBatch(t, ctx, in.Queue, 50, mq.GetOptions{}, nil, mq.BackedOut)
	if err := in.conn.Commit(ctx); !errors.Is(err, mq.BackedOut) {
		t.Errorf("the commit returned %v", err)
	}
}

func TestCancelledBatchReturnsWhatItHasAskedFor(t *testing.T) {
	s, texts := serve(t, nil, "DEFINE QLOCAL(Q)"), numbered(50)
	put(t, open(t, s.connect(t), "Q", mq.Output), mq.PutOptions{}, texts...)
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	var writes atomic.Int32
	in := hookedQueue(t, s, func(write int32, _ net.Conn) {
		if writes.Store(write); write == 2 {
			cancel()
		}
	})
	wantBatch(t, limited, in.Queue, 50, mq.GetOptions{}, texts[:3], nil)
	wantBatch(t, ctx, in.Queue, 50, mq.GetOptions{}, texts[3:], nil)
	if n := writes.Load(); n > 8 {
		t.Errorf("50 messages took %d writes", n)
	}
}

// smallBuffers gives a socket the 16 KiB with which Linux starts a send buffer, and keeps it from growing.
func smallBuffers(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	socket := c.(*net.TCPConn)
	return c, errors.Join(socket.SetReadBuffer(16<<10), socket.SetWriteBuffer(8<<10)) // Linux doubles them
}

type smallBufferListener struct{ net.Listener }

func (l smallBufferListener) Accept() (net.Conn, error) { return smallBuffers(l.Listener.Accept()) }

// The client writes further gets while the queue manager is blocked on replies that fill the buffers.
func TestLongRoundsPassThroughSmallSocketBuffers(t *testing.T) {
	t.Parallel()
	cert, pool, err := certificate()
	if err != nil {
		t.Fatal(err)
	}
	for name, config := range map[string]*tls.Config{"plain": nil, "TLS": {RootCAs: pool, ServerName: "localhost"}} {
		t.Run(name, func(t *testing.T) {
			s, err := startServer(nil, func(l net.Listener) net.Listener {
				if config == nil {
					return smallBufferListener{l}
				}
				return tls.NewListener(smallBufferListener{l}, &tls.Config{Certificates: []tls.Certificate{cert}})
			}, "DEFINE QLOCAL(Q)")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(s.stop)
			c, err := mq.Connect(ctx, mq.Options{Addr: s.addr, Channel: "C", TLS: config,
				Dial: func(_ context.Context, network, addr string) (net.Conn, error) {
					return smallBuffers(net.Dial(network, addr))
				}})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			q, texts := open(t, c, "Q", mq.Input|mq.Output), numbered(700)
			for i := range texts {
				texts[i] += strings.Repeat("x", 2000)
			}
			put(t, q, mq.PutOptions{}, texts...)
			wantBatch(t, ctx, q, 300, mq.GetOptions{}, texts[:300], nil)
			wantBatch(t, ctx, q, 600, mq.GetOptions{}, texts[300:], nil) // the queue ends within a round
			put(t, q, mq.PutOptions{}, "next")
			wantBatch(t, ctx, q, 600, mq.GetOptions{}, []string{"next"}, nil)
		})
	}
}
