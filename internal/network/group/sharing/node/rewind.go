package node

import (
	"fmt"

	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
)

// An only voter whose directory was put back from a machine snapshot elects itself, and raft does not notice the loss.
// A replica that has applied entries which the voter lacks proves it.

// furthestReplica returns the most advanced of the peers whose only voter is this node.
func (r *runner) furthestReplica(peers answers) (address string, applied uint64) {
	for at, s := range peers {
		follows := s.Generation == r.generation && s.Roles[r.config.Instance].Votes
		for instance, role := range s.Roles {
			follows = follows && (!role.Votes || instance == r.config.Instance)
		}
		if follows && s.Applied > applied {
			address, applied = at, s.Applied
		}
	}
	return address, applied
}

// overtaken reports whether the running node must stop for checkNotRewound.
func (r *runner) overtaken() bool {
	_, applied := r.furthestReplica(r.peers.latest())
	return closed(r.server.ReadyNotify()) && r.server.votes() && applied > r.server.CommittedIndex()
}

// checkNotRewound compares the log of the stopped node with its replicas.
func (r *runner) checkNotRewound(peers answers) error {
	address, applied := r.furthestReplica(peers)
	if applied == 0 || !r.config.hasData() {
		return nil
	}
	if last, ok := lastEntry(datadir.ToWALDir(r.config.Path(etcdDir))); !ok || last >= applied {
		return nil
	}
	return fmt.Errorf("this member's copy of the group's store was put back to an earlier state, and the member at %s has a newer copy; "+
		"stop both, and run qmgrd group recover on that member", address)
}

// lastEntry returns the index at which a raft log ends. A log that cannot be read is left to etcd to repair or report.
func lastEntry(dir string) (index uint64, ok bool) {
	snapshots, err := wal.ValidSnapshotEntries(zap.NewNop(), dir)
	if err != nil || len(snapshots) == 0 {
		return 0, false
	}
	from := snapshots[len(snapshots)-1]
	log, err := wal.OpenForRead(zap.NewNop(), dir, from)
	if err != nil {
		return 0, false
	}
	defer log.Close()
	_, _, entries, err := log.ReadAll()
	return from.GetIndex() + uint64(len(entries)), err == nil
}
