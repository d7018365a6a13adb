// Package stagger tries the addresses of a list in order, without waiting out one that is silent. A host that has lost power refuses
// nothing, so a caller would otherwise spend its whole timeout there.
package stagger

import (
	"context"
	"iter"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// Delay is how long an address has to itself. Its attempt goes on after that, so a slow one can still succeed.
const Delay = 3 * time.Second

// Result is the outcome of one attempt.
type Result[T any] struct {
	Index int
	Value T
	Err   error

	quick bool // it ended within Delay
}

// Attempts calls try for the indexes from 0 to n-1, each in a goroutine, and yields the results as they come. The next attempt starts
// when the loop continues, or after Delay. While one is silent, those that failed at once are repeated, because another instance may
// have taken over since. When the loop ends, the remaining attempts are cancelled and awaited, and discard gets what they produce.
func Attempts[T any](ctx context.Context, clk clock.Clock, n int, try func(context.Context, int) (T, error), discard func(T)) iter.Seq[Result[T]] {
	return func(yield func(Result[T]) bool) {
		ctx, cancel := context.WithCancel(ctx)
		results, pending := make(chan Result[T], n), 0
		defer func() {
			for cancel(); pending > 0; pending-- {
				if r := <-results; r.Err == nil {
					discard(r.Value)
				}
			}
		}()
		start := func(i int) {
			pending++
			go func() {
				began := clk.Now()
				value, err := try(ctx, i)
				results <- Result[T]{i, value, err, clk.Now().Sub(began) < Delay}
			}()
		}
		var failed []int
		for next := 0; next < n || pending > 0; {
			if next < n {
				start(next)
				next++
			}
			var late <-chan time.Time
			if next < n || len(failed) > 0 {
				late = clk.After(Delay)
			}
			select {
			case r := <-results:
				if pending--; !yield(r) {
					return
				}
				if r.Err != nil && r.quick {
					failed = append(failed, r.Index)
				}
			case <-late:
				if next == n {
					for _, i := range failed {
						start(i)
					}
					failed = nil
				}
			}
		}
	}
}
