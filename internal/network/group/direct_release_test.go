package group_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// The group is new. Its first member has the only vote, so a kill of that member also interrupts etcd.
func TestDirectDeliveryBesideRelease080(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	first := startGroup(t, 1, node.Config{}, testnet.Options{Process: true})[0]
	first.WaitFor("DISPLAY GROUP", "DIRECT(PERSISTENT)", "DIRSAFE(ALL)")
	old := newMember(t, "QMG2", node.Config{}, testnet.Options{Release: testnet.EighthRelease}, first)
	old.Start()
	waitJoined(t, first, old)
	defineTraffic(first, old)

	for _, m := range []*member{first, old} {
		m.WaitFor("DISPLAY GROUP", "DIRECT(PERSISTENT)")
	}
	first.WaitFor("DISPLAY GROUP", "DIRSAFE(PERSISTENT)")
	first.awaitLink(t, old)
	old.Kill()
	first.PutMessage("NEXT", mq.NewText("volatile"))
	old.Start()
	equal(t, string(old.Get("INBOX").Body), "volatile")
	old.Stop()
	first.WaitFor("DISPLAY GROUP", "DIRECT(PERSISTENT)", "DIRSAFE(PERSISTENT)")
	old.Start()
	waitJoined(t, first, old)

	for _, mode := range []direct.Mode{direct.All, direct.Persistent} {
		setDirect(t, mode, first, old)
		killTargetInTraffic(t, first, old, mode)
		killTargetInTraffic(t, old, first, mode)
	}

	// The process that failed may have delivered the last message, so its successor must discard it.
	setDirect(t, direct.All, first, old)
	before := first.sentDirectly(old)
	testnet.Eventually(t, "a nonpersistent direct delivery", func() bool {
		first.PutMessage("NEXT", mq.NewText("volatile"))
		return first.sentDirectly(old) != before
	})
	old.Kill()
	first.PutMessage("NEXT", mq.NewText("in doubt"))
	old.Upgrade()
	old.WaitDiscard(discard.IGQInTransit)

	setDirect(t, direct.Persistent, first, old)
	first.WaitFor("DISPLAY GROUP", "DIRECT(PERSISTENT)", "DIRSAFE(ALL)")
	old.Stop()
	first.WaitFor("DISPLAY GROUP", "STATUS(INACTIVE)", "DIRSAFE(ALL)")
	old.StartRelease(testnet.EighthRelease)
	first.WaitFor("DISPLAY GROUP", "DIRSAFE(PERSISTENT)")
}

// killTargetInTraffic checks that nothing is doubled, and that no persistent message is lost.
func killTargetInTraffic(t *testing.T, from, to *member, mode direct.Mode) {
	t.Logf("from %s to %s in the mode %s", from.Name, to.Name, mode)
	from.MQSC("DEFINE QREMOTE(TO.LIVE) RNAME(LIVE) RQMNAME(%s) REPLACE", to.Name)
	to.MQSC("DEFINE QLOCAL(LIVE) REPLACE")
	from.awaitLink(t, to)
	kept, keptSender, liveSender := newLedger(), from.open(t, "NEXT", mq.Output), from.open(t, "TO.LIVE", mq.Output)
	defer keptSender.end()
	defer liveSender.end()
	var sending sync.WaitGroup
	defer sending.Wait()
	underWay := make(chan struct{})
	sending.Go(func() {
		for i := range 40 {
			_ = kept.send(keptSender, 1)                            // the ledger has the outcome
			_ = liveSender.send(mq.NewText(fmt.Sprintf("%02d", i))) // it may be lost
			if i == 10 {
				close(underWay)
			}
		}
	})
	<-underWay
	live := to.Drain("LIVE")
	to.Kill()
	to.Start()
	sending.Wait()
	waitJoined(t, from, to)
	from.awaitLink(t, to) // a frame follows all earlier messages

	arrived := drainAll("INBOX", to)
	check(t, kept.check(arrived))
	equal(t, slices.IsSorted(arrived), true)
	live = append(live, to.Drain("LIVE")...)
	if len(live) == 0 || !slices.IsSorted(live) || len(slices.Compact(slices.Clone(live))) != len(live) {
		t.Errorf("these nonpersistent messages arrived: %s", strings.Join(live, " "))
	}
}
