package apply_test

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// The alias and the remote queues trade their parts, so X leads to XMITQ A before and after, and to B in between.
func TestClientThatOpensForEachMessageMeetsNoHalfOfAChange(t *testing.T) {
	n := start(t)
	script := func(round int) string {
		return fmt.Sprintf(`DEFINE QLOCAL(A) USAGE(XMITQ) MAXDEPTH(999999); DEFINE QLOCAL(B) USAGE(XMITQ)
DEFINE QALIAS(X) TARGET(R%d); DEFINE QREMOTE(R%[1]d) RNAME(Q) RQMNAME(A); DEFINE QREMOTE(R%d) RNAME(Q) RQMNAME(B)
DEFINE QALIAS(Y) TARGET(R%[2]d)`, round%2, 1-round%2)
	}
	mustApply(t, n, script(0), false)
	c, sent := n.Connect(), 0
	var stop atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for ; !stop.Load(); time.Sleep(2 * time.Millisecond) {
			q, err := c.Open(t.Context(), "X", mq.Output)
			if err == nil {
				err = errors.Join(q.Put(t.Context(), mq.NewText(strconv.Itoa(sent)), mq.PutOptions{}), q.Close(t.Context()))
			}
			if err != nil {
				t.Error(err)
				return
			}
			sent++
		}
	})
	reader := n.Connect()
	running.Go(func() { // its handle must not make the second alias fail
		for ; !stop.Load(); time.Sleep(2 * time.Millisecond) {
			q, err := reader.Open(t.Context(), "Y", mq.InquireMode)
			if err == nil {
				err = q.Close(t.Context())
			}
			if err != nil {
				t.Error(err)
				return
			}
		}
	})
	for round := range testnet.Rounds(t, 10, 100) {
		testnet.Eventually(t, "an apply that finds the alias closed", func() bool {
			r := n.Apply(script(round+1), apply.Run, false)
			if r.Failed() && r.Done() > 0 {
				t.Error(r.Text())
			}
			return !r.Failed()
		})
	}
	stop.Store(true)
	running.Wait()
	if a, b := n.Depth("A"), n.Depth("B"); a != sent || b != 0 {
		t.Errorf("of %d messages, A has %d and B %d", sent, a, b)
	}
}
