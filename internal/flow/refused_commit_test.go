package flow_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

// refusingStore refuses one persistent unit of work each time that it is armed.
type refusingStore struct {
	store.Store
	armed atomic.Bool
}

type refusedTicket struct{ store.Ticket }

func (refusedTicket) Wait(context.Context) error { return store.ErrFull }

func (s *refusingStore) Submit(tx *store.Tx) store.Ticket {
	if tx.Persistent() && s.armed.Swap(false) {
		return refusedTicket{}
	}
	return s.Store.Submit(tx)
}

func TestRefusedCommitKeepsTheConsumedInput(t *testing.T) {
	scenario(t, "only the output is under syncpoint", func(r *rig) {
		disk := &refusingStore{Store: r.store}
		r.store = disk
		r.restart()
		r.module("COMPUTE", "M", "SET OutputRoot = InputRoot; SET Environment.s = SLEEP(1000);")
		r.flow("F", simple, "IN MQINPUT QNAME(F.IN) TRANMODE(NO); OUT MQOUTPUT QNAME(O.OUT) TRANMODE(YES)")
		r.put("F.IN", "sound")
		disk.armed.Store(true)
		r.pass(5)
		r.want("O.OUT")
		r.want("BO", "sound")
	})
}

func TestTimeoutWaitsForAReplyThatAFullDiskRefused(t *testing.T) {
	scenario(t, "three times", func(r *rig) {
		disk := &refusingStore{Store: r.store}
		r.store = disk
		r.restart()
		r.pair(4, 0)
		r.start()
		r.mqsc("STOP FLOW(FI)")
		r.reply("A")
		disk.armed.Store(true)
		r.mqsc("START FLOW(FI)")
		for _, pause := range []float64{1, 2} {
			disk.armed.Store(true)
			r.pass(pause)
		}
		r.pass(10)
		r.want("O.TMO", "A=a")
	})
}
