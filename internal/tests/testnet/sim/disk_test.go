package sim

import (
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// disk is the store's file system and clock for one run. Its syncs take time, so that faults can come during them.
type disk struct {
	*errfs.FS
	clock.Clock
	syncTime      time.Duration
	extraSyncTime atomic.Int64
	syncs         atomic.Int64

	mu      sync.Mutex
	changed time.Time
	poll    *time.Timer // the store's, if After has lengthened it
}

func (d *disk) configure(o *store.Options) {
	o.Dir, o.FS, o.Clock, o.SegmentSize, o.CheckpointEvery = "/data/store", d, d, 256<<10, 10*time.Minute
}

// After lengthens the poll with which the store watches the free space, while the disk does not change. That saves most of the CPU time.
func (d *disk) After(wait time.Duration) <-chan time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	if wait != time.Second || time.Since(d.changed) < 2*time.Second {
		return time.After(wait)
	}
	d.poll = time.NewTimer(10 * time.Minute)
	return d.poll.C
}

func (d *disk) noteChange() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.poll != nil && d.poll.Stop() {
		d.poll.Reset(time.Second)
	}
	d.changed, d.poll = time.Now(), nil
}

// setFree sets the free space. A negative value is unlimited.
func (d *disk) setFree(bytes int64) {
	d.SetRoom(bytes)
	d.noteChange()
}

func (d *disk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return slowFile{f, d}, nil
}

type slowFile struct {
	vfs.File
	disk *disk
}

func (f slowFile) Sync() error {
	f.disk.noteChange()
	f.disk.syncs.Add(1)
	time.Sleep(f.disk.syncTime + time.Duration(f.disk.extraSyncTime.Load()))
	return f.File.Sync()
}

func (f slowFile) Deallocate(off, size int64) error { return vfs.Deallocate(f.File, off, size) }
