package group_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// stream is the numbered messages of one producer.
type stream struct {
	*ledger
	from, to     *member
	queue        string
	acknowledged atomic.Int64
	stop         context.CancelFunc
	stopped      sync.WaitGroup
}

func startStream(t *testing.T, from, to *member, unit int) *stream {
	ctx, stop := context.WithCancel(t.Context())
	s := &stream{ledger: newLedger(), from: from, to: to, queue: fmt.Sprint("UNITS.OF.", unit), stop: stop}
	to.MQSC("DEFINE QLOCAL(%s) MAXDEPTH(999999999)", s.queue)
	from.MQSC("DEFINE QREMOTE(TO.%s) RNAME(%[1]s) RQMNAME(%s)", s.queue, to.Name)
	s.stopped.Go(func() {
		from.repeatOn(ctx, t, "TO."+s.queue, mq.Output, func(a *app) error {
			time.Sleep(time.Duration(unit) * 4 * time.Millisecond)
			err := s.send(a, unit)
			if err == nil {
				s.acknowledged.Add(int64(unit))
			}
			return err
		})
	})
	t.Cleanup(s.stopped.Wait)
	return s
}

// verify ends the stream, and checks what has arrived.
func (s *stream) verify(t *testing.T) {
	s.stop()
	s.stopped.Wait()
	testnet.Eventually(t, "the last acknowledged message", func() bool { return s.to.Depth(s.queue) >= int(s.acknowledged.Load()) })
	testnet.Eventually(t, "an empty transmission queue", func() bool {
		out, _ := s.to.TryMQSC("DISPLAY QSTATUS(" + sharedXmitQ + ") CURDEPTH")
		return strings.Contains(out, "CURDEPTH(0)") && !strings.Contains(out, "AMQ8595W")
	})
	arrived := drainAll(s.queue, s.to)
	check(t, s.check(arrived))
	equal(t, slices.IsSorted(arrived), true)
}

func freeze(t *testing.T, lasts time.Duration, pids ...int) {
	for _, pid := range pids {
		check(t, syscall.Kill(pid, syscall.SIGSTOP))
		defer syscall.Kill(pid, syscall.SIGCONT)
	}
	time.Sleep(lasts)
}

// Each member is a sender and a target. Leases really expire here, so the test runs alone.
func TestCountedMessagesSurviveKillsPausesAndLostQuorums(t *testing.T) {
	testtier.Long(t)
	const lease = 3
	random, members := testnet.Rand(t), startGroup(t, 3, node.Config{LeaseSeconds: lease}, testnet.Options{Process: true})
	waitVoting(t, members...)
	defineTraffic(members...)
	var streams []*stream
	for i, m := range members {
		streams = append(streams, startStream(t, m, members[(i+1)%3], 1), startStream(t, m, members[(i+1)%3], 20))
	}
	total := func() (n int64) {
		for _, s := range streams {
			n += s.acknowledged.Load()
		}
		return n
	}
	// No put hangs, and the links return.
	recovery := func() {
		waitVoting(t, members...)
		for _, s := range streams {
			count, direct := s.acknowledged.Load(), s.from.sentDirectly(s.to)
			testnet.Eventually(t, "direct deliveries from "+s.from.Name, func() bool {
				return s.acknowledged.Load() > count && s.from.sentDirectly(s.to) != direct
			})
		}
	}
	faults := []func(*member, time.Duration){
		func(m *member, lasts time.Duration) { m.Kill(); time.Sleep(lasts); m.Start() },
		func(m *member, lasts time.Duration) { freeze(t, lasts, m.Pid()) },
		func(m *member, _ time.Duration) { check(t, syscall.Kill(m.etcdPID(t), syscall.SIGKILL)) },
		func(m *member, lasts time.Duration) { freeze(t, lasts, m.etcdPID(t)) },
	}
	rounds, between := testnet.Rounds(t, len(faults), 50), testnet.Rounds(t, len(faults), 10)
	for round := range rounds {
		recovery()
		faults[round%len(faults)](members[random.IntN(3)], time.Duration(random.Int64N(int64(3*lease*time.Second/2))))
		if (round+1)%between == 0 {
			recovery()
			spared := random.IntN(3)
			freeze(t, 2*lease*time.Second, members[(spared+1)%3].etcdPID(t), members[(spared+2)%3].etcdPID(t))
		}
	}
	for recovery(); total() < int64(testnet.Rounds(t, 1000, 100_000)); {
		recovery()
	}

	// The first member ends in the middle of its traffic, and never returns.
	for _, s := range streams[2:] {
		s.stop()
	}
	for _, s := range streams[4:] { // these are for it
		s.stopped.Wait()
	}
	for _, s := range streams[4:] {
		s.verify(t)
	}
	members[0].Kill()
	for _, s := range streams[:2] {
		s.stop()
	}
	members[1].WaitFor("DISPLAY GROUP", "STATUS(INACTIVE)")
	for _, s := range streams[:4] {
		s.verify(t)
	}
	t.Logf("%d acknowledged messages arrived once and in order, through %d faults and %d losses of quorum", total(), rounds, rounds/between)
}
