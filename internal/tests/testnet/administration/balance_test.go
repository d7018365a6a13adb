// Package administration_test checks what an administrator's commands do to real clients.
package administration_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) { testnet.Main(m) }

func persistent(text string) *mq.Message {
	m := mq.NewMessage([]byte(text))
	m.Persistence = mq.Persistent
	return m
}

// A uniform cluster moves clients while one member is down and another is changed. internal/tests/testnet/sim has the changes without clients.
func TestRandomAdministrationLosesNoMessage(t *testing.T) {
	testtier.Long(t)
	r, members := testnet.Rand(t), uniformCluster(t)
	if !balance(t, "undisturbed", members, testnet.Timeout/2) {
		t.Fatal("no client was moved")
	}
	for round := range testnet.Rounds(t, 3, 200) {
		r.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		down, running := members[0], members[1:]
		down.Stop()
		changed := pick(r, running...)
		command := pick(r, "SUSPEND QMGR CLUSTER(C)", "SUSPEND QMGR CLUSTER(C) MODE(FORCE)", "REFRESH CLUSTER(C)",
			"ALTER QLOCAL(SYSTEM.CLUSTER.COMMAND.QUEUE) GET(DISABLED)")
		changed.MQSC("%s", command)
		moved := balance(t, fmt.Sprint("worker", round), running, 3*time.Second) // a member with a stale view moves none
		t.Logf("%s is down; %s: %s; %s has moved a client: %t", down.Name, changed.Name, command, running[0].Name, moved)
		changed.MQSC("ALTER QLOCAL(SYSTEM.CLUSTER.COMMAND.QUEUE) GET(ENABLED)\nRESUME QMGR CLUSTER(C)")
		down.Start()
	}
}

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

func uniformCluster(t *testing.T) (members []*testnet.Node) {
	const (
		settings = " SegmentSize=1M\nAutoCluster:\n Type=Uniform\n ClusterName=C\n BalanceInterval=1\n"
		channel  = "DEFINE CHANNEL(C.%s) CHLTYPE(%s) CONNAME('%s') CLUSTER(C) SHORTTMR(1) SHORTRTY(999999)"
	)
	for _, name := range []string{"F1", "F2", "P1", "P2"} {
		members = append(members, testnet.Start(t, name, testnet.Options{INI: settings, Embedded: true}))
	}
	for i, n := range members {
		if i < 2 {
			n.MQSC("ALTER QMGR REPOS(C)")
		}
		repository := members[(i+1)%2]
		n.MQSC("DEFINE QLOCAL(WORK)")
		n.MQSC(channel, n.Name, "CLUSRCVR", n.ConnName())
		n.MQSC(channel, repository.Name, "CLUSSDR", repository.ConnName())
	}
	return members
}

// balance connects reconnectable clients to the first member, and lets them work outside syncpoint until one has been moved,
// or for the limit. Each message that they have put must arrive once.
func balance(t *testing.T, application string, members []*testnet.Node, limit time.Duration) (moved bool) {
	var addrs []string
	for _, n := range members {
		addrs = append(addrs, n.Addr)
	}
	until, stop := context.WithTimeout(t.Context(), limit)
	defer stop()
	var clients sync.WaitGroup
	workers := make([]worker, 3)
	for i := range workers {
		workers[i] = worker{name: application, instance: i}
		clients.Go(func() {
			defer stop()
			if err := workers[i].work(until, strings.Join(addrs, ",")); err != nil {
				t.Errorf("a client of %s failed: %v", members[0].Name, err)
			}
		})
	}
	clients.Wait()

	owed := map[string]int{}
	var received []*mq.Message
	for _, c := range workers {
		received = append(received, c.received...)
		for _, text := range c.sent {
			owed[text]++
		}
	}
	for _, n := range members {
		received = append(received, drainWork(t, n)...)
	}
	for _, m := range received {
		owed[string(m.Body)]--
	}
	maps.DeleteFunc(owed, func(_ string, count int) bool { return count == 0 })
	if len(owed) > 0 {
		t.Errorf("lost (1) or duplicated (-1): %v", owed)
	}
	return slices.ContainsFunc(workers, func(c worker) bool { return c.moved })
}

func drainWork(t *testing.T, n *testnet.Node) (list []*mq.Message) {
	conn := n.Connect()
	defer conn.Close()
	q, err := conn.Open(t.Context(), "WORK", mq.InputShared)
	if err != nil {
		t.Fatal(err)
	}
	for {
		m, err := q.Get(t.Context(), mq.GetOptions{})
		if errors.Is(err, mq.NoMsgAvailable) {
			return list
		}
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, m)
	}
}

// worker is one instance of a balanced application.
type worker struct {
	name     string
	instance int
	sent     []string
	received []*mq.Message
	moved    bool
}

func (c *worker) work(until context.Context, addrs string) error {
	ctx, cancel := context.WithTimeout(context.Background(), testnet.Timeout)
	defer cancel()
	conn, err := mq.Connect(ctx, mq.Options{Addr: addrs, Channel: testnet.ClientChannel, ApplName: c.name, Reconnect: &mq.Reconnect{}})
	if err != nil {
		return err
	}
	defer conn.Close()
	first := conn.QueueManager()
	q, err := conn.Open(ctx, "WORK", mq.InputShared|mq.Output)
	for ; err == nil && until.Err() == nil && !c.moved; c.moved = conn.QueueManager() != first {
		var m *mq.Message
		if m, err = q.Get(ctx, mq.GetOptions{Wait: 20 * time.Millisecond}); err == nil {
			c.received = append(c.received, m)
		} else if errors.Is(err, mq.NoMsgAvailable) {
			c.sent = append(c.sent, fmt.Sprint(c.name, " ", c.instance, len(c.sent)))
			err = q.Put(ctx, persistent(c.sent[len(c.sent)-1]), mq.PutOptions{})
		}
	}
	return err
}
