package node

import (
	"context"
	"fmt"
	"os"
	"slices"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/datadir"
)

// etcd limits its raft log by entries, which range from a few bytes to 1 MiB. raftLog turns limits in bytes into entries.
// It measures with the log's files, which have one size and are named after their first entry.
const (
	segmentSize    = 8 << 20
	memorySegments = 8 // kept for a node that lags; one that is further behind downloads the whole store
	diskSegments   = 2 // between snapshots

	minEntries, maxEntries = 8, 5000
)

type raftLog struct {
	server *server
	dir    string
	starts []uint64 // the first entries of the newest files, ascending
}

func newRaftLog(ctx context.Context, c Config, s *server) *raftLog {
	l := &raftLog{server: s, dir: datadir.ToWALDir(c.Path(etcdDir))}
	// etcd would delete old files only every 30 seconds. It holds a lock on those that it needs.
	fileutil.PurgeFile(s.Logger(), l.dir, "wal", diskSegments, superviseInterval, ctx.Done())
	return l
}

func (l *raftLog) trim() {
	files, _ := os.ReadDir(l.dir) // if this fails, so does etcd
	for _, f := range files {
		var sequence, first uint64
		if _, err := fmt.Sscanf(f.Name(), "%x-%x.wal", &sequence, &first); err == nil && (l.starts == nil || first > slices.Max(l.starts)) {
			l.starts = append(l.starts[max(len(l.starts)-memorySegments, 0):], first)
		}
	}
	l.setLimits(l.entriesIn(diskSegments), l.entriesIn(memorySegments))
}

// entriesIn counts the entries in the newest files.
func (l *raftLog) entriesIn(segments int) uint64 {
	if len(l.starts) <= segments {
		return maxEntries
	}
	applied := l.server.AppliedIndex()
	return min(max(applied-min(l.starts[len(l.starts)-segments], applied), minEntries), maxEntries)
}

// setLimits changes two settings that etcd reads without a lock before each snapshot. It has no call for that.
// The values fit in one word, so etcd sees the old or the new one, and either is valid.
//
//go:norace
//go:noinline
func (l *raftLog) setLimits(betweenSnapshots, inMemory uint64) {
	l.server.Cfg.SnapshotCount, l.server.Cfg.SnapshotCatchUpEntries = betweenSnapshots, inMemory
}
