package node

import (
	"fmt"
	"math"
	"os"
	"syscall"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

const (
	// The reserve file is deleted when the disk fills up, so that etcd can still start and record gets.
	reserveSize   = 32 << 20
	releaseBelow  = 24 << 20
	recreateAbove = reserveSize + releaseBelow + segmentSize

	logSpace        = 48 << 20 // for the raft log
	compactionSpace = 48 << 20 // for the pages that one step of a compaction copies

	// A node that starts with little space compacts in small steps, which fit in the reserve but are slower.
	// etcd reads that setting only at its start, so the node restarts once there is ample space again.
	littleSpace = reserveSize + logSpace + compactionSpace
	ampleSpace  = 4 * littleSpace
)

// diskOf identifies the file system of a directory.
func diskOf(dir string) string {
	var stat syscall.Stat_t
	host, err := os.Hostname()
	if err != nil || syscall.Stat(dir, &stat) != nil {
		return dir
	}
	return fmt.Sprint(host, ":", stat.Dev)
}

// adjustReserve creates or deletes the reserve file. After a failure, the next call tries again.
func (c Config) adjustReserve() {
	switch free, err := vfs.OS().Free(c.Dir); {
	case err != nil:
	case free < releaseBelow:
		_ = os.Remove(c.Path(reserveFile))
	case free > recreateAbove:
		c.createReserve()
	}
}

// createReserve does nothing if the reserve exists or does not fit.
func (c Config) createReserve() {
	if c.reserved() >= reserveSize || c.available() < reserveSize {
		return
	}
	if f, err := os.OpenFile(c.Path(reserveFile), os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
		_ = fileutil.Preallocate(f, reserveSize, true)
		f.Close()
	}
}

func (c Config) reserved() int64 {
	info, err := os.Stat(c.Path(reserveFile))
	if err != nil {
		return 0
	}
	return info.Size()
}

// available returns the free space including the reserve, or 0 if it cannot be measured.
func (c Config) available() int64 {
	free, _ := vfs.OS().Free(c.Dir)
	return int64(free) + c.reserved()
}

// logSize returns the space that the raft log takes, including its preallocated next file.
func (c Config) logSize() (size int64) {
	files, _ := os.ReadDir(datadir.ToWALDir(c.Path(etcdDir)))
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			size += info.Size()
		}
	}
	return size
}

// diskLimit returns how much the database may hold on a disk that some nodes share. It is at least 1.
func (c Config) diskLimit(u sharing.Usage, nodes int) int64 {
	free, err := vfs.OS().Free(c.Dir)
	if err != nil {
		return math.MaxInt64
	}
	return databaseLimit(u.File, int64(free)/int64(nodes)+c.reserved()+min(c.logSize(), logSpace))
}

// databaseLimit divides the node's space, which is its database file and the rest, and leaves the reserve unused.
// The result stays the same while puts fill the disk, because other members act on a value that is up to a second old.
func databaseLimit(file, rest int64) int64 {
	spare := rest - reserveSize - logSpace
	if spare < 0 {
		return 1
	}
	usable := file + spare
	return max(usable-min(usable/2, compactionSpace), 1)
}
