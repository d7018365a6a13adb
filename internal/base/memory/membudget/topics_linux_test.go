//go:build !race

package membudget_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// singleUseTopic is longer outside make crash, so that fewer fill the memory.
func singleUseTopic(i int) string {
	return fmt.Sprintf("leak/%0*x/status", testtier.Rounds(2000, 32), i)
}

func deepTopic(i int) string { return fmt.Sprint("leak/", i, strings.Repeat("/x", 4998)) }

// leak is an application that adds topics to a queue manager with a hard limit: 256 MiB in make crash, and a quarter of that otherwise.
type leak struct {
	*testing.T
	node        *testnet.Node
	conn        *mq.Conn
	limit, peak int // MiB
}

func startLeak(t *testing.T) *leak {
	limit := testnet.Rounds(t, 64, 256)
	return startLeakWith(t, limit, testnet.Options{Process: true, MemoryLimit: limit})
}

func startLeakWith(t *testing.T, limit int, o testnet.Options) *leak {
	l := &leak{T: t, limit: limit, node: testnet.Start(t, "QM1", o)}
	l.node.MQSC("DEFINE QLOCAL(Q)")
	l.conn = l.node.Connect()
	return l
}

// publish returns how many publications were accepted before the first refusal.
func (l *leak) publish(topic func(int) string, count int, m *mq.Message, o mq.PubOptions) int {
	step := 1 + 200_000/len(topic(0))
	for i := range count {
		err := l.conn.Publish(l.Context(), topic(i), m, o)
		if err != nil && strings.Contains(err.Error(), "2071") {
			return i
		}
		check(l.T, err)
		if i%step == 0 || i == count-1 {
			check(l.T, l.conn.Flush(l.Context()))
			l.sample()
		}
		if o.Syncpoint && i%500 == 499 {
			check(l.T, l.conn.Commit(l.Context()))
		}
	}
	return count
}

// sample checks that queues work, and notes the memory that the kernel could not reclaim. That leaves out the program and mapped files.
func (l *leak) sample() {
	q, err := l.conn.Open(l.Context(), "Q", mq.Output|mq.InputShared) // a new connection may be refused
	check(l.T, err)
	check(l.T, q.Put(l.Context(), mq.NewText("served"), mq.PutOptions{}))
	_, err = q.Get(l.Context(), mq.GetOptions{})
	check(l.T, err)
	check(l.T, q.Close(l.Context()))
	l.peak = l.node.PeakUnderLimit()
}

// clearThird ends the alarm, which refuses subscriptions. It keeps the first and the last publication.
func (l *leak) clearThird(topic func(int) string, accepted int) {
	var script strings.Builder
	for i := 1; i <= accepted/3; i++ {
		fmt.Fprintf(&script, "CLEAR TOPICSTR('%s') CLRTYPE(RETAINED)\n", topic(i))
		if script.Len() > 64<<10 || i == accepted/3 {
			l.node.MQSC("%s", &script)
			script.Reset()
		}
	}
	testnet.Eventually(l, "the end of the alarm", func() bool {
		_, err := l.node.TryMQSC("DEFINE QLOCAL(AFTER)")
		return err == nil
	})
}

func (l *leak) checkPeak(accepted int) {
	l.sample()
	l.Logf("%d accepted; peak %d of %d MiB, or %d with files", accepted, l.peak, l.limit, l.node.PeakMemory())
	if l.peak >= l.limit {
		l.Error("the process would have been killed")
	}
}

func TestUnusedTopicsStayWithinTheHardLimit(t *testing.T) {
	testtier.Long(t)
	run := func(name string, topic func(int) string, count int) {
		t.Run(name, func(t *testing.T) {
			l := startLeak(t)
			l.node.MQSC("DEFINE QLOCAL(LAST)\nDEFINE SUB(LAST) TOPICSTR('%s') DEST(LAST)", topic(count-1))
			l.checkPeak(l.publish(topic, count, mq.NewText("x"), mq.PubOptions{PutOptions: mq.PutOptions{Async: true}}))
			l.node.WaitDepth("LAST", 1)
			l.node.WaitLog("removed before TREELIFE", "membudget")
			l.node.WaitTop("Removed early", "membudget.test had added")
		})
	}
	run("single-use", singleUseTopic, testnet.Rounds(t, 40_000, 10_000_000))
	run("deep", deepTopic, testnet.Rounds(t, 100, 2000))
}

func TestRetainedTopicsAreRefusedNearTheHardLimit(t *testing.T) {
	testtier.Long(t)
	run := func(name string, topic func(int) string, count int, persistence mq.Persistence) {
		t.Run(name, func(t *testing.T) {
			l, m := startLeak(t), mq.NewText("x")
			m.Persistence = persistence
			accepted := l.publish(topic, count, m, mq.PubOptions{Retain: true, PutOptions: mq.PutOptions{Syncpoint: persistence == mq.Persistent}})
			check(t, l.conn.Commit(t.Context()))
			l.checkPeak(accepted)
			if l.peak < l.limit/3 {
				t.Error("refused too early")
			}
			l.node.WaitLog("refused with 2071")
			l.node.WaitTop("Topic tree full")
			if persistence == mq.Persistent {
				l.node.Kill()
				l.node.Start()
			}
			l.node.WaitDepth("SYSTEM.RETAINED.PUB.QUEUE", accepted)
			l.node.Request("GET", "/qmgrd/branches")
			l.clearThird(topic, accepted)
			l.conn = l.node.Connect()
			for _, i := range []int{0, accepted - 1} {
				l.node.MQSC("DEFINE SUB(S) TOPICSTR('%s') DEST(Q)\nDELETE SUB(S)", topic(i))
				l.node.Get("Q")
			}
			l.node.MQSC("CLEAR TOPICSTR('leak/#') CLRTYPE(RETAINED)")
			l.sample()
			testnet.Eventually(t, "room after the clear", func() bool {
				return l.conn.Publish(t.Context(), topic(count), m, mq.PubOptions{Retain: true}) == nil
			})
			l.checkPeak(accepted)
		})
	}
	run("single-use", singleUseTopic, 10_000_000, mq.NonPersistent)
	run("single-use persistent", singleUseTopic, 10_000_000, mq.Persistent)
	run("deep", deepTopic, 2000, mq.NonPersistent)
	run("deep persistent", deepTopic, 2000, mq.Persistent)
}

func TestSoftLimitRefusesNoTopics(t *testing.T) {
	testtier.Long(t)
	limit := testnet.Rounds(t, 64, 256)
	l := startLeakWith(t, limit, testnet.Options{Process: true, Env: []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", limit)}})
	count := l.limit * 5 / 4 // each takes 0.8 MiB
	if accepted := l.publish(deepTopic, count, mq.NewText("x"), mq.PubOptions{Retain: true}); accepted != count {
		t.Errorf("%d of %d accepted", accepted, count)
	}
}
