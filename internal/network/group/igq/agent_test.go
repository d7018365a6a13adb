package igq

import (
	"testing"
	"time"
)

func TestTenShortRetriesPrecedeTheLongOnes(t *testing.T) {
	for failures, want := range map[int64]time.Duration{1: time.Minute, 10: time.Minute, 11: 20 * time.Minute} {
		if got := retryInterval(failures); got != want {
			t.Errorf("after %d failures: %v, want %v", failures, got, want)
		}
	}
}
