package qmgr

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

// bothWays runs a test with the production tuning and without any. The test passes tuning to newRig.
func bothWays(t *testing.T, test func(t *testing.T, tuning rigOption)) {
	t.Run("tuned", func(t *testing.T) { test(t, func(*rig) {}) })
	t.Run("plain", func(t *testing.T) { test(t, plain) })
}

// testSeed returns QMGRD_SEED, or a fixed seed.
func testSeed() uint64 {
	n, _ := strconv.ParseUint(os.Getenv("QMGRD_SEED"), 10, 64)
	return max(n, 1)
}

func TestFastPathSwitchControlsHandoff(t *testing.T) {
	bothWays(t, func(t *testing.T, tuning rigOption) {
		r, isPlain := newRig(t, tuning), strings.HasSuffix(t.Name(), "/plain")
		r.define("QLOCAL", "Q")
		getter := r.takes("Q", 100, 0)
		defer getter.w.Cancel()
		_, err := r.putBy("Q", "hello")
		wantRC(t, err, 0)
		if handedOff := len(getter.got) == 1; handedOff == isPlain {
			t.Fatalf("handed off: %v", handedOff)
		}
		if isPlain {
			if body, _, _, err := getter.w.Resume(); string(body) != "hello" {
				t.Fatalf("got %q, %v", body, err)
			}
		}
	})
}
