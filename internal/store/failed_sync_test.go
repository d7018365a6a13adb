package store

import (
	"errors"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
)

// After its restart the instance tells the leader that it has the entries, so they must be on its disk.
func TestReplicaKeepsEntriesRecoveredAfterAFailedSync(t *testing.T) {
	for _, size := range []int{100, 200_000} {
		disk := crashfs.New(t.TempDir())
		faults := errfs.New(disk)
		h := newHandLog(t, faults)
		h.commit(putOf(100, 1))
		_, last := h.Bounds()
		var entries []LogEntry
		for _, data := range entriesOf(putOf(size, 2), 16<<10) {
			last++
			entries = append(entries, LogEntry{Index: last, Term: h.term, Data: data})
		}
		faults.Set(&errfs.Rule{Kind: errfs.Sync, N: 1, Err: syscall.EIO, Sticky: true})
		if err := h.Append(entries, 0); !errors.Is(err, ErrFailed) {
			t.Fatal(err)
		}
		faults.Set(nil)
		h.reopen()
		h.ok(h.Close())
		after, err := disk.Crash(crashfs.None, 0, t.TempDir())
		h.ok(err)
		h.opt.FS = after
		h.reopen()
		h.ok(h.applyAll())
		h.requireSeqs(1, 2)
	}
}
