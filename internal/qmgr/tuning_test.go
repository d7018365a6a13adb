package qmgr

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// tuningOff makes the rigs open queue managers and stores without flow control and fast paths.
var tuningOff bool

// bothWays runs a test with the production tuning and without any.
func bothWays(t *testing.T, test func(*testing.T)) {
	t.Run("tuned", test)
	tuningOff = true
	defer func() { tuningOff = false }()
	t.Run("plain", test)
}

func tuned(o Options) Options {
	o.NoFlowControl, o.NoFastPaths = tuningOff, tuningOff
	return o
}

func testStoreOptions(dir string) store.Options {
	o := store.Options{Dir: dir, FS: vfs.OS()}
	if !tuningOff {
		o.JoinDelay = 200 * time.Microsecond
	}
	return o
}

// testSeed returns QMGRD_SEED, or a fixed seed.
func testSeed() uint64 {
	n, _ := strconv.ParseUint(os.Getenv("QMGRD_SEED"), 10, 64)
	return max(n, 1)
}

func TestFastPathSwitchControlsHandoff(t *testing.T) {
	bothWays(t, func(t *testing.T) {
		r := newRig(t)
		r.define("QLOCAL", "Q")
		getter := r.takes("Q", 100, 0)
		defer getter.w.Cancel()
		_, err := r.putBy("Q", "hello")
		wantRC(t, err, 0)
		if handedOff := len(getter.got) == 1; handedOff == tuningOff {
			t.Fatalf("handed off: %v", handedOff)
		}
		if tuningOff {
			if body, _, _, err := getter.w.Resume(); string(body) != "hello" {
				t.Fatalf("got %q, %v", body, err)
			}
		}
	})
}
