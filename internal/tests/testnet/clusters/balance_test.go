package clusters_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// uniformPair starts the first of two members.
func uniformPair(t *testing.T) (first, second *node) {
	t.Parallel()
	nodes := newUniform(t)
	nodes[0].Start()
	return nodes[0], nodes[1]
}

func openMovable(t *testing.T, application, addresses string) (*mq.Conn, *mq.Queue) {
	c, err := mq.Connect(t.Context(), mq.Options{Channel: testnet.ClientChannel, ApplName: application, Reconnect: &mq.Reconnect{}, Addr: addresses})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	q, err := c.Open(t.Context(), "Q", mq.InputShared|mq.Output)
	must(t, err)
	return c, q
}

func waitConnected(t *testing.T, conns []*mq.Conn, to *node, want int) {
	t.Helper()
	testnet.Eventually(t, fmt.Sprint(want, " clients on ", to.Name), func() bool {
		n := 0
		for _, c := range conns {
			if c.QueueManager() == to.Name {
				n++
			}
		}
		return n == want
	})
}

func TestMovesFailNoCallAndLoseNoMessage(t *testing.T) {
	testtier.Long(t)
	first, second := uniformPair(t)
	var (
		conns   []*mq.Conn
		clients errgroup.Group
		stop    atomic.Bool
		put     atomic.Int64
		got     sync.Map
	)
	defer stop.Store(true)
	receive := func(body string) {
		if _, twice := got.LoadOrStore(body, true); twice {
			t.Errorf("message %s arrived twice", body)
		}
	}
	for i := range 6 * testnet.Rounds(t, 3, 10) {
		c, q := openMovable(t, fmt.Sprint("application", i/6), first.Addr+","+second.Addr)
		conns = append(conns, c)
		options := []mq.GetOptions{{}, {Wait: 20 * time.Millisecond}, {Syncpoint: true}}[i/6%3]
		clients.Go(func() (err error) {
			for err == nil && !stop.Load() {
				m := mq.NewText(fmt.Sprint(put.Add(1)))
				m.Persistence = mq.Persistent
				if err := q.Put(t.Context(), m, mq.PutOptions{Syncpoint: options.Syncpoint}); err != nil {
					return err
				}
				if m, err = q.Get(t.Context(), options); err == nil {
					receive(string(m.Body))
				} else if !errors.Is(err, mq.NoMsgAvailable) {
					return err
				}
				err = c.Commit(t.Context())
			}
			return err
		})
	}
	second.Start()
	waitConnected(t, conns, second, len(conns)/2)
	second.MQSC("SUSPEND QMGR CLUSTER(UC)")
	waitConnected(t, conns, second, 0)
	stop.Store(true)
	must(t, clients.Wait())
	testnet.Eventually(t, "every message", func() bool {
		for _, body := range append(first.Drain("Q"), second.Drain("Q")...) {
			receive(body)
		}
		n := int64(0)
		for range got.Range {
			n++
		}
		return n == put.Load()
	})
	first.WaitLog("AMQ9870I", "application0")
}

func TestSuspendedMemberKeepsOnlyClientsThatAwaitMessages(t *testing.T) {
	testtier.Long(t)
	first, second := uniformPair(t)
	addresses := first.Addr + "," + second.Addr
	first.MQSC("DEFINE QLOCAL(REQUESTS)")
	requester, replies := openMovable(t, "requester", addresses)
	request := mq.NewText("request")
	request.ReplyTo = "Q"
	must(t, requester.Put1(t.Context(), "REQUESTS", request, mq.PutOptions{}))
	temporary, _ := openMovable(t, "temporary", addresses)
	_, err := temporary.OpenWith(t.Context(), "SYSTEM.DEFAULT.MODEL.QUEUE", mq.Input, mq.OpenOptions{DynamicName: "TMP.*"})
	must(t, err)
	subscriber, _ := openMovable(t, "subscriber", addresses)
	_, err = subscriber.Subscribe(t.Context(), mq.SubOptions{Topic: "news"})
	must(t, err)
	first.Put("Q", "reply")
	second.Start()
	first.MQSC("SUSPEND QMGR CLUSTER(UC)")
	awaitMove := func(c *mq.Conn) {
		testnet.Eventually(t, "a move", func() bool {
			must(t, c.Commit(t.Context()))
			return c.QueueManager() == second.Name
		})
	}
	late, _ := openMovable(t, "late", addresses)
	awaitMove(late)
	waitRows(t, first, "DISPLAY APSTATUS(*) TYPE(LOCAL) WHERE(IMMREASN EQ REPLY)", 3)
	_, err = replies.Get(t.Context(), mq.GetOptions{})
	must(t, err)
	awaitMove(requester)
}

func TestClientIsNotMovedWithinAGroupOrSegmentedMessage(t *testing.T) {
	testtier.Long(t)
	first, _ := uniformPair(t)
	_, q := openMovable(t, "groups", first.Addr)
	const status = "DISPLAY APSTATUS('groups') TYPE(LOCAL) ALL"
	reasons := []string{"IMMREASN(INTRANS)", "IMMREASN(NONE)"}
	for _, flags := range [][]int32{{mq.InGroup, mq.LastInGroup}, {mq.Segment, mq.LastSegment}} {
		for i, reason := range reasons {
			part := mq.NewText("part")
			part.Flags = flags[i]
			must(t, q.Put(t.Context(), part, mq.PutOptions{LogicalOrder: true}))
			first.WaitFor(status, reason)
		}
		for _, reason := range reasons {
			_, err := q.Get(t.Context(), mq.GetOptions{LogicalOrder: true})
			must(t, err)
			first.WaitFor(status, reason)
		}
	}
}

func TestClientThatComesBackIsLeftAlone(t *testing.T) {
	first, second := uniformPair(t)
	var getters sync.WaitGroup
	t.Cleanup(getters.Wait)
	for range 2 {
		_, q := openMovable(t, "stuck", first.Addr)
		getters.Go(func() {
			if _, err := q.Get(t.Context(), mq.GetOptions{Wait: mq.Forever}); t.Context().Err() == nil {
				t.Errorf("a waiting get ended: %v", err)
			}
		})
	}
	second.Start()
	waitRows(t, first, "DISPLAY APSTATUS('stuck') TYPE(LOCAL) WHERE(IMMREASN EQ NOREDIR)", 2)
	first.WaitLog("AMQ9871W", "stuck")
}

// With a connection name list, IBM's client always returns to the first address.
func TestJMSRequestersAndRespondersSurviveBalancing(t *testing.T) {
	classpath := os.Getenv("QMGRD_JMS_CLASSPATH")
	if classpath == "" {
		t.Skip("run by make e2e-cluster")
	}
	first, second := uniformPair(t)
	java := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp", classpath, "qmgrd.e2e.Balanced",
		testnet.ClientChannel, first.ConnName()+","+second.ConnName())
	java.Dir, java.Stderr = t.TempDir(), os.Stderr
	input, err := java.StdinPipe()
	must(t, err)
	must(t, java.Start())
	waitRows(t, first, "DISPLAY APSTATUS('requester') TYPE(LOCAL) WHERE(IMMREASN EQ REPLY)", 2)
	second.Start()
	waitRows(t, first, "DISPLAY APSTATUS('responder') TYPE(LOCAL) WHERE(IMMREASN EQ NOREDIR)", 2)
	first.WaitLog("AMQ9871W", "responder")
	must(t, input.Close())
	must(t, java.Wait())
	if moves := strings.Count(first.Log(), "was asked to reconnect"); moves != 2 {
		t.Errorf("%d moves, want one for each responder", moves)
	}
}
