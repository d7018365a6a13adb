package replica

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// A snapshot is received beside the old store. If the disk cannot hold both, the instance gives the old one up under a new member id,
// as after the loss of its disk, and deletes it. That is safe while both other instances are in sync, because they have every commit.

var errNoSpaceForBoth = errors.New("it is too old to catch up, and the disk has no space for a new copy beside it")

// expendableName in store.DamagedDir says that the files may be deleted to make space.
const expendableName = "expendable"

func (n *Node) damagedDir() string { return filepath.Join(n.file.dir, store.DamagedDir) }

// markExpendable may fail, since the status then asks the operator to delete the files.
func (n *Node) markExpendable() {
	fsys, dir := n.file.fs, n.damagedDir()
	if fsys.MkdirAll(dir, 0o700) != nil {
		return
	}
	if f, err := fsys.OpenFile(filepath.Join(dir, expendableName), os.O_RDWR|os.O_CREATE, 0o600); err == nil {
		_ = errors.Join(f.Close(), fsys.SyncDir(dir), fsys.SyncDir(n.file.dir))
	}
}

// othersInSync reports whether the active instance and the third one have every commit.
func (n *Node) othersInSync() bool {
	for _, in := range n.status.Load().Instances {
		if in.Name != n.cfg.Name && !(in.Connected && in.InSync) {
			return false
		}
	}
	return !n.cfg.single()
}

// makeSpace frees what it safely can for a snapshot. It runs on the connection's goroutine.
func (n *Node) makeSpace(ctx context.Context, size int64) error {
	fsys, dir := n.file.fs, n.file.dir
	missing := store.SpaceMissing(fsys, dir, size)
	own, aside := store.DiskUsage(fsys, dir), store.DiskUsage(fsys, n.damagedDir())
	if missing == 0 || missing > own+aside {
		return nil // store.Receive says how much is missing
	}
	if !n.othersInSync() {
		return fmt.Errorf("%w: the copy fits only in place of the old data, which is kept until both other instances are in sync", store.ErrFull)
	}
	if aside > 0 {
		if _, err := fsys.Stat(filepath.Join(n.damagedDir(), expendableName)); err != nil {
			return fmt.Errorf("%w: %s takes the space; rescue any messages from it, and delete it", store.ErrFull, n.damagedDir())
		}
		n.log.Warn().Str("directory", n.damagedDir()).Msg("deleting the data that was set aside, to make space for a new copy")
		if err := fsys.RemoveAll(n.damagedDir()); err != nil || store.SpaceMissing(fsys, dir, size) == 0 {
			return err
		}
	}
	giveUp := func() error {
		if n.self.phase != phaseMember || !n.othersInSync() {
			return nil
		}
		return errNoSpaceForBoth
	}
	n.call(ctx, giveUp)
	return fmt.Errorf("%w: the old data is being given up to make space", store.ErrFull)
}

// SpaceForPuts returns the bytes that puts may still add to this instance's own disk, by the report with which the leader admits them.
func (n *Node) SpaceForPuts() (bytes uint64, known bool) {
	own := n.space.Load()
	if own == nil {
		return 0, false
	}
	return uint64(own.Ledger().Available(space.Producer)), true
}

// maxReportWait bounds awaitSpaceReports.
const maxReportWait = 2 * time.Second

// awaitSpaceReports waits until each connected replica has measured its disk since this instance became active.
func (n *Node) awaitSpaceReports() {
	outdated := func(name string) bool {
		r, heard := n.net.reportOf(name)
		return heard && r.Phase == phaseMember && (r.Space == nil || r.Space.Index < n.active.index)
	}
	for began := n.now(); slices.ContainsFunc(n.net.names, outdated) && time.Duration(n.now()-began) < maxReportWait; {
		if !clock.Sleep(n.quit, n.clk, n.cfg.tick()/2) {
			return
		}
	}
	n.call(n.quit, func() error { n.measurePeerRoom(); return nil })
}

// leaderSpace returns the report of another instance that is active, or nil. A snapshot comes before its promise.
func (n *Node) leaderSpace() *store.SpaceReport {
	for _, name := range n.net.names {
		if r, heard := n.net.reportOf(name); heard && r.Active && len(n.receiving) == 0 {
			return r.Space
		}
	}
	return nil
}
