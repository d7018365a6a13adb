// Package load sends numbered messages at a given pace, and counts what arrives. It knows no protocol: the caller puts and gets.
// qmgrd bench uses all of it, and the module bench uses Pace for every server that it measures.
package load

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Pace says how many producers send, how fast and for how long.
type Pace struct {
	Producers int
	Batch     int           // messages in each send; at least 1
	Duration  time.Duration // after which no further send begins
	Count     int64         // messages of all producers together; 0 for no limit
	Rate      float64       // messages a second of all producers together; 0 for no limit
}

// A SendFunc sends n messages for a producer. due is zero without a rate. sending ends when no further send is to begin.
type SendFunc func(sending context.Context, producer, n int, due time.Time) error

// Drive calls send in a goroutine for each producer, until the duration or the count is reached, ctx ends or a send fails.
// With a rate, a batch is due when its last message is, so the sends are never ahead of the rate.
func (p Pace) Drive(ctx context.Context, send SendFunc) error {
	if p.Rate > 0 {
		fitting := int64(min(max(p.Rate*p.Duration.Seconds(), 1), 1<<62))
		p.Count = min(cmp.Or(p.Count, fitting), fitting)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var claimed atomic.Int64
	var producers sync.WaitGroup
	var failure error
	var failed sync.Once
	start := time.Now()
	for producer := range p.Producers {
		producers.Go(func() {
			if err := p.produce(ctx, start, &claimed, producer, send); err != nil {
				failed.Do(func() { failure = err })
				stop()
			}
		})
	}
	producers.Wait()
	return failure
}

func (p Pace) produce(ctx context.Context, start time.Time, claimed *atomic.Int64, producer int, send SendFunc) error {
	var due time.Time
	for ctx.Err() == nil {
		n := int64(p.Batch)
		before := claimed.Add(n) - n
		if p.Count > 0 {
			n = min(n, p.Count-before)
		}
		if n <= 0 || before > 0 && time.Since(start) >= p.Duration {
			return nil
		}
		if p.Rate > 0 {
			seconds := min(float64(before+n)/p.Rate, p.Duration.Seconds())
			// A timer can fire a millisecond late. That is no delay of the server, so nothing is due before the producer has woken.
			if next := start.Add(time.Duration(seconds * float64(time.Second))); next.After(time.Now()) {
				if !Sleep(ctx, time.Until(next)) {
					return nil
				}
				due = time.Now()
			} else if next.After(due) {
				due = next
			}
		}
		if err := send(ctx, producer, int(n), due); err != nil {
			return err
		}
	}
	return nil
}

// Sleep pauses, and reports whether it did so for the whole time.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
