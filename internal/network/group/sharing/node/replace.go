package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/rs/zerolog"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// Directories of copies that the node no longer uses. Only the last of each kind is kept.
const (
	damagedDir    = etcdDir + ".damaged"
	supersededDir = etcdDir + ".before-recovery"
	discardedDir  = etcdDir + ".old"
)

func (c Config) hasData() bool { return wal.Exist(datadir.ToWALDir(c.Path(etcdDir))) }

// checkFiles marks the copy of a running node as damaged once its files are deleted. etcd keeps writing to them until it stops.
func (r *runner) checkFiles() {
	dir := r.config.Path(etcdDir)
	_, dbErr := os.Stat(datadir.ToBackendFileName(dir))
	files, err := os.ReadDir(datadir.ToWALDir(dir))
	noLog := errors.Is(err, fs.ErrNotExist) ||
		err == nil && !slices.ContainsFunc(files, func(f fs.DirEntry) bool { return strings.HasSuffix(f.Name(), ".wal") })
	if r.damage == "" && (noLog || errors.Is(dbErr, fs.ErrNotExist)) {
		r.damage = "files were deleted from " + dir
		r.logf(zerolog.ErrorLevel, "%s while etcd was running; this member fetches a new copy if the others have a quorum. "+
			"If it is the only voter, run qmgrd group backup before you stop it", r.damage)
	}
}

// setAside renames the node's data, if it has any.
func (c Config) setAside(name string) error {
	if _, err := os.Stat(c.Path(etcdDir)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(os.RemoveAll(c.Path(name)), os.Rename(c.Path(etcdDir), c.Path(name)), vfs.OS().SyncDir(c.Dir))
}

// discardData deletes the copy of a node that is no longer in the cluster. The rename makes that atomic.
func (c Config) discardData() error {
	return errors.Join(c.setAside(discardedDir), os.RemoveAll(c.Path(discardedDir)))
}

// findGroup asks the peers for the voters, and tells the parent. It sets aside a copy that a recovery has superseded.
func (r *runner) findGroup(ctx context.Context) (answers, error) {
	c := r.config
	peers := c.askAll(ctx, c.peers())
	if newest := peers.generation(); newest > c.generation() {
		if c.hasData() {
			r.logf(zerolog.ErrorLevel, "group %s was recovered from another member's copy; this member moves its own to %s and rejoins",
				c.Group, c.Path(supersededDir))
		}
		if err := c.setAside(supersededDir); err != nil {
			return nil, err
		}
		if err := c.saveGeneration(newest); err != nil {
			return nil, err
		}
	}
	r.generation = c.generation()
	r.publish(status{Generation: r.generation, Endpoints: c.votersOf(ctx, peers)})
	return peers, nil
}

// connectToOthers returns a client of another voter.
func (r *runner) connectToOthers(ctx context.Context) (*clientv3.Client, error) {
	return r.config.connect(ctx, r.status.Load().down("").Endpoints)
}

// inspect checks the node's copy, and sets a bad one aside if the group can supply another.
// Failing that, the node runs on a copy in which only some records are damaged.
func (r *runner) inspect(ctx context.Context) error {
	peers, err := r.findGroup(ctx)
	if err != nil || r.Suspect != "" && r.replace(ctx, peers, r.Suspect) {
		return err
	}
	problems, err := r.config.verify()
	if err == nil {
		if err := r.checkNotRewound(peers); err != nil {
			if r.replace(ctx, peers, "another member has a newer copy") {
				return nil
			}
			return err
		}
	}
	switch {
	case err != nil && !crash(err.Error()).blamesData():
		return err
	case err != nil && !r.replace(ctx, peers, err.Error()):
		return fmt.Errorf("%w; start the other members so that they can supply a new copy, or see qmgrd group recover --help", err)
	case err == nil && len(problems) > 0 && !r.replace(ctx, peers, problems[0]):
		r.damage = problems[0]
		r.logf(zerolog.ErrorLevel, "this member's copy of the group's store is damaged, and the others cannot replace it now: %s", r.damage)
	}
	return nil
}

// replace sets the copy aside if the others have sound copies, and a quorum while this node is down.
func (r *runner) replace(ctx context.Context, peers answers, cause string) bool {
	if peers.count(status.damaged) > 0 {
		return false
	}
	client, err := r.connectToOthers(ctx)
	if err != nil {
		return false
	}
	client.Close()
	if err := r.config.setAside(damagedDir); err != nil {
		r.logf(zerolog.ErrorLevel, "cannot set aside a damaged copy of the group's store: %v", err)
		return false
	}
	r.logf(zerolog.ErrorLevel, "this member's copy of the group's store is unusable and was moved to %s; fetching a new one. Cause: %s",
		r.config.Path(damagedDir), cause)
	return true
}

// dispensable reports whether replace is likely to succeed once the running node has stopped.
func (r *runner) dispensable() bool {
	peers, voters, running := r.peers.latest(), voterURLs(r.server.Cluster().Members()), 0
	for address := range peers {
		if slices.Contains(voters, scheme+address) {
			running++
		}
	}
	return 2*running > len(voters) && peers.count(status.damaged) == 0
}
