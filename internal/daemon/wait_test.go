package daemon

import (
	"testing"
	"time"
)

// testTimeout bounds every wait. It only catches a hang, so it is long enough for an overloaded machine.
const testTimeout = 2 * time.Minute

func receive[T any](t *testing.T, what string, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(testTimeout):
		t.Fatalf("timed out waiting for %s", what)
	}
	return value
}
