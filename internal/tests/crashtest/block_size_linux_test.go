//go:build amd64 || arm64

package crashtest

import (
	"testing"
	"testing/synctest"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"github.com/qmgrd/qmgrd/internal/admin/monitor"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
)

// bindSourceEnv makes diskMain serve a bindMount of that directory.
const bindSourceEnv = "QMGRD_CRASHTEST_BIND_SOURCE"

// bindMount reports a transfer size far above its block size, as the bind mounts of Docker Desktop do.
type bindMount struct{ fuse.RawFileSystem }

func newBindMount(source string) (fuse.RawFileSystem, error) {
	root, err := fs.NewLoopbackRoot(source)
	if err != nil {
		return nil, err
	}
	return bindMount{fs.NewNodeFS(root, &fs.Options{})}, nil
}

func (b bindMount) StatFs(cancel <-chan struct{}, in *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	status := b.RawFileSystem.StatFs(cancel, in, out)
	out.Bsize = 1 << 20
	return status
}

func TestSpaceOnFileSystemsWithALargeTransferSize(t *testing.T) {
	testtier.Long(t)
	requireMounts(t)
	mount := func(t *testing.T, dir string, size int64) bool {
		source := t.TempDir()
		return mountSmall(t, source, size) && startDisk(t, dir, bindSourceEnv+"="+source) != nil
	}
	synctest.Test(t, func(t *testing.T) {
		w := countWorkOn(newSiteOn(t, mount, 1, 64<<20, store.Options{}), 0)
		if total, _ := monitor.DiskSpace(w.active.options.Dir); total != w.size {
			t.Errorf("the file system has %d bytes, want %d", total, w.size)
		}
		if bytes := w.fillWith("HIGH", 100_000); bytes < w.size/2 {
			t.Errorf("only %d bytes are accepted", bytes)
		}
		w.restart()
		w.empty("HIGH")
	})
}
