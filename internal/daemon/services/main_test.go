package services

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/leaks"
)

func TestMain(m *testing.M) { leaks.VerifyTestMain(m) }

// testTimeout only catches a hang.
const testTimeout = 2 * time.Minute

// eventually is testnet.Eventually, which this package cannot import.
func eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(testTimeout); !cond(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}
