package clock

import (
	"context"
	"time"
)

// Sleep waits until d has passed or ctx ends. It returns false if ctx has ended.
func Sleep(ctx context.Context, clk Clock, d time.Duration) bool {
	select {
	case <-clk.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
