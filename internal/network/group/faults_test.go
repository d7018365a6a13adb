package group_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func waitNoKeys(t testing.TB, m *member, prefixes ...string) {
	t.Helper()
	for _, prefix := range prefixes {
		testnet.Eventually(t, "the deletion of "+prefix, func() bool {
			resp, err := m.faults.etcd(t).Get(t.Context(), "qsg/QSG1/"+prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
			return err == nil && resp.Count == 0
		})
	}
}

func TestLostRequestsAndRepliesCommitOnce(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "")
	var late *txn
	for _, applied := range []bool{true, false} {
		a.faults.once("/m/Q/", func(tx *txn) (*clientv3.TxnResponse, error) {
			if late = tx; applied {
				_, _ = tx.apply()
			}
			return nil, rpctypes.ErrNoSpace
		})
		a.Put("Q", "once")
		wantTexts(t, a.Drain("Q"), "once")
		late.ctx = t.Context()
		_, err := late.apply()
		check(t, err)
		wantTexts(t, a.Drain("Q"))
	}
}

func TestExpiredLeaseBacksOutUnit(t *testing.T) {
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share("IN", "")
	a.share("OUT", "")
	a.Put("IN", "one")
	mover := b.open(t, "IN", mq.InputShared)
	mover.move("DLQ")
	b.expireLease(t)
	taken := a.Get("IN")
	equal(t, taken.BackoutCount, 1)
	wantReason(t, mover.Commit(t.Context()), mqi.MQRC_BACKED_OUT)
	equal(t, b.Depth("DLQ"), 0)

	// The handle survives. This unit is too large for one transaction, and loses its lease after staging.
	a.Put("IN", "two")
	testnet.Eventually(t, "the rejoin", func() bool { return mover.tryGet(mq.GetOptions{Syncpoint: true}) == nil })
	check(t, mover.Put1(t.Context(), "DLQ", persistent("local"), inUnit))
	check(t, mover.Put1(t.Context(), "OUT", mq.NewMessage(make([]byte, 2<<20)), inUnit))
	b.faults.once("/decision/", func(tx *txn) (*clientv3.TxnResponse, error) {
		b.expireLease(t)
		return tx.apply()
	})
	wantReason(t, mover.Commit(t.Context()), mqi.MQRC_BACKED_OUT)
	mover.end()
	waitNoKeys(t, a, "v/m/OUT/", "b/OUT/", "v/staging/")
	equal(t, string(a.Get("IN").Body), "two")
	equal(t, b.Depth("DLQ"), 0)
}

// A member stops while its commit is unanswered, and starts again without its group.
func TestUnitInDoubtFollowsTheGroup(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, applied := range []bool{true, false} {
		t.Run(fmt.Sprint("applied=", applied), func(t *testing.T) {
			t.Parallel()
			a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
			a.share("SHARED", "")
			a.MQSC("DEFINE QLOCAL(PRIVATE)")
			a.Put("PRIVATE", "moved")
			a.faults.once("/decision/", func(tx *txn) (*clientv3.TxnResponse, error) {
				if a.cutOff(); applied {
					_, _ = tx.apply()
				}
				return nil, errInjected
			})
			_, rc := mqi.Reason(moveWithState(t, a))
			equal(t, rc, mqi.MQRC_CALL_INTERRUPTED)
			a.Restart()
			wantReason(t, a.tryOpen(t, "SHARED", mq.Output), mqi.MQRC_CF_NOT_AVAILABLE)
			a.warns(t, "running without group QSG1")
			a.WaitFor("DISPLAY QLOCAL(SHARED) CURDEPTH", "CURDEPTH(0)", "AMQ8595W")
			a.WaitFor("DISPLAY QLOCAL(P*) QSGDISP(ALL)", "QUEUE(PRIVATE)", "AMQ8595W")
			a.Put("PRIVATE", "unaffected")
			wantTexts(t, a.Drain("PRIVATE"), "unaffected")
			equal(t, a.service.Manager().StateInDoubt(store.TableMeta, stateKey), true)

			a.reconnect()
			waitJoined(t, a)
			wantTexts(t, a.Drain(map[bool]string{true: "SHARED", false: "PRIVATE"}[applied]), "moved")
			equal(t, a.Depth("SHARED")+a.Depth("PRIVATE"), 0)
			stored := false
			check(t, a.service.Manager().RangeState(store.TableMeta, stateKey, func(_, _ []byte) error { stored = true; return nil }))
			equal(t, stored, applied)
			waitNoKeys(t, a, "v/decision/")
		})
	}
}

func TestDecidedUnitCompletesOnceTheDiskHasSpace(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := newMember(t, "QMG1", node.Config{}, testnet.Options{})
	a.disk = new(disk)
	a.Start()
	waitJoined(t, a)
	a.MQSC("DEFINE CFSTRUCT(APP) RECOVER(YES)\nDEFINE QLOCAL(PRIVATE)")
	a.share("SHARED", "")
	a.Put("PRIVATE", "moved")
	a.faults.once("/decision/", func(tx *txn) (*clientv3.TxnResponse, error) {
		a.disk.full.Store(true)
		return tx.apply()
	})
	check(t, moveWithState(t, a))
	equal(t, len(a.service.Manager().Transactions()), 1)
	a.disk.full.Store(false)
	waitNoKeys(t, a, "v/decision/")
	equal(t, len(a.service.Manager().Transactions()), 0)
	wantTexts(t, append(a.Drain("SHARED"), a.Drain("PRIVATE")...), "moved")
}

func TestMemberRefusesAStoreInAnEarlierState(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, other := startGroup(t, 1, node.Config{}, testnet.Options{})[0], newMember(t, "OTHER", node.Config{}, testnet.Options{})
	other.Start()
	waitJoined(t, other)
	a.share("Q", "")
	writer := a.open(t, "Q", mq.Output)
	for range 20 {
		check(t, writer.put(1))
	}
	a.faults.replaced.Store(other.faults.etcd(t))
	a.warns(t, "earlier state")
	wantReason(t, writer.put(1), mqi.MQRC_CF_NOT_AVAILABLE)
	a.Stop()
}

var stateKey = []byte("test.sequence")

// moveWithState moves a message from PRIVATE to SHARED and records that in the same unit, as a channel does.
func moveWithState(t *testing.T, m *member) error {
	c, h, _ := m.openDirect(t, "PRIVATE", mqi.MQOO_INPUT_SHARED)
	md := mqi.DefaultMD()
	body, _, err := c.Get(t.Context(), h, &md, &mqi.GMO{Version: 1, Options: mqi.MQGMO_SYNCPOINT}, 100)
	check(t, err)
	check(t, c.Put1(t.Context(), &mqi.OD{Version: 1, ObjectType: mqi.MQOT_Q, ObjectName: "SHARED"}, &md, &mqi.PMO{Version: 1, Options: mqi.MQPMO_SYNCPOINT}, body))
	check(t, c.SetState(store.TableMeta, stateKey, []byte("1")))
	return c.Commit(t.Context())
}

func TestFullStoreRefusesPutsAndRecoversByDraining(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const quota, size = 16 << 20, 400 << 10
	a, b := startPair(t, node.Config{QuotaBytes: quota})
	a.share("Q", "")
	writers := []*app{a.open(t, "Q", mq.Output), b.open(t, "Q", mq.Output)}
	accepted, err := -1, error(nil)
	for ; err == nil; err = writers[accepted%2].put(size) {
		accepted++
	}
	wantReason(t, err, mqi.MQRC_STORAGE_MEDIUM_FULL)
	usage, err := a.faults.Usage(t.Context())
	if err != nil || usage.Alarm || accepted*size >= quota || accepted*size < quota/4 {
		t.Fatalf("refused after %d messages at %+v: %v", accepted, usage, err)
	}
	equal(t, len(b.Drain("Q")), accepted)
	testnet.Eventually(t, "space", func() bool { return writers[0].put(5*size) == nil })
}

func TestMAXFSIZELimitsASharedQueue(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const size = 3 << 20
	a, b := startPair(t, node.Config{})
	a.share("Q", "MAXFSIZE(20)")
	first, second := a.open(t, "Q", mq.Output), b.open(t, "Q", mq.Output)
	for range 6 {
		check(t, first.put(size))
	}
	wantReason(t, first.put(size), mqi.MQRC_Q_SPACE_NOT_AVAILABLE)
	b.WaitFor("DISPLAY QSTATUS(Q) ALL", "CURFSIZE(19)", "CURMAXFS(20)")
	wantReason(t, second.put(size), mqi.MQRC_Q_SPACE_NOT_AVAILABLE)
	a.Get("Q")
	check(t, second.put(size))
}

func TestNoSpaceAlarmClearsItself(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{QuotaBytes: 16 << 20}, testnet.Options{})[0]
	a.share("Q", "")
	a.Put("Q", "kept")
	filler, written := strings.Repeat("x", 1<<20), 0
	testnet.Eventually(t, "a full database", func() bool { // the member replaces a client that answers slowly
		written++
		_, err := a.faults.etcd(t).Put(t.Context(), fmt.Sprint("foreign/", written), filler)
		return err == rpctypes.ErrNoSpace
	})
	testnet.Eventually(t, "the alarm", func() bool { return is(a.tryOpen(t, "Q", mq.Output), mqi.MQRC_STORAGE_MEDIUM_FULL) })
	a.Stop()
	a.startsDespiteASharedDefinition(t)
	a.Start()
	testnet.Eventually(t, "the deletion", func() bool {
		etcd, err := a.faults.Client()
		if err == nil {
			_, err = etcd.Delete(t.Context(), "foreign/", clientv3.WithPrefix())
		}
		return err == nil
	})
	c := a.Connect()
	testnet.Eventually(t, "space", func() bool { return c.Put1(t.Context(), "Q", persistent("new"), mq.PutOptions{}) == nil })
	wantTexts(t, a.Drain("Q"), "kept", "new")
}

func TestMaintenanceContinuesWhileWritesAreRefused(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	refuse := func(*txn) (*clientv3.TxnResponse, error) { return nil, rpctypes.ErrNoSpace }
	a.faults.onWrite.Store(&refuse)
	a.faults.full.Store(true)
	goal := a.faults.measured.Load() + 6
	testnet.Eventually(t, "further measurements", func() bool { return a.faults.measured.Load() >= goal })
}

// A member loses contact just after one write of a unit that needs several transactions, and restarts.
func TestInterruptedStagedUnitIsAtomic(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for step, key := range map[string]string{"claim": "/m/IN/", "body": "/b/OUT/", "decision": "/decision/"} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
			a.share("IN", "")
			a.share("OUT", "")
			a.Put("IN", "moved")
			mover := a.open(t, "IN", mq.InputShared)
			mover.move("DLQ")
			check(t, mover.Put1(t.Context(), "OUT", persistent(strings.Repeat("x", 1100<<10)), inUnit))
			a.faults.once(key, func(tx *txn) (*clientv3.TxnResponse, error) {
				tx.ctx = t.Context()
				_, _ = tx.apply()
				a.cutOff()
				return nil, errInjected
			})
			reason, want := mqi.RC(mqi.MQRC_BACKED_OUT), [3]int{1, 0, 0}
			if step == "decision" {
				reason, want = mqi.MQRC_CALL_INTERRUPTED, [3]int{0, 1, 1}
			}
			wantReason(t, mover.Commit(t.Context()), reason)
			a.Stop()
			a.reconnect()
			a.Start()
			waitJoined(t, a)
			waitNoKeys(t, a, "v/staging/")
			equal(t, [3]int{len(a.Drain("IN")), len(a.Drain("OUT")), len(a.Drain("DLQ"))}, want)
			waitNoKeys(t, a, "v/m/", "b/", "v/decision/")
		})
	}
}

func TestViewReloadsAfterCompaction(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share("Q", "")
	a.Put("Q", "gone", "kept")
	equal(t, b.Depth("Q"), 2)
	b.faults.cut.Store(true)
	(*b.faults.endWatch.Load())()
	a.Get("Q")
	a.Put("Q", "new")
	_, err := a.faults.etcd(t).Compact(t.Context(), a.service.Stats().Revision, clientv3.WithCompactPhysical())
	check(t, err)
	b.faults.cut.Store(false)
	waitJoined(t, b)
	wantTexts(t, b.Drain("Q"), "kept", "new")
}

func TestQuorumFollowsTheMembership(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	members := startGroup(t, 3, node.Config{}, testnet.Options{})
	a, b, c := members[0], members[1], members[2]
	a.share("Q", "")
	a.share(sharedXmitQ, "USAGE(XMITQ)")
	a.Put("Q", "kept")
	a.Stop()
	b.MQSC("ALTER QMGR IGQ(ENABLED)\nDEFINE QREMOTE(TO.A) RNAME(ANY) RQMNAME(QMG1)")
	b.Put("TO.A", "stranded")

	writer := b.open(t, "Q", mq.Output)
	c.Stop()
	b.clock.fast.Store(true)
	b.WaitFor("DISPLAY GROUP", "STATUS(UNKNOWN)", "AMQ8595W")
	wantReason(t, writer.put(1), mqi.MQRC_CF_NOT_AVAILABLE)
	b.clock.fast.Store(false)
	c.Start()
	waitJoined(t, b, c)

	// With two members left, the younger gives up its vote.
	waiting, err := node.Evict(t.Context(), c.config, a.Name)
	check(t, err)
	equal(t, waiting, 1)
	testnet.Eventually(t, "the evicted member's message", func() bool { return b.Depth("DLQ")+c.Depth("DLQ") == 1 })
	testnet.Eventually(t, "one voter and a learner", func() bool {
		list, err := b.faults.etcd(t).MemberList(t.Context())
		return err == nil && len(list.Members) == 2 && list.Members[0].IsLearner != list.Members[1].IsLearner
	})
	c.Stop()
	waitJoined(t, b)
	b.Put("Q", "alone")
	check(t, os.RemoveAll(c.config.Path("etcd")))
	c.Start()
	waitJoined(t, c)
	wantTexts(t, c.Drain("Q"), "kept", "alone")
	a.Start()
	a.WaitFor("DISPLAY GROUP", "evicted")
}
