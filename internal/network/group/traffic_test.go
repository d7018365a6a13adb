package group_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// ledger checks that each accepted message arrives exactly once.
type ledger struct {
	mu         sync.Mutex
	numbered   int
	certain    map[string]bool // false if the put was not answered
	arrived    []string
	unanswered int // gets outside syncpoint, each of which may have taken a message
}

func (l *ledger) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// refused reports whether a call is known to have had no effect.
func refused(err error) bool {
	return is(err, mqi.MQRC_CF_NOT_AVAILABLE) || is(err, mqi.MQRC_BACKED_OUT) || is(err, mqi.MQRC_STORAGE_MEDIUM_FULL) ||
		is(err, mqi.MQRC_Q_FULL) || is(err, mqi.MQRC_NO_MSG_AVAILABLE)
}

// send puts n messages in one unit of work.
func (l *ledger) send(a *app, n int) error {
	texts := make([]string, n)
	for i := range texts {
		l.locked(func() { l.numbered++; texts[i] = fmt.Sprintf("%08d", l.numbered) })
		if err := a.q.Put(a.t.Context(), persistent(texts[i]), inUnit); err != nil {
			return cmp.Or(a.Backout(a.t.Context()), err)
		}
	}
	err := a.Commit(a.t.Context())
	for i := 0; i < n && !refused(err); i++ {
		l.locked(func() { l.certain[texts[i]] = err == nil })
	}
	return err
}

// consume gets one message without a claim, then moves a batch to the queue DONE.
func (l *ledger) consume(a *app) error {
	ctx := a.t.Context()
	m, err := a.q.Get(ctx, mq.GetOptions{})
	l.locked(func() {
		if err == nil {
			l.arrived = append(l.arrived, string(m.Body))
		} else if !refused(err) {
			l.unanswered++
		}
	})
	for i := 0; i < 8 && err == nil; i++ {
		if m, err = a.q.Get(ctx, mq.GetOptions{Syncpoint: true}); err == nil {
			err = a.Put1(ctx, "DONE", m, inUnit)
		}
	}
	if err != nil && !is(err, mqi.MQRC_NO_MSG_AVAILABLE) {
		return cmp.Or(a.Backout(ctx), err)
	}
	return cmp.Or(a.Commit(ctx), err)
}

func (l *ledger) check(arrived []string) error {
	missing := maps.Clone(l.certain)
	for _, text := range slices.Concat(l.arrived, arrived) {
		if _, sent := missing[text]; !sent {
			return fmt.Errorf("message %s arrived twice, or after its put was refused", text)
		}
		delete(missing, text)
	}
	if maps.DeleteFunc(missing, func(_ string, certain bool) bool { return !certain }); len(missing) > l.unanswered {
		return fmt.Errorf("these messages are lost: %v", missing)
	}
	return nil
}

func newLedger() *ledger { return &ledger{certain: map[string]bool{}} }

// defineTraffic gives each member a queue NEXT that leads through the group to INBOX on the next one.
func defineTraffic(members ...*member) {
	members[0].share("BULK", "MAXDEPTH(40)")
	members[0].share(sharedXmitQ, "USAGE(XMITQ)")
	for i, m := range members {
		m.MQSC(`ALTER QMGR IGQ(ENABLED)
DEFINE QLOCAL(INBOX) MAXDEPTH(999999)
DEFINE QLOCAL(DONE) MAXDEPTH(999999)
DEFINE QREMOTE(NEXT) RNAME(INBOX) RQMNAME(%s)`, members[(i+1)%len(members)].Name)
	}
}

// withTraffic runs intra-group messages, batched gets and gets outside syncpoint while it calls during, and checks them.
func withTraffic(t *testing.T, members []*member, during func()) (messages int) {
	var producers, consumers sync.WaitGroup
	consuming, stopConsumers := context.WithCancel(t.Context())
	producing, stopProducers := context.WithCancel(consuming)
	defer func() { stopProducers(); stopConsumers(); producers.Wait(); consumers.Wait() }()
	produce := func(m *member, queue string, l *ledger, n int, pause time.Duration) {
		producers.Go(func() {
			m.repeatOn(producing, t, queue, mq.Output, func(a *app) error { time.Sleep(pause); return l.send(a, n) })
		})
	}
	bulk, routes := newLedger(), make([]*ledger, len(members))
	for i, m := range members {
		routes[i] = newLedger()
		produce(m, "NEXT", routes[i], 1, 60*time.Millisecond)
		produce(m, "BULK", bulk, 12, 400*time.Millisecond)
		consumers.Go(func() {
			m.repeatOn(consuming, t, "BULK", mq.InputShared, func(a *app) error { time.Sleep(150 * time.Millisecond); return bulk.consume(a) })
		})
	}
	during()
	stopProducers()
	producers.Wait()
	for _, m := range append(members, members...) {
		testnet.Eventually(t, "empty shared queues", func() bool {
			out, _ := m.TryMQSC("DISPLAY QSTATUS(BULK) CURDEPTH\nDISPLAY QSTATUS(" + sharedXmitQ + ") CURDEPTH")
			return strings.Count(out, "CURDEPTH(0)") == 2 && !strings.Contains(out, "AMQ8595W")
		})
	}
	stopConsumers()
	consumers.Wait()
	check(t, bulk.check(drainAll("DONE", members...)))
	for i, route := range routes {
		arrived := drainAll("INBOX", members[(i+1)%len(members)])
		check(t, route.check(arrived))
		equal(t, slices.IsSorted(arrived), true)
		messages += len(arrived)
	}
	return messages + len(bulk.certain)
}

// The target stops after it has delivered a message, and before the group has deleted it.
func TestHistoryCheckFailsWithoutReceipts(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	defineTraffic(a, b)
	setDirect(t, direct.Off, a, b)
	for _, removed := range []bool{false, true} {
		route, sender := newLedger(), a.open(t, "NEXT", mq.Output)
		refuse := func(*txn) (*clientv3.TxnResponse, error) { return nil, errInjected }
		b.faults.onWrite.Store(&refuse)
		check(t, route.send(sender, 1))
		b.WaitDepth("INBOX", 1)
		receipts, err := b.service.Manager().Receipts()
		check(t, err)
		if equal(t, len(receipts), 1); removed {
			b.service.Manager().DropReceipts([]backend.Ref{receipts[0].Ref})
		}
		b.Stop()
		b.faults.onWrite.Store(nil)
		b.Start()
		a.WaitDepth(sharedXmitQ, 0)
		if err := route.check(drainAll("INBOX", b)); (err != nil) != removed {
			t.Fatalf("receipts removed: %v; check: %v", removed, err)
		}
		testnet.Eventually(t, "the end of the receipts", func() bool { left, err := b.service.Manager().Receipts(); return err == nil && left == nil })
	}
}
