package putbatch

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

var errFull = &mq.Error{Code: mq.Failed, Reason: mq.QFull}

// queue has room for so many messages, and for one more after each interval.
func queue(room int, interval time.Duration) Send {
	began, depth := time.Now(), 0
	return func(_ context.Context, messages []mq.Message) (results []error) {
		for range messages {
			if depth >= room+int(time.Since(began)/interval) {
				return append(results, errFull)
			}
			depth, results = depth+1, append(results, nil)
		}
		return results
	}
}

func TestPutWaitsOnlyForAConsumerThatItMayHaveOvertaken(t *testing.T) {
	for name, c := range map[string]struct {
		room     int
		interval time.Duration
		put      int
		waits    time.Duration
	}{
		"consumer":         {100, time.Millisecond, 5000, 4900 * time.Millisecond},
		"no consumer":      {3000, time.Hour, 3000, maxGrace},
		"full from before": {3, time.Hour, 3, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, began := Putter{Send: queue(c.room, c.interval)}, time.Now()
			n, err := p.Put(t.Context(), make([]mq.Message, 5000))
			if n != c.put || Full(err) != (n < 5000) || time.Since(began) != c.waits {
				t.Errorf("%s: put %d in %v: %v", name, n, time.Since(began), err)
			}
		})
	}
}

func TestPutsAreSingleAfterAGap(t *testing.T) {
	var sizes []int
	p := Putter{Send: func(_ context.Context, messages []mq.Message) []error {
		sizes = append(sizes, len(messages))
		return []error{&mq.Error{Code: mq.Warning}, errFull, nil}[:len(messages)]
	}}
	if n, err := p.Put(t.Context(), make([]mq.Message, 3)); n != 1 || !errors.As(err, new(Gap)) || !Full(err) {
		t.Errorf("put %d: %v", n, err)
	}
	if n, err := p.Put(t.Context(), make([]mq.Message, 3)); n != 3 || err != nil || !slices.Equal(sizes, []int{3, 1, 1, 1}) {
		t.Errorf("put %d in parts of %v: %v", n, sizes, err)
	}
}
