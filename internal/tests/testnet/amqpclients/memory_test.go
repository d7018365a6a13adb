package amqpclients_test

import (
	"fmt"
	"math"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// beginMessages starts a message on each of many links, and returns how many of them the queue manager ended for that.
func (r *raw) beginMessages(links, size int) (refused int) {
	for i := range uint32(links) {
		r.frame((&codec.Attach{Name: fmt.Sprint(i), Handle: i, Target: (&codec.Terminus{Address: "Q"}).Encode(codec.DescTarget)}).Encode(), nil)
		r.frame((&codec.Transfer{Handle: i, DeliveryID: i, More: true}).Encode(), make([]byte, size))
	}
	r.frame((&codec.Attach{Name: "last", Handle: uint32(links), Target: (&codec.Terminus{Address: "Q"}).Encode(codec.DescTarget)}).Encode(), nil)
	for attached := 0; attached <= links; {
		f, err := r.in.Next()
		must(r.t, err)
		switch fields := f.Body.Fields(); fields.Descriptor {
		case codec.DescAttach:
			attached++
		case codec.DescDetach:
			cause := fields.At(2).Fields()
			equal(r.t, "condition", cause.Text(0), string(codec.ResourceLimitExceeded))
			refused++
		}
	}
	return refused
}

// This test is not parallel, because it sets the process's memory limit and measures the heap.
func TestUnfinishedAndUnsettledMessagesStayInTheBudget(t *testing.T) {
	const budget = 128 << 20
	previous := debug.SetMemoryLimit(budget)
	s := startServer(t, testnet.Options{Embedded: true})
	debug.SetMemoryLimit(previous)
	before := liveHeap()
	for range 8 {
		equal(t, "links refused for one byte", dialRaw(s, 1).beginMessages(250, 1), 0)
	}
	if grown := liveHeap() - before; grown > budget/8 {
		t.Errorf("2,000 bytes took %d MiB", grown>>20)
	}
	before = liveHeap()
	refused := 0
	for range 4 {
		refused += dialRaw(s, 1).beginMessages(250, 50_000)
	}
	if grown := liveHeap() - before; refused == 0 || grown > budget/8 {
		t.Errorf("the heap grew by %d MiB, and %d links were refused", grown>>20, refused)
	}

	s.dial("other").send("Q", text(strings.Repeat("x", 1<<20))) // others still have their own share
	s.Drain("Q")
	putMany(s, 500, []byte("m"), 0)
	consumer := dialRaw(s, math.MaxInt32)
	consumer.attachReceiver("Q", "", 1000)
	consumer.frame((&codec.Flow{IncomingWindow: math.MaxInt32, HasLink: true, Credit: 1000, Drain: true}).Encode(), nil)
	held := 0
	for {
		f, err := consumer.in.Next()
		must(t, err)
		if f.Body.Fields().Descriptor != codec.DescTransfer {
			break
		}
		held++
	}
	if held < 300 || held == 500 {
		t.Errorf("a consumer holds %d unsettled messages, although the shared memory is used up", held)
	}
}

func TestExportLoadsWhateverASubscriberIsCalled(t *testing.T) {
	s := newServer(t)
	c := s.dial("client")
	for name, topic := range map[string]string{"a\x00b": "news", "plain": "ne\x00ws"} {
		c.receiver(topic, &amqp.ReceiverOptions{Name: name, SourceExpiryPolicy: amqp.ExpiryPolicyNever, SourceCapabilities: []string{"topic"}})
	}
	export := s.fetch("/qmgrd/export")
	equal(t, "comments", strings.Count(export, "contains a NUL character"), 2)
	var subscriptions []string
	for command := range strings.Lines(strings.ReplaceAll(export, "+\n", "")) {
		if strings.HasPrefix(command, "DEFINE SUB('client") {
			subscriptions = append(subscriptions, command)
		}
	}
	equal(t, "subscriptions", len(subscriptions), 2)
	testnet.Start(t, "QM", testnet.Options{Embedded: true}).MQSC("%s", strings.Join(subscriptions, ""))
}
