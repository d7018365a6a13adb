package distpub_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// publishSeries publishes the numbers from first to last. Up to 80 they take three topics below N/B in turn. The others
// share one, because they can fill a transmission queue, and a retry keeps the order only within a topic.
func (n node) publishSeries(first, last int) {
	c := n.Connect()
	defer c.Close()
	for i, text := range series(first, last) {
		must(n.t, c.Publish(n.t.Context(), fmt.Sprint("N/B/", min(first+i, 80)%3), persistent(text), mq.PubOptions{}))
	}
}

func series(first, last int) (texts []string) {
	for i := first; i <= last; i++ {
		texts = append(texts, fmt.Sprint(i))
	}
	return texts
}

// silentSubscriber returns a star whose hub is stopped. B has subscribed to N/B/# after the hub's backup, and is stopped too.
// Its transmission queue takes 100 messages. The queue manager named by recorded has subscribed before the backup.
func silentSubscriber(t *testing.T, recorded string) (hub, a, b node, restore func()) {
	hub, a, b = star(t)
	hub.MQSC("ALTER QLOCAL(B) MAXDEPTH(100)")
	hub.retryEachSecond(b)
	for _, n := range []node{hub, a, b} {
		if n.Name == recorded {
			n.subscribe("KNOWN", "N/B/#")
		}
	}
	time.Sleep(5 * time.Second)
	replace := hub.BackUp()
	b.subscribe("LQ", "N/B/#")
	time.Sleep(5 * time.Second)
	b.Stop()
	hub.Stop()
	return hub, a, b, func() {
		replace()
		testnet.ResetChannels(hub.Node, a.Node)
		time.Sleep(3 * time.Second)
	}
}

func (n node) returnTo(hub node) {
	n.Start()
	testnet.ResetChannels(hub.Node, n.Node)
}

func TestSilentNeighborGetsEveryPersistentPublicationInOrder(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"backlog", "later", "local", "local with a restart"} {
		for recorded, count := range map[string]int{"nobody": 80, "HUB": 80, "B": 150} {
			t.Run(source+"/known at "+recorded, func(t *testing.T) {
				testnet.Simulate(t, func(t *testing.T) {
					hub, publisher, b, restore := silentSubscriber(t, recorded)
					switch source {
					case "backlog":
						publisher.publishSeries(1, count)
						restore()
					case "later":
						restore()
						publisher.publishSeries(1, count)
					default:
						restore()
						publisher = hub
						hub.publishSeries(1, 70)
						if source != "local" {
							hub.Restart()
						}
						hub.publishSeries(71, count)
					}
					time.Sleep(4 * time.Minute)
					b.returnTo(hub)
					for i := count + 1; i <= count+20; i++ { // these must not overtake
						publisher.publishSeries(i, i)
						time.Sleep(70 * time.Millisecond)
					}
					time.Sleep(time.Minute)
					if got := b.Depth("LQ") - 20; got != count {
						t.Fatalf("B has %d of %d", got, count)
					}
					b.expect("LQ", series(1, count+20)...)
					if recorded == "HUB" {
						hub.expect("KNOWN", series(1, count+20)...)
					}
					hub.expect("DLQ")
				})
			})
		}
	}
}

func TestSilentNeighborGetsAllFromConcurrentPublishers(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, _, b, restore := silentSubscriber(t, "A")
		restore()
		var publishers sync.WaitGroup
		for range 8 {
			publishers.Go(func() { hub.publishMany("N/B/1", 10, mq.Persistent) })
		}
		publishers.Wait()
		b.returnTo(hub)
		b.WaitDepth("LQ", 80)
	})
}

func TestSilentMembersGetAllThroughOneTransmissionQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, b := cluster(t, "CLROUTE(DIRECT)")
		f1.MQSC("ALTER QLOCAL(SYSTEM.CLUSTER.TRANSMIT.QUEUE) MAXDEPTH(100)")
		restore := f1.BackUp()
		for _, n := range []node{a, b} {
			n.subscribe("LQ", "N/B/#")
			time.Sleep(5 * time.Second)
			n.Stop()
		}
		restore()
		time.Sleep(70 * time.Second)
		f1.publish("N/B/1", series(1, 80)...) // one topic, because the 160 copies can fill the queue
		a.Start()
		b.Start()
		time.Sleep(3 * time.Minute)
		a.expect("LQ", series(1, 80)...)
		b.expect("LQ", series(1, 80)...)
	})
}

func TestRaisingMaxDepthEndsTheWaitForRoom(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b, restore := silentSubscriber(t, "A")
		restore()
		hub.publishSeries(1, 30)
		a.expect("KNOWN", series(1, 30)...)
		for _, last := range []int{80, 130} { // the first raise is not enough for long
			hub.publishSeries(last-49, last-1)
			hub.WaitLog("AMQ5830W", "MAXDEPTH")
			hub.waitFinding("raise that transmission queue's MAXDEPTH")
			hub.MQSC("ALTER QLOCAL(B) MAXDEPTH(%d)", 2*last+40)
			hub.publishSeries(last, last)
			if took := a.timeUntil("KNOWN", 50); took > 3*time.Second {
				t.Errorf("it took %v", took)
			}
			a.expect("KNOWN", series(last-49, last)...)
		}
		time.Sleep(pastTheHold)
		b.returnTo(hub)
		b.expect("LQ", series(1, 130)...)
	})
}

func TestWaitForRoomEndsFiveMinutesAfterTheFirstPublication(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, _, restore := silentSubscriber(t, "A")
		restore()
		time.Sleep(2 * pastTheHold)
		hub.publishSeries(1, 1)
		time.Sleep(2 * time.Minute)
		hub.publishSeries(2, 80)
		if took := a.timeUntil("KNOWN", 80); (took - 3*time.Minute).Abs() > 5*time.Second {
			t.Errorf("the wait took %v", took)
		}
		hub.WaitLog("AMQ5832W", "It misses the publications")
		hub.Restart()
		hub.publishSeries(81, 90)
		a.expect("KNOWN", series(1, 90)...)
		if depth := hub.Depth("B"); depth > 60 { // control messages are not limited
			t.Errorf("B's transmission queue has %d messages", depth)
		}
		hub.expect("DLQ")
	})
}

func TestNonpersistentSpareCopiesGetATenthAndHoldNothing(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, _, restore := silentSubscriber(t, "A")
		a.publishMany("N/B/1", 80, mq.NonPersistent)
		restore()
		hub.publishMany("N/B/1", 80, mq.NonPersistent)
		a.WaitDepth("KNOWN", 160)
		if depth := hub.Depth("B"); depth < 10 || depth > 15 {
			t.Errorf("B's transmission queue has %d messages", depth)
		}
		hub.expect("DLQ")
	})
}

func TestCopyThatItsTransmissionQueueRefusesWaitsForTheRemedy(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", 3<<20)
	for _, c := range []struct{ fault, advice, remedy string }{
		{"MAXMSGL(3145728)", "Raise MAXMSGL", "MAXMSGL(4194304)"}, // only the headers do not fit
		{"MAXFSIZE(20)", "raise that transmission queue's MAXFSIZE", "MAXFSIZE(DEFAULT)"},
		{"PUT(DISABLED)", "ALTER QLOCAL(B) PUT(ENABLED)", "PUT(ENABLED)"},
	} {
		for _, from := range []string{"HUB", "A"} {
			t.Run(c.fault+" from "+from, func(t *testing.T) {
				testnet.Simulate(t, func(t *testing.T) {
					hub, a, b, restore := silentSubscriber(t, "HUB")
					restore()
					hub.MQSC("ALTER QLOCAL(B) %s", c.fault)
					texts := []string{large, "after"}
					if c.fault == "MAXFSIZE(20)" {
						texts = []string{large, large, large, large, "after"}
					}
					map[string]node{"HUB": hub, "A": a}[from].publish("N/B/1", texts...)
					hub.WaitLog("AMQ5830W", c.advice)
					hub.waitFinding(c.advice)
					hub.MQSC("ALTER QLOCAL(B) %s", c.remedy)
					hub.WaitDepth(pubs, 0)
					b.returnTo(hub)
					b.expect("LQ", texts...)
					hub.expect("DLQ")
				})
			})
		}
	}
}

func TestWaitForRoomEndsWithoutItsPublication(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, _, _, restore := silentSubscriber(t, "HUB")
		restore()
		hub.MQSC("ALTER QLOCAL(B) MAXMSGL(2000)")
		c := hub.Connect()
		uncommitted := mq.PubOptions{PutOptions: mq.PutOptions{Syncpoint: true}}
		must(t, c.Publish(t.Context(), "N/B/1", persistent(strings.Repeat("x", 3000)), uncommitted))
		hub.waitFinding("Raise MAXMSGL")
		must(t, c.Backout(t.Context()))
		time.Sleep(3 * time.Second)
		hub.wantNoFinding("MAXMSGL")
	})
}
