package console

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	sampleInterval = time.Minute
	maxSamples     = 24 * 60
)

// Sample is a time in Unix milliseconds and a value.
type Sample [2]int64

// History keeps the last day of a number in memory. The zero value is empty.
type History struct {
	mu      invariants.Mutex
	samples []Sample
}

// Record samples a value every minute until ctx ends.
func (h *History) Record(ctx context.Context, clk clock.Clock, value func() int) {
	every(ctx, clk, sampleInterval, func() { h.add(Sample{clk.Now().UnixMilli(), int64(value())}) })
}

// every calls sample now and after each interval, until ctx ends.
func every(ctx context.Context, clk clock.Clock, interval time.Duration, sample func()) {
	for {
		sample()
		select {
		case <-ctx.Done():
			return
		case <-clk.After(interval):
		}
	}
}

func (h *History) add(s Sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.samples = append(h.samples, s); len(h.samples) > maxSamples {
		h.samples = h.samples[1:]
	}
}

// Samples returns a copy, oldest first.
func (h *History) Samples() []Sample {
	h.mu.Lock()
	defer h.mu.Unlock()
	return append([]Sample{}, h.samples...)
}
