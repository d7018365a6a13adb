package replica

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	highQueue    = testQueues // the last of the manager's
	highMessages = 20
)

func (g *group) putHigh(m *manager) {
	tx := &store.Tx{}
	for i := range highMessages {
		tx.Put(highQueue, store.Seq(i+1), store.Rec{Head: le.AppendUint64(nil, uint64(i)), Body: make([]byte, 10_000)})
	}
	must(g.t, m.store.Commit(g.t.Context(), tx))
}

func (g *group) requireHigh() {
	g.t.Helper()
	if n := len(g.awaitQuorum().queues[highQueue-1].contents.Load().messages); n != highMessages {
		g.t.Errorf("%d of %d NPMCLASS(HIGH) messages are left", n, highMessages)
	}
}

// stopCleanly stops an instance as the daemon does, and returns how long that took. An active one first waits for its applications.
func (in *instance) stopCleanly(quiesce time.Duration) time.Duration {
	began, ctx, n := time.Now(), context.Background(), in.node.Load()
	if n != nil {
		n.AnnounceStop(ctx)
		select {
		case <-n.promoted:
			time.Sleep(quiesce + time.Second) // the restore ends meanwhile
			if err := n.active.store.Close(store.Immediate, func(store.QID) bool { return true }); err != nil {
				in.g.t.Errorf("%s: %v", in.name, err)
			}
		default:
		}
		n.AwaitDispensable(ctx)
		if n.Status().Quorum == groupSize {
			_ = n.HandOver(ctx) // the messages stay saved without a successor
		}
	}
	in.stop()
	return time.Since(began)
}

func TestInstancesThatStopTogetherKeepSavedMessages(t *testing.T) {
	t.Parallel()
	orders := [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}} // 0 is the active instance
	for _, order := range orders {
		for _, gap := range []time.Duration{0, 30 * time.Millisecond, 1010 * time.Millisecond, 5 * time.Second} {
			t.Run(fmt.Sprint(order, gap), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					g := startGroup(t)
					m := g.awaitQuorum()
					g.putHigh(m)
					all := append([]*instance{m.in}, g.others(m.in)...)
					var stops sync.WaitGroup
					for _, i := range order {
						stops.Go(func() { all[i].stopCleanly(0) })
						time.Sleep(gap)
					}
					stops.Wait()
					g.start()
					g.requireHigh()
				})
			})
		}
	}
}

func TestOnlyTheLastReplicaWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		replicas := g.others(g.awaitQuorum().in)
		if took := replicas[0].stopCleanly(0); took > time.Second {
			t.Errorf("the first replica took %v of simulated time", took)
		}
		if took := replicas[1].stopCleanly(0); took < lastReplicaWait || took > lastReplicaWait+time.Second {
			t.Errorf("the last replica took %v of simulated time", took)
		}
	})
}

func TestLastReplicaWaitsForALongStopOfTheActiveInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		m := g.awaitQuorum()
		g.putHigh(m)
		var stops sync.WaitGroup
		for _, in := range g.all {
			stops.Go(func() { in.stopCleanly(lastReplicaWait + 2*time.Second) })
		}
		stops.Wait()
		g.start()
		g.requireHigh()
	})
}

func TestLastReplicaWaitsThroughALateReport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		active := g.awaitQuorum().in
		replicas := g.others(active)
		replicas[0].stopCleanly(0)
		node, took := active.node.Load(), make(chan time.Duration, 1)
		go func() { took <- replicas[1].stopCleanly(0) }()
		time.Sleep(time.Second)
		g.isolate(active, true, false)
		time.Sleep(active.config.HeartbeatTimeout * 5 / 4)
		if len(took) != 0 && node.Err() == nil {
			t.Error("the last replica left while a report of the active instance was late")
		}
		g.net.heal()
		<-took
	})
}

// The instance that goes on running must not restore the messages with a quorum that is about to end.
func TestStopOfTwoInstancesLeavesTheMessagesSaved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		m := g.awaitQuorum()
		g.putHigh(m)
		replica := g.others(m.in)[0]
		replica.node.Load().AnnounceStop(t.Context())
		m.in.stopCleanly(0)
		time.Sleep(3 * time.Second) // long enough for an election
		replica.stopCleanly(0)
		time.Sleep(3 * time.Second)
		if n := strings.Count(g.log.String(), "is now the active instance"); n != 1 {
			t.Errorf("%d instances have become active", n)
		}
		g.start()
		g.requireHigh()
	})
}

func TestFullInstanceLeavesSavedMessagesToAnother(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		m := g.awaitQuorum()
		g.putHigh(m)
		for _, in := range g.others(m.in) { // one of them gets the handover
			in.faults.SetInside(true)
		}
		must(t, m.store.Close(store.Immediate, func(store.QID) bool { return true }))
		for _, in := range g.others(m.in) {
			in.faults.SetRoom(32 << 10)
		}
		must(t, m.node.HandOver(t.Context()))
		m.in.stop()
		m.in.start()
		g.await("another active instance", func() bool { return g.active() != nil })
		if active := g.active().in; active != m.in {
			t.Errorf("%s has restored the messages on a full disk", active.name)
		}
		for _, in := range g.others(m.in) {
			in.faults.SetRoom(-1)
		}
		g.requireHigh()
	})
}
