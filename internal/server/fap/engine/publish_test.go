package engine_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

// Calls of MQPUT1 are repeated, handed off or queued. Whatever follows what, each publication arrives once, as it was put.
func TestRunsOfPublicationsToNewTopics(t *testing.T) {
	const all = 3000
	addr := serve(t, "DEFINE QLOCAL(Q) MAXDEPTH(100000)", "DEFINE TOPIC(OFF) TOPICSTR('off') PUB(DISABLED)")
	publisher, _ := client(t, addr, "Q", mq.Output, nil)
	subscriber, _ := client(t, addr, "Q", mq.Output, nil)
	receive := func(s *mq.Subscription, want map[uint32]*mq.Message, ordered bool) {
		for last := uint32(0); len(want) > 0; {
			m, err := s.Get(ctx, mq.GetOptions{Wait: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			i := binary.BigEndian.Uint32(m.Body)
			if w := want[i]; w == nil || m.Format != w.Format || len(m.Body) != len(w.Body) || ordered && i < last {
				t.Fatalf("publication %d after %d is %+v, want %+v", i, last, m, w)
			}
			delete(want, i)
			last = i
		}
		if _, err := s.Get(ctx, mq.GetOptions{}); !errors.Is(err, mq.NoMsgAvailable) {
			t.Fatalf("after the last publication: %v", err)
		}
	}
	subscribe := func(topic string) *mq.Subscription {
		s, err := subscriber.Subscribe(ctx, mq.SubOptions{Topic: topic, ReadAhead: true})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	live, want := subscribe("live/#"), map[string]map[uint32]*mq.Message{"live": {}, "kept": {}, "lost": {}}
	_, _ = live.Get(ctx, mq.GetOptions{}) // starts the read-ahead
	rnd, branch, format := rand.New(rand.NewPCG(1, 2)), "kept", ""
	for i := range all {
		if rnd.IntN(20) == 0 {
			branch, format = []string{"live", "kept", "lost"}[rnd.IntN(3)], []string{"", "MQSTR"}[rnd.IntN(2)]
		}
		m := numbered(i, 4+rnd.IntN(600))
		m.Format, want[branch][uint32(i)] = format, m
		options := mq.PubOptions{Retain: branch == "kept", PutOptions: mq.PutOptions{Async: true}}
		err := publisher.Publish(ctx, fmt.Sprint(branch, "/", i), m, options)
		if err == nil && rnd.IntN(50) == 0 {
			err = publisher.Put1(ctx, "Q", m, mq.PutOptions{Async: true})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := publisher.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	receive(live, want["live"], true)
	receive(subscribe("#"), want["kept"], false)
	for _, topic := range []string{"on/1", "on/2", "off/1"} {
		if err := publisher.Publish(ctx, topic, numbered(0, 4), mq.PubOptions{PutOptions: mq.PutOptions{Async: true}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := publisher.Flush(ctx); !errors.Is(err, mq.PutInhibited) {
		t.Errorf("a publication to an inhibited topic: %v", err)
	}
}
