package group_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// maxBacklog keeps producers from outrunning consumers on a slow machine.
const maxBacklog = 8

func (h *history) produce(a *app) error {
	e := event{action: put, start: h.now()}
	e.message = fmt.Sprint("m", e.start)
	padding := 0
	if e.start%151 == 0 {
		padding = 1100 << 10 // too large for one etcd transaction
	}
	err := a.send(persistent(e.message + strings.Repeat(" ", padding)))
	if h.record(e, err); err == nil {
		h.backlog.Add(1)
	}
	return err
}

func (h *history) consume(a *app) error {
	ctx, e := a.t.Context(), event{action: get, start: h.now()}
	m, err := a.q.Get(ctx, mq.GetOptions{Syncpoint: true})
	if err != nil {
		if e.action = lostGet; is(err, mqi.MQRC_NO_MSG_AVAILABLE) {
			e.action = pass
		}
		h.record(e, nil)
		return err
	}
	h.backlog.Add(-1)
	e.message = strings.TrimSpace(string(m.Body))
	e.receipt = fmt.Sprint(e.message, "@", e.start)
	h.record(e, nil)
	if err := a.Put1(ctx, "RECEIPTS", persistent(e.receipt), inUnit); err != nil {
		return err
	}
	e.action, e.start = commit, h.now()
	err = a.Commit(ctx)
	h.record(e, err)
	return err
}

var reconnectAfter = []mqi.RC{mqi.MQRC_CONNECTION_BROKEN, mqi.MQRC_CF_NOT_AVAILABLE, mqi.MQRC_Q_MGR_QUIESCING, mqi.MQRC_Q_MGR_STOPPING}

// repeat runs a step until stop ends, and reconnects when the member was killed.
func (m *member) repeat(stop context.Context, t *testing.T, step func(*app) error) {
	m.repeatOn(stop, t, "WORK", mq.InputShared|mq.Output, step)
}

func (m *member) repeatOn(stop context.Context, t *testing.T, queue string, mode mq.OpenMode, step func(*app) error) {
	for ; stop.Err() == nil; time.Sleep(50 * time.Millisecond) {
		c, err := m.TryConnect(t.Context())
		if err != nil {
			continue
		}
		q, err := c.Open(t.Context(), queue, mode)
		for err == nil && stop.Err() == nil {
			switch err = step(&app{c, t, q}); {
			case refused(err), is(err, mqi.MQRC_CALL_INTERRUPTED):
				err = nil
				time.Sleep(25 * time.Millisecond)
			}
		}
		if err != nil && !slices.ContainsFunc(reconnectAfter, func(rc mqi.RC) bool { return is(err, rc) }) && stop.Err() == nil {
			t.Errorf("%s: undocumented failure: %v", m.Name, err)
		}
		c.Close()
	}
}

func defineWork(m *member) {
	m.share("WORK", "")
	m.MQSC("DEFINE QLOCAL(RECEIPTS) QSGDISP(GROUP) MAXDEPTH(999999)")
}

func receiptsOf(members ...*member) []string { return drainAll("RECEIPTS", members...) }

func drainAll(queue string, members ...*member) (texts []string) {
	for _, m := range members {
		m.WaitFor("DISPLAY QSTATUS("+queue+") UNCOM", "UNCOM(NO)")
		texts = append(texts, m.Drain(queue)...)
	}
	return texts
}

// runHistory runs a producer and a consumer on each member across a fault, and checks what they saw.
// The fault calls progress to wait until the group has moved more messages.
func runHistory(t *testing.T, members []*member, fault func(progress func())) (messages int) {
	var h history
	var consumed atomic.Int64
	var producers, consumers sync.WaitGroup
	consuming, stopConsumers := context.WithCancel(t.Context())
	producing, stopProducers := context.WithCancel(consuming)
	defer producers.Wait()
	defer consumers.Wait()
	defer stopConsumers()
	defer stopProducers()
	for _, m := range members {
		producers.Go(func() {
			m.repeat(producing, t, func(a *app) error {
				if time.Sleep(15 * time.Millisecond); h.backlog.Load() >= maxBacklog {
					return nil
				}
				return h.produce(a)
			})
		})
		consumers.Go(func() {
			m.repeat(consuming, t, func(a *app) (err error) {
				if err = h.consume(a); err == nil {
					consumed.Add(1)
				}
				return err
			})
		})
	}
	progress := func() {
		goal := consumed.Load() + 8
		testnet.Eventually(t, "progress", func() bool { return consumed.Load() >= goal })
	}
	progress()
	fault(progress)
	waitJoined(t, members...)
	progress()
	stopProducers()
	producers.Wait()
	for _, m := range append(members, members...) { // twice: a put that was in doubt on one member may arrive late
		m.WaitFor("DISPLAY QSTATUS(WORK) ALL", "CURDEPTH(0)", "UNCOM(NO)")
	}
	stopConsumers()
	consumers.Wait()
	receipts := receiptsOf(members...)
	check(t, h.check(receipts))
	return len(receipts)
}

// A commit is delayed until its member has lost its lease and another member has consumed the message.
func TestHistoryCheckFailsWithoutTheFence(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	defineWork(a)
	for _, unfenced := range []bool{false, true} {
		var h history
		waitJoined(t, b)
		fast, slow := a.open(t, "WORK", mq.InputShared|mq.Output), b.open(t, "WORK", mq.InputShared)
		check(t, h.produce(fast))
		sent, resume, done := make(chan bool), make(chan bool), make(chan error)
		b.faults.unfenced.Store(unfenced)
		b.faults.once("/decision/", func(tx *txn) (*clientv3.TxnResponse, error) {
			close(sent)
			<-resume
			return tx.apply()
		})
		go func() { done <- h.consume(slow) }()
		<-sent
		b.expireLease(t)
		testnet.Eventually(t, "peer recovery", func() bool { return h.consume(fast) == nil })
		close(resume)
		<-done
		if err := h.check(receiptsOf(a, b)); (err != nil) != unfenced {
			t.Fatalf("fence removed: %v; check: %v", unfenced, err)
		}
	}
}
