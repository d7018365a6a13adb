package diagnose

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

func TestTopWaitsLongerForASlowQueueManager(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var needed time.Duration
		fetch := withTimeout(func(ctx context.Context) (*api.Top, error) {
			select {
			case <-time.After(needed * time.Second):
			case <-ctx.Done():
			}
			return nil, ctx.Err()
		}, screenTimeout)
		for i, c := range []struct{ needed, waited time.Duration }{{12, 5}, {12, 10}, {12, 12}, {99, 24}, {99, 30}, {1, 1}, {99, 5}} {
			needed = c.needed
			began := time.Now()
			if _, err := fetch(t.Context()); time.Since(began) != c.waited*time.Second || (err == nil) != (c.waited == c.needed) {
				t.Errorf("call %d took %v: %v", i, time.Since(began), err)
			}
		}
	})
}
