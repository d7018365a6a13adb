package apply_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// startWithoutRepository returns a member of a cluster on which the open of an unknown queue waits for ten seconds.
func startWithoutRepository(t testing.TB, o testnet.Options) *testnet.Node {
	n := testnet.Start(t, "QM1", o)
	n.MQSC("DEFINE CHANNEL(C.QM1) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s')", n.ConnName())
	n.MQSC("DEFINE CHANNEL(C.QM2) CHLTYPE(CLUSSDR) CLUSTER(C) CONNAME('127.0.0.1(%s)')", portOf(testnet.FreeAddr(t)))
	return n
}

func TestOpenThatWaitsForAClusterHoldsUpNoApply(t *testing.T) {
	testtier.Long(t)
	n := startWithoutRepository(t, testnet.Options{Embedded: true})
	script := func(round int) string {
		return fmt.Sprintf("%sDEFINE QALIAS(X%d) TARGET(A); DEFINE SUB(S) TOPICSTR('t/%[2]d') DEST(A)", twoQueues, round)
	}
	mustApply(t, n, script(0), false)
	for round := 1; round <= 3; round++ { // a very busy machine may need longer for the apply than the open waits
		n.MQSC("DEFINE QALIAS(X%d) TARGET(FAR%[1]d)", round)
		c, put := n.Connect(), make(chan error, 1)
		go func() { put <- c.Put1(t.Context(), fmt.Sprint("X", round), mq.NewText("late"), mq.PutOptions{}) }()
		time.Sleep(300 * time.Millisecond)
		mustExit(t, n.Apply(script(round), apply.Run, false), 0)
		overtaken := len(put) == 0
		if err := <-put; overtaken {
			if got := n.Drain("A"); err != nil || !slices.Equal(got, []string{"late"}) {
				t.Errorf("the put has not resolved its alias again: %v, %q", err, got)
			}
			return
		}
	}
	t.Error("each apply has waited for the open")
}

func TestAliasGetsAnotherTargetWhileAChannelDeliversThroughIt(t *testing.T) {
	testtier.Long(t)
	n, partner := start(t), testnet.Start(t, "PARTNER", testnet.Options{Embedded: true})
	script := func(round int) string {
		return twoQueues + "DEFINE QALIAS(X) TARGET(" + []string{"A", "B"}[round%2] + ")"
	}
	mustApply(t, n, script(0), false)
	testnet.Channel(partner, n, "BATCHINT(100) BATCHSZ(1000)") // so the receiver nearly always has the alias open
	partner.MQSC("DEFINE QREMOTE(X) RNAME(X) RQMNAME(QM1); ALTER QLOCAL(QM1) MAXDEPTH(999999)")
	flow := startTraffic(t, partner.Connect(), "X", mq.Persistent)
	for round := 1; round <= 10; round++ {
		target := []string{"A", "B"}[round%2]
		before := n.Depth(target)
		mustExit(t, n.Apply(script(round), apply.Run, false), 0)
		testnet.Eventually(t, "messages on "+target, func() bool { return n.Depth(target) > before })
	}
	flow.stop()
	var sent, got []string
	for i := range flow.accepted.Load() {
		sent = append(sent, strconv.FormatInt(i, 10))
	}
	testnet.Eventually(t, "all messages", func() bool {
		got = slices.Concat(got, n.Drain("A"), n.Drain("B"))
		return len(got) >= len(sent)
	})
	mustArriveOnce(t, sent, got)
}

func TestNewServiceStartsAndItsUndoStopsIt(t *testing.T) {
	n, dir := start(t), t.TempDir()
	program, started := filepath.Join(dir, "server"), filepath.Join(dir, "started")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho >"+started+"\nexec sleep 600\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	script := "DEFINE SERVICE(S) SERVTYPE(SERVER) CONTROL(QMGR) STARTCMD('" + program + "')\n"
	contains(t, n.Apply(script+"STOP SERVICE(S)", apply.DryRun, false).Script(), "')\n* Not run:")
	contains(t, mustApply(t, n, script, false), "START SERVICE('S')")
	testnet.Eventually(t, "the program", func() bool { _, err := os.Stat(started); return err == nil })
	mustExit(t, n.Undo(apply.UndoRequest{Apply: "test", Run: true, ID: "undo"}), 0, "STOP SERVICE('S')", "DELETE SERVICE('S')")
}

// BenchmarkApplyBesideAStuckOpen reports the longest time that a publisher waits while applications wait for a cluster.
func BenchmarkApplyBesideAStuckOpen(b *testing.B) {
	n := startWithoutRepository(b, testnet.Options{Process: true})
	script := func(round int) string {
		return fmt.Sprintf("%sDEFINE SUB(S) TOPICSTR('t/%d') DEST(A)", twoQueues, round)
	}
	n.Apply(script(0), apply.Run, false)
	ctx, cancel := context.WithCancel(b.Context())
	var stuck sync.WaitGroup
	defer stuck.Wait()
	defer cancel()
	for i := range 2 {
		c := n.Connect()
		stuck.Go(func() {
			for try := 0; ctx.Err() == nil; try++ {
				_ = c.Put1(ctx, fmt.Sprint("FAR", i, ".", try), mq.NewText("x"), mq.PutOptions{}) // it fails after ten seconds
			}
		})
	}
	reportLongestPut(b, n, func(round int) *apply.Report { return n.Apply(script(round), apply.Run, false) })
}

// reportLongestPut runs an apply in each round of a benchmark, and reports the median and the maximum of a publisher's longest wait.
func reportLongestPut(b *testing.B, n *testnet.Node, run func(round int) *apply.Report) {
	c := n.Connect()
	var waits []time.Duration
	for b.Loop() {
		var longest time.Duration
		var stop atomic.Bool
		var running sync.WaitGroup
		running.Go(func() {
			for ; !stop.Load(); time.Sleep(time.Millisecond) {
				began := time.Now()
				if err := c.Publish(b.Context(), "other", mq.NewText("x"), mq.PubOptions{}); err != nil {
					b.Error(err)
					return
				}
				longest = max(longest, time.Since(began))
			}
		})
		report := run(len(waits) + 1)
		stop.Store(true)
		running.Wait()
		if waits = append(waits, longest); report.Failed() {
			b.Fatal(report.Failures)
		}
	}
	slices.Sort(waits)
	b.ReportMetric(float64(waits[len(waits)/2].Microseconds())/1000, "ms-longest-put")
	b.ReportMetric(float64(slices.Max(waits).Microseconds())/1000, "ms-longest-put-max")
}
