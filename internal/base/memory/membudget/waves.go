package membudget

import (
	"iter"
	"runtime/metrics"
	"time"
)

// Waking every connection at once, as a stop does, needs a stack and some garbage for each. Near the limit there is no room for that.

// WaveSize is how many connections are woken together when memory is Short.
const WaveSize = 64

// Waves yields all items. While memory is Short, it lets the goroutines that one wave has woken run before it begins the next.
func Waves[T any](items iter.Seq[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		n := 0
		for item := range items {
			if n++; n%WaveSize == 0 && Short() {
				awaitCalm()
				Brake(0)
			}
			if !yield(item) {
				return
			}
		}
	}
}

// awaitCalm returns when few goroutines wait for a CPU, or after a time in any case.
func awaitCalm() {
	const poll, maxPolls, few = time.Millisecond, 50, 4
	waiting := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	for range maxPolls {
		time.Sleep(poll)
		metrics.Read(waiting)
		if waiting[0].Value.Uint64() <= few {
			return
		}
	}
}
