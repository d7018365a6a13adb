package group_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// The survivor has no vote, and the old majority comes back afterwards.
func TestRecoveryFromALostMajority(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	members := startGroup(t, 4, node.Config{}, testnet.Options{Process: true})
	a, b, c, d := members[0], members[1], members[2], members[3]
	waitVoting(t, members...)
	a.share("Q", "")
	a.Put("Q", "consumed", "kept")
	recoverD := func() error { return node.Recover(t.Context(), d.config, func(note string) { t.Log(note) }) }
	d.waitForCopy(t, "consumed")
	d.Stop()
	equal(t, strings.Contains(fmt.Sprint(recoverD()), "needs no recovery"), true)
	a.Put("Q", "missed")
	c.waitForCopy(t, "missed")
	a.Kill()
	b.Kill()
	equal(t, strings.Contains(fmt.Sprint(recoverD()), "has a newer copy"), true)
	c.Kill()
	check(t, recoverD())
	d.Start()
	waitJoined(t, d)
	equal(t, string(d.Get("Q").Body), "consumed")
	for _, m := range members[:3] {
		m.Start()
		m.WaitLog("AMQ8599E", "was recovered")
		m.waitForCopy(t, "kept")
	}
	waitVoting(t, members...)
	wantTexts(t, a.Drain("Q"), "kept")
}

// The recovery happens behind a partition, while the old voter keeps running.
func TestRunningMemberFollowsARecovery(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("open unit", func(t *testing.T) { followRecovery(t, false) })
	t.Run("commit in flight", func(t *testing.T) { followRecovery(t, true) })
}

// holdCommit begins a commit whose transaction is not answered while onWrite is set.
func (m *member) holdCommit(t *testing.T, a *app) <-chan error {
	var sent atomic.Bool
	refuse := func(*txn) (*clientv3.TxnResponse, error) { sent.Store(true); return nil, errInjected }
	m.faults.onWrite.Store(&refuse)
	result := make(chan error, 1)
	go func() { result <- a.Commit(t.Context()) }()
	testnet.Eventually(t, "the transaction", sent.Load)
	return result
}

func followRecovery(t *testing.T, inFlight bool) {
	t.Parallel()
	var net network
	a := newMember(t, "QMG1", node.Config{Advertise: testnet.FreeAddr(t)}, testnet.Options{})
	b := newMember(t, "QMG2", node.Config{Advertise: testnet.FreeAddr(t)}, testnet.Options{}, a)
	for _, m := range []*member{a, b} {
		net.serve(t, m)
		m.Start()
		waitJoined(t, m)
	}
	a.MQSC("DEFINE CFSTRUCT(APP) RECOVER(YES)")
	a.share("Q", "")
	a.Put("Q", "kept")
	b.waitForCopy(t, "kept")
	b.Stop()
	holder := a.open(t, "Q", mq.InputShared)
	holder.get(mq.GetOptions{Syncpoint: true})
	a.Put("Q", "missed")
	var commit <-chan error
	if inFlight {
		commit = a.holdCommit(t, holder)
	}
	net.isolated.Store(a)
	check(t, node.Recover(t.Context(), b.config, func(string) {}))
	net.isolated.Store(nil)
	b.Start()
	a.waitForFile(t, "etcd.before-recovery")
	a.faults.onWrite.Store(nil)
	a.WaitFor("DISPLAY GROUP WHERE(QMNAME EQ QMG1)", "STATUS(ACTIVE)", "ROLE(REPLICA)")
	if !inFlight {
		wantReason(t, holder.Commit(t.Context()), mqi.MQRC_BACKED_OUT)
	} else if err := <-commit; !is(err, mqi.MQRC_CALL_INTERRUPTED) {
		wantReason(t, err, mqi.MQRC_BACKED_OUT)
	}
	equal(t, string(a.Get("Q").Body), "kept")
	wantTexts(t, a.Drain("Q"))
}

func TestEditedAddressReachesTheOtherMembers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share("Q", "")
	for moved, other := range map[*member]*member{a: b, b: a} {
		moved.Stop()
		path, address := moved.config.Path("group.json"), testnet.FreeAddr(t)
		text, err := os.ReadFile(path)
		check(t, err)
		check(t, os.WriteFile(path, bytes.ReplaceAll(text, []byte(moved.config.Listen), []byte(address)), 0o600))
		moved.Start()
		testnet.Eventually(t, "the new address", func() bool {
			peers, _ := os.ReadFile(other.config.Path("peers"))
			return string(peers) == address+"\n"
		})
		waitJoined(t, a, b)
		moved.Put("Q", "moved")
		wantTexts(t, other.Drain("Q"), "moved")
	}
}

func TestBackupHoldsTheCommittedMessagesInOrder(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share("Q", "")
	sent := append(numbered(100), "", strings.Repeat("x", 3<<20))
	for i, text := range sent {
		[]*member{a, b}[i/7%2].Put("Q", text)
	}
	user := a.open(t, "Q", mq.InputShared|mq.Output)
	user.move("Q")
	check(t, user.Backout(t.Context()))
	user.move("Q")
	var archive bytes.Buffer
	_, err := sharing.Backup(t.Context(), a.faults.etcd(t), "QSG1", &archive, nil)
	check(t, err)
	equal(t, sharing.VerifyArchive(bytes.NewReader(archive.Bytes()[:archive.Len()-1]), "QSG1") != nil, true)

	fresh := newMember(t, "FRESH", node.Config{}, testnet.Options{})
	for _, want := range []sharing.Counts{{Definitions: 2, Messages: len(sent)}, {}} {
		counts, err := group.Restore(t.Context(), fresh.config, bytes.NewReader(archive.Bytes()))
		check(t, err)
		equal(t, counts, want)
	}
	fresh.Start()
	waitJoined(t, fresh)
	equal(t, fresh.Get("Q").BackoutCount, 1)
	wantTexts(t, fresh.Drain("Q"), sent[1:]...)
}

func TestRollingUpgradeOfAGroup(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	members := startGroup(t, 3, node.Config{}, testnet.Options{Release: testnet.PreviousRelease})
	members[0].share("KEPT", "")
	members[0].share("PASSED", "")
	defineTraffic(members...)
	var kept []string
	for step, upgraded := range members {
		for i, m := range members {
			next, texts := members[(i+1)%3], append(numbered(10), strings.Repeat(m.Name, 2000), strings.Repeat(fmt.Sprint(step), 1100<<10))
			m.Put("KEPT", texts...)
			m.Put("PASSED", texts...)
			wantTexts(t, next.Drain("PASSED"), texts...)
			kept = append(kept, texts...)
		}
		for _, m := range members {
			m.WaitFor("ALTER QLOCAL(PASSED) QSGDISP(SHARED) DESCR('"+m.Name+"')", "AMQ8008")
		}
		withTraffic(t, members, func() {
			upgraded.Upgrade()
			waitJoined(t, members...)
		})
		upgraded.WaitFor("DISPLAY GROUP", "DIRECT(ON)")
		if step == 0 { // the others still run the previous release
			members[1].WaitFor("DISPLAY GROUP", "DIRECT(ON)")
			sendNonpersistentDirectly(t, upgraded, members[1])
		}
	}
	withTraffic(t, members, func() { members[1].awaitLink(t, members[2]) })
	goBack(t, members)
	equal(t, members[0].Attr("DISPLAY QLOCAL(KEPT) NPMCLASS", "NPMCLASS"), "HIGH")
	members[0].Stop()
	members[0].checkFinds(t, "")
	wantTexts(t, members[1].Drain("KEPT"), kept...)
}

// sendNonpersistentDirectly sends until some messages have gone directly, and checks that all arrive once and in order.
func sendNonpersistentDirectly(t *testing.T, from, to *member) {
	to.MQSC("DEFINE QLOCAL(FAST)")
	from.MQSC("DEFINE QREMOTE(TO.FAST) RNAME(FAST) RQMNAME(%s)", to.Name)
	before := from.sentDirectly(to)
	var sent []string
	testnet.Eventually(t, "a nonpersistent direct delivery", func() bool {
		for range 20 {
			sent = append(sent, fmt.Sprint(len(sent)))
			from.PutMessage("TO.FAST", mq.NewText(sent[len(sent)-1]))
		}
		return from.sentDirectly(to) != before
	})
	from.WaitDepth(sharedXmitQ, 0)
	to.WaitDepth("FAST", len(sent))
	wantTexts(t, to.Drain("FAST"), sent...)
}

// goBack returns the last member to the previous release while messages go directly to it.
func goBack(t *testing.T, members []*member) {
	from, to := members[1], members[2]
	route, sender := newLedger(), from.open(t, "NEXT", mq.Output)
	ctx, stop := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	defer sending.Wait()
	defer stop()
	sending.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
			_ = route.send(sender, 1) // the ledger has the outcome
		}
	})
	from.awaitLink(t, to)
	testnet.Eventually(t, "a stop with nothing in doubt", func() bool {
		warnings := strings.Count(to.Log(), "may be in doubt")
		to.Stop()
		settled := strings.Count(to.Log(), "may be in doubt") == warnings
		if !settled {
			to.Start()
			waitJoined(t, to)
		}
		return settled
	})
	to.Node = testnet.New(t, to.Name, testnet.Options{DataDir: to.DataDir, Release: testnet.PreviousRelease})
	to.Start()
	waitJoined(t, to)
	stop()
	sending.Wait()
	from.WaitDepth(sharedXmitQ, 0)
	arrived := drainAll("INBOX", to)
	check(t, route.check(arrived))
	equal(t, slices.IsSorted(arrived), true)
}

func TestWaitingGetEndsWhenTheMemberIsCutOff(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "")
	status := func(path string) int {
		resp, err := a.HTTP().Get("http://qmgrd" + path)
		check(t, err)
		resp.Body.Close()
		return resp.StatusCode
	}
	equal(t, status("/readyz?group"), http.StatusOK)
	reader := a.open(t, "Q", mq.InputShared)
	a.cutOff()
	wantReason(t, reader.tryGet(mq.GetOptions{Wait: mq.Forever}), mqi.MQRC_CF_NOT_AVAILABLE)
	equal(t, [2]int{status("/readyz"), status("/readyz?group")}, [2]int{http.StatusOK, http.StatusServiceUnavailable})
}

func TestMemberThatMissedManySmallPutsNeedsNoNewCopy(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share("Q", "DESCR('defined')")
	b.waitForCopy(t, "defined")
	b.Stop()
	before, err := os.Stat(b.database())
	check(t, err)
	writer := a.open(t, "Q", mq.Output)
	for range 1100 / testtier.Stride(10) {
		check(t, writer.put(10))
	}
	a.Put("Q", "the last one")
	b.Start()
	b.waitForCopy(t, "the last one")
	after, err := os.Stat(b.database())
	check(t, err)
	equal(t, os.SameFile(before, after), true)
}
