package mq_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

func messagesOf(texts []string) (messages []mq.Message) {
	for _, text := range texts {
		messages = append(messages, *mq.NewText(text))
	}
	return messages
}

func TestPutBatchGivesEachMessageItsResultAndIdentifier(t *testing.T) {
	c, texts := serve(t, nil, "DEFINE QLOCAL(Q) MAXMSGL(100)").connect(t), numbered(300)
	texts[70] = strings.Repeat("x", 101)
	q, messages := open(t, c, "Q", mq.Input|mq.Output), messagesOf(texts)
	results := q.PutBatch(ctx, messages, mq.PutOptions{})
	if len(results) <= 71 || len(results) == len(messages) {
		t.Fatalf("%d results, want those of the puts that were on their way", len(results))
	}
	if err := c.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	for i, result := range results {
		if i == 70 {
			if !errors.Is(result, mq.Reason(mqi.MQRC_MSG_TOO_BIG_FOR_Q)) {
				t.Errorf("the long message: %v", result)
			}
			continue
		}
		m, err := q.Get(ctx, mq.GetOptions{})
		if result != nil || err != nil || m.MsgID != messages[i].MsgID || string(m.Body) != texts[i] {
			t.Fatalf("message %d: %v, %v, %+v", i, result, err, m)
		}
	}
	if err := errors.Join(q.PutBatch(ctx, messages[:5], mq.PutOptions{})...); err != nil || c.Backout(ctx) != nil {
		t.Fatal(err)
	}
	if results = q.PutBatch(ctx, messages, mq.PutOptions{Async: true}); !errors.Is(results[0], mq.Reason(mqi.MQRC_OPTIONS_ERROR)) {
		t.Errorf("asynchronous puts: %v", results)
	}
	if left := take(t, q, mq.GetOptions{}); left != "" {
		t.Errorf("%q is left", left)
	}
}

func TestPutBatchStopsAtAMessageThatCannotBeSent(t *testing.T) {
	c, err := mq.Connect(ctx, mq.Options{Addr: serve(t, nil, "DEFINE QLOCAL(Q)").addr, Channel: "C", MaxMsgLength: 40_000})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	q := open(t, c, "Q", mq.Input|mq.Output)
	results := q.PutBatch(ctx, messagesOf([]string{"a", "b", strings.Repeat("x", 40_001), "c"}), mq.PutOptions{})
	if len(results) != 3 || errors.Join(results[:2]...) != nil || !errors.Is(results[2], mq.MsgTooBigForChannel) {
		t.Fatal(results)
	}
	wantBatch(t, ctx, q, 5, mq.GetOptions{}, []string{"a", "b"}, nil)
}

func TestPutBatchPassesThroughSmallSocketBuffersInFewWrites(t *testing.T) {
	s, err := startServer(nil, func(l net.Listener) net.Listener { return smallBufferListener{l} }, "DEFINE QLOCAL(Q)")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.stop)
	var writes atomic.Int32
	c, err := mq.Connect(ctx, mq.Options{Addr: s.addr, Channel: "C", Dial: func(_ context.Context, network, addr string) (net.Conn, error) {
		nc, err := smallBuffers(net.Dial(network, addr))
		return writeCounter{nc, &writes, func(int32, net.Conn) {}}, err
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	q, texts := open(t, c, "Q", mq.Input|mq.Output), numbered(1000)
	texts[500] = strings.Repeat("x", 300<<10)
	results := q.PutBatch(ctx, messagesOf(texts), mq.PutOptions{})
	if len(results) != len(texts) || errors.Join(results...) != nil || writes.Load() > 60 {
		t.Fatalf("%d results after %d writes: %v", len(results), writes.Load(), errors.Join(results...))
	}
	wantBatch(t, ctx, q, 1000, mq.GetOptions{}, texts, nil)
}

func TestPutBatchThatLosesItsConnectionIsBackedOut(t *testing.T) {
	out := hookedQueue(t, serve(t, nil, "DEFINE QLOCAL(Q)"), func(write int32, c net.Conn) {
		if write == 3 {
			c.Close()
		}
	})
	results := out.PutBatch(ctx, messagesOf(numbered(200)), mq.PutOptions{})
	if !errors.Is(results[len(results)-1], mq.BackedOut) || !errors.Is(out.conn.Commit(ctx), mq.BackedOut) {
		t.Fatal(results)
	}
	wantBatch(t, ctx, out.Queue, 5, mq.GetOptions{}, nil, mq.NoMsgAvailable)
}
