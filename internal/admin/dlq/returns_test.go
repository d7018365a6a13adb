package dlq_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// bounce runs the handler while the reader of queue A dead-letters whatever arrives. It returns the times of the arrivals.
func (r *deadRig) bounce(rules string) (times []time.Time) {
	r.T.Helper()
	ctx, cancel := context.WithCancel(bg)
	defer cancel()
	a := r.openQ("A", inOut)
	err := runHandler(ctx, r.Manager, rules, func(text string) {
		r.said = append(r.said, text)
		switch {
		case len(times) > 20 || strings.Contains(text, "left on the queue") || strings.Contains(text, "put on KEPT"):
			cancel()
		case strings.Contains(text, "put on A"):
			times = append(times, r.Clock.Now())
			body, md := r.get(a)
			wantRC(r.T, qmgrtest.Dispose(r.c, &md, []byte(body), "A", "", mqi.MQRC_BACKOUT_THRESHOLD_REACHED, false), 0)
		}
	})
	if ctx.Err() == nil {
		wantRC(r.T, err, 0)
	}
	return times
}

func TestReturnedMessageCountsAsAnAttempt(t *testing.T) {
	for _, c := range []struct {
		rules, endsOn string
		attempts      int
	}{
		{"ACTION(RETRY)", "DLQ", 1},
		{"WAIT(NO)\nACTION(RETRY)", "DLQ", 1},
		{"ACTION(FWD) FWDQ(&DESTQ) HEADER(NO)", "DLQ", 1},
		{"RETRYINT(0)\nACTION(RETRY) RETRY(3)\nACTION(FWD) FWDQ(KEPT)", "KEPT", 3},
		{"REASON(MQRC_BACKOUT_THRESHOLD_REACHED) ACTION(IGNORE)\nACTION(RETRY)\nACTION(DISCARD)", "DLQ", 1},
	} {
		r := newDeadRig(t)
		r.bury("x", "A", mqi.MQRC_Q_FULL)
		if got := len(r.bounce(c.rules)); got != c.attempts {
			t.Errorf("%s: %d attempts, want %d", c.rules, got, c.attempts)
		}
		r.wantDepths(map[string]int{c.endsOn: 1})
	}
}

func TestReturnedMessageWaitsForRetryInt(t *testing.T) {
	r := newDeadRig(t)
	r.bury("x", "A", mqi.MQRC_Q_FULL)
	ended := make(chan []time.Time, 1)
	go func() { ended <- r.bounce("RETRYINT(100)\nACTION(RETRY) RETRY(2)") }()
	began := r.Clock.Now()
	for {
		select {
		case times := <-ended:
			if len(times) != 2 || times[1].Sub(began) < 100*time.Second {
				t.Errorf("began at %v, and retried at %v", began, times)
			}
			return
		case <-time.After(time.Millisecond):
			r.Clock.Advance(time.Second)
		}
	}
}

func TestEqualMessagesAreAllRetried(t *testing.T) {
	r := newDeadRig(t)
	for _, text := range []string{"x", "x", "y", "x"} {
		for _, queue := range []string{"A", "B"} {
			r.bury(text, queue, mqi.MQRC_Q_FULL, func(md *mqi.MD) { md.MsgID = mqi.ID{1} })
		}
	}
	r.handle("ACTION(RETRY)")
	r.wantDepths(map[string]int{"DLQ": 0, "A": 4, "B": 4})
}
