package group_test

import (
	"context"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestDeliveredMessageCannotBeGotFromTheTransmissionQueue(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	defineTraffic(a, b)
	stall := func(*txn) (*clientv3.TxnResponse, error) { return nil, errInjected }
	b.faults.onWrite.Store(&stall)
	a.Put("NEXT", "delivered")
	equal(t, string(b.Get("INBOX").Body), "delivered")
	b.faults.cut.Store(true)
	_, err := a.faults.etcd(t).Delete(t.Context(), "qsg/QSG1/v/active/"+b.Name)
	check(t, err)
	wantReason(t, a.tryOpen(t, sharedXmitQ, mq.InputShared), mqi.MQRC_OBJECT_IN_USE)
	check(t, a.tryOpen(t, sharedXmitQ, mq.BrowseMode))

	b.faults.onWrite.Store(nil)
	b.faults.cut.Store(false)
	a.WaitDepth(sharedXmitQ, 0)
	waitJoined(t, b)
	wantTexts(t, append(a.Drain(sharedXmitQ), b.Drain("INBOX")...))

	// A member that stopped cleanly has delivered none of its waiting messages.
	testnet.Eventually(t, "a clean stop", func() bool {
		b.Stop()
		resp, err := a.faults.etcd(t).Get(t.Context(), "qsg/QSG1/v/receipts/"+b.Name)
		if check(t, err); resp.Count > 0 { // etcd did not answer in time
			b.Start()
			waitJoined(t, b)
		}
		return resp.Count == 0
	})
	a.Put("NEXT", "waiting")
	equal(t, len(a.Drain(sharedXmitQ)), 1)
}

// A reader's registration lapses with its member's lease, and the agents then deliver first again.
func TestReaderThatLostItsLeaseGetsNoDeliveredMessage(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	members := startGroup(t, 3, node.Config{}, testnet.Options{})
	a, b, c := members[0], members[1], members[2]
	waitVoting(t, members...)
	defineTraffic(members...)
	fail := func(m *member) {
		m.faults.cut.Store(true)
		testnet.Eventually(t, "the end of the lease", func() bool {
			_, err := a.faults.etcd(t).Delete(t.Context(), "qsg/QSG1/v/active/"+m.Name)
			return err == nil && a.service.Entry(sharing.Active, m.Name).Revision == 0
		})
	}
	reader := c.open(t, sharedXmitQ, mq.InputShared)
	fail(c)
	stall := func(*txn) (*clientv3.TxnResponse, error) { return nil, errInjected }
	b.faults.onWrite.Store(&stall)
	a.Put("NEXT", "delivered")
	equal(t, string(b.Get("INBOX").Body), "delivered")
	fail(b)
	c.faults.cut.Store(false)
	testnet.Eventually(t, "the refusal", func() bool {
		err := reader.tryGet(mq.GetOptions{})
		if err == nil {
			t.Fatal("the reader got a message that had been delivered")
		}
		return is(err, mqi.MQRC_OBJECT_IN_USE)
	})
	b.faults.onWrite.Store(nil)
	b.faults.cut.Store(false)
}

// A message for a shared queue makes the agent's commit depend on etcd, which answers other requests again first.
func TestAgentWaitsForTheOutcomeOfItsBatch(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	defineTraffic(a, b)
	a.share("SHARED", "")
	a.MQSC("DEFINE QREMOTE(OUT) RNAME(SHARED) RQMNAME(%s)", b.Name)
	sent := make(chan bool)
	held, resume := context.WithCancel(t.Context())
	defer resume()
	b.faults.once("/m/SHARED/", func(tx *txn) (*clientv3.TxnResponse, error) {
		close(sent)
		<-held.Done()
		return tx.apply()
	})
	sender := a.open(t, "NEXT", mq.Output)
	check(t, sender.q.Put(t.Context(), persistent("first"), inUnit))
	check(t, sender.Put1(t.Context(), "OUT", persistent("shared"), inUnit))
	check(t, sender.Commit(t.Context()))
	<-sent
	b.clock.fast.Store(true) // until the commit has given 2549
	testnet.Eventually(t, "several leases", func() bool { return b.clock.ahead.Load() > int64(4*longLease*time.Second) })
	b.clock.fast.Store(false)
	check(t, sender.send(persistent("second")))
	wantReason(t, b.open(t, "INBOX", mq.InputShared).tryGet(mq.GetOptions{Wait: 3 * time.Second}), mqi.MQRC_NO_MSG_AVAILABLE)
	resume()
	wantTexts(t, []string{string(b.Get("INBOX").Body), string(b.Get("INBOX").Body)}, "first", "second")
}
