package dlq_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestActionsShareACommitAndKeepTheirOutcomes(t *testing.T) {
	for maxUncommitted, together := range map[int]int{10_000: 90, 6: 3} {
		r := newDeadRig(t)
		for i := range 250 {
			r.bury(strconv.Itoa(i), map[bool]string{true: "NONE", false: "A"}[i%10 == 9], mqi.MQRC_Q_FULL)
		}
		r.OK("ALTER QMGR MAXUMSGS(" + strconv.Itoa(maxUncommitted) + ")")
		first := 0
		wantRC(t, runHandler(bg, r.Manager, "WAIT(NO)\nACTION(RETRY)", func(text string) {
			if first == 0 && strings.Contains(text, "put on A") {
				first = r.depth("A")
			}
		}), 0)
		if first != together {
			t.Errorf("MAXUMSGS(%d): the first commit had %d messages, want %d", maxUncommitted, first, together)
		}
		r.wantDepths(map[string]int{"A": 225, "DLQ": 25})
		retried, left := r.openQ("A", inOut), r.openQ("DLQ", inOut)
		for i := range 250 {
			if i%10 == 9 {
				if _, md := r.get(left); md.BackoutCount != 1 {
					t.Errorf("message %d has the backout count %d", i, md.BackoutCount)
				}
			} else if text, md := r.get(retried); text != strconv.Itoa(i) || md.BackoutCount != 0 {
				t.Fatalf("message %d is %q, with the backout count %d", i, text, md.BackoutCount)
			}
		}
	}
}

// A batch fills the queue before its consumer can see any message. That must not send the next one to the following rule.
func TestBatchWaitsForAConsumerThatItHasOvertaken(t *testing.T) {
	r := newDeadRig(t)
	r.OK("ALTER QLOCAL(A) MAXDEPTH(20)")
	for range 21 {
		r.bury("a", "A", mqi.MQRC_Q_FULL)
	}
	consumer, done := r.openQ("A", inOut), make(chan error)
	go func() { done <- r.run(bg, "WAIT(NO)\nACTION(RETRY)\nACTION(DISCARD)") }()
	for !r.Clock.Waits(r.Clock.Now().Add(10 * time.Millisecond)) {
		select {
		case err := <-done:
			t.Fatalf("the handler has not waited: %v\n%q", err, r.said)
		case <-time.After(time.Millisecond):
		}
	}
	r.get(consumer)
	r.Clock.Advance(10 * time.Millisecond)
	wantRC(t, <-done, 0)
	r.wantDepths(map[string]int{"A": 20, "DLQ": 0})
}

// Each refused put commits the batch, so no sync is saved and no consumer overtaken.
func TestBatchDoesNotWaitForAQueueThatStaysFull(t *testing.T) {
	r := newDeadRig(t)
	r.OK("ALTER QLOCAL(A) MAXDEPTH(0)")
	for range 50 {
		r.bury("a", "A", mqi.MQRC_Q_FULL)
	}
	done := make(chan error, 1)
	go func() { done <- r.run(t.Context(), "WAIT(NO)\nACTION(RETRY)\nACTION(DISCARD)") }()
	for !r.Clock.Waits(r.Clock.Now().Add(10 * time.Millisecond)) {
		select {
		case err := <-done:
			wantRC(t, err, 0)
			r.wantDepths(map[string]int{"A": 0, "DLQ": 0})
			return
		case <-time.After(time.Millisecond):
		}
	}
	t.Fatal("the handler waits")
}
