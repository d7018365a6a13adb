package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rs/zerolog"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	etcdconfig "go.etcd.io/etcd/server/v3/config"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"google.golang.org/protobuf/proto"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// Recovery makes a new etcd cluster of one node from a member's copy. Unlike with etcd's ForceNewCluster, the cluster gets
// a new identity, so old nodes cannot take part in it, and the copy may be that of a node without a vote.

const (
	rebuiltDir = etcdDir + ".new"

	// revisionJump puts the new cluster's revisions beyond any that a member has seen, so that views reload and fences stay unique.
	revisionJump = 1 << 32
)

// generation is 0 in a group that was never recovered.
func (c Config) generation() int64 {
	text, _ := os.ReadFile(c.Path(generationFile))
	n, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return n
}

func (c Config) saveGeneration(n int64) error { return c.Save(generationFile, fmt.Appendln(nil, n)) }

// Recover makes a stopped member the only voter of its group. It passes what the operator should know to note.
func Recover(ctx context.Context, c Config, note func(string)) error {
	if c.External() {
		return fmt.Errorf("group %s uses an external etcd; recover that with etcd's own tools", c.Group)
	}
	return spawn(ctx, task{Action: actionRecover, Config: c}, func(r report) { note(r.Text) })
}

func (c *child) rebuild(ctx context.Context) error {
	config, dir := c.Config, c.Config.Path(rebuiltDir)
	peers := config.askAll(ctx, config.peers())
	if err := c.checkRecovery(ctx, peers); err != nil {
		return err
	}
	defer config.finishRecovery()
	if err := errors.Join(os.Mkdir(dir, 0o700), os.CopyFS(dir, os.DirFS(config.Path(etcdDir)))); err != nil {
		return err
	}
	generation := max(config.generation()+1, time.Now().UnixMilli())
	settings, err := config.etcdSettings("", c.etcdLogger().WithOptions(zap.IncreaseLevel(zapcore.PanicLevel)))
	if err != nil {
		return err
	}
	// Without the key, the node cannot reach its former peers.
	settings.DataDir, settings.PeerTLSInfo, settings.InitialClusterToken = dir, transport.TLSInfo{}, fmt.Sprint(config.Instance, generation)
	if last, err := commitLog(dir); err != nil {
		c.logf(zerolog.WarnLevel, "The raft log is unusable, so this member's last writes may be missing: %v", err)
	} else if err := runUntil(ctx, settings, func(s *server) bool { return s.AppliedIndex() >= last }); err != nil {
		return err
	}
	revision, err := forgetCluster(dir)
	if err != nil {
		return err
	}
	maps.Copy(peers, config.askAll(ctx, config.peers())) // a busy member's first answer may have been late or out of date
	for address, s := range peers {
		if s.Generation == config.generation() && s.Usage.Revision > revision && !s.damaged() {
			return fmt.Errorf("the member at %s has a newer copy (revision %d, against %d); recover that member instead", address, s.Usage.Revision, revision)
		}
	}
	if err := foundCluster(ctx, settings); err != nil {
		return err
	}
	if err := (Config{Dir: dir}).saveGeneration(generation); err != nil {
		return err
	}
	if err := errors.Join(config.setAside(supersededDir), config.finishRecovery()); err != nil {
		return err
	}
	c.logf(zerolog.InfoLevel, "The copy ends at revision %d. The original is kept in %s.", revision, config.Path(supersededDir))
	return nil
}

// finishRecovery installs a rebuilt copy if the original has been set aside, and otherwise deletes it. The copy contains its
// generation: if it ran under the old one, the old members would not give up theirs. It may be repeated after an interruption.
func (c Config) finishRecovery() error {
	dir, rebuilt := c.Path(etcdDir), c.Path(rebuiltDir)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && (Config{Dir: rebuilt}).generation() > c.generation() {
		if err := os.Rename(rebuilt, dir); err != nil {
			return err
		}
	}
	switch err := os.Rename(filepath.Join(dir, generationFile), c.Path(generationFile)); {
	case errors.Is(err, fs.ErrNotExist):
		return os.RemoveAll(rebuilt)
	case err != nil:
		return err
	}
	return vfs.OS().SyncDir(c.Dir)
}

// checkRecovery refuses a recovery that is not needed, or not possible from this copy.
func (c *child) checkRecovery(ctx context.Context, peers answers) error {
	config := c.Config
	if peers.generation() > config.generation() {
		return fmt.Errorf("group %s was already recovered; start %s, and it rejoins", config.Group, config.Member)
	}
	if client, err := config.connect(ctx, config.votersOf(ctx, peers)); err == nil {
		client.Close()
		return fmt.Errorf("group %s has a quorum and needs no recovery; start %s, and it rejoins", config.Group, config.Member)
	}
	if config.mostVotersRun(ctx, peers) {
		return fmt.Errorf("most voters of group %s are running, so it needs no recovery; if they cannot elect a leader, stop them first", config.Group)
	}
	if err := config.checkPeerKeys(ctx); err != nil {
		return fmt.Errorf("cannot tell whether group %s has a quorum: %w", config.Group, err)
	}
	keys, problems, err := config.verifyDatabase()
	if keys == 0 {
		return fmt.Errorf("%s has no usable copy of the group's store; recover another member: %w", config.Member, cmp.Or(err, errors.New("it is empty")))
	}
	for _, problem := range problems {
		c.logf(zerolog.WarnLevel, "Warning: %s.", problem)
	}
	return nil
}

// mostVotersRun reports whether a majority of the voters answered. They may be in an election, and write again after it.
func (c Config) mostVotersRun(ctx context.Context, peers answers) bool {
	for address, s := range peers {
		if s.Generation != c.generation() {
			continue
		}
		nodes, _ := c.listNodes(ctx, address) // another peer may answer
		voters := voterURLs(nodes)
		running := slices.DeleteFunc(slices.Clone(voters), func(u string) bool {
			voter, answered := peers[strings.TrimPrefix(u, scheme)]
			return !answered || voter.Generation != s.Generation
		})
		if 2*len(running) > len(voters) {
			return true
		}
	}
	return false
}

// commitLog marks the whole raft log as committed, because the lost leader may have acknowledged its last entries.
func commitLog(dir string) (last uint64, err error) {
	snapshots, err := wal.ValidSnapshotEntries(zap.NewNop(), datadir.ToWALDir(dir))
	if err != nil || len(snapshots) == 0 {
		return 0, cmp.Or(err, wal.ErrSnapshotNotFound)
	}
	wal.Repair(zap.NewNop(), datadir.ToWALDir(dir)) // cuts off an incomplete record; ReadAll reports any other damage
	log, err := wal.Open(zap.NewNop(), datadir.ToWALDir(dir), snapshots[len(snapshots)-1])
	if err != nil {
		return 0, err
	}
	_, state, entries, err := log.ReadAll()
	if err == nil && len(entries) > 0 {
		state.Commit = new(entries[len(entries)-1].GetIndex())
		err = log.Save(state, nil)
	}
	return state.GetCommit(), errors.Join(err, log.Close())
}

// runUntil runs a node without a listener until a condition holds.
func runUntil(ctx context.Context, settings etcdconfig.ServerConfig, done func(*server) bool) error {
	s, err := startServer(settings)
	if err != nil {
		return err
	}
	defer s.stop(io.NopCloser(nil))
	for !done(s) {
		if !sharing.Sleep(ctx, superviseInterval/4) || s.stopped() {
			return errors.New("the recovery was interrupted; nothing has changed")
		}
	}
	return nil
}

// foundCluster starts the new cluster's raft log. That must begin with a snapshot: otherwise a node that joins would replay
// the log on an empty database.
func foundCluster(ctx context.Context, settings etcdconfig.ServerConfig) error {
	settings.SnapshotCount = 1
	return runUntil(ctx, settings, func(s *server) bool {
		snapshots, _ := wal.ValidSnapshotEntries(zap.NewNop(), datadir.ToWALDir(settings.DataDir)) // the first one is empty
		return len(snapshots) > 1 && closed(s.ReadyNotify()) && s.revokeLeases(ctx) == nil
	})
}

// revokeLeases ends the sessions of all members.
func (s *server) revokeLeases(ctx context.Context) error {
	list, err := s.client.Leases(ctx)
	for i := 0; err == nil && i < len(list.Leases); i++ {
		_, err = s.client.Revoke(ctx, list.Leases[i].ID)
	}
	return err
}

// forgetCluster reduces a data directory to a database without members or a raft position. It returns the last revision.
func forgetCluster(dir string) (revision int64, err error) {
	path, moved := datadir.ToBackendFileName(dir), filepath.Join(dir, "db")
	if err := errors.Join(os.Rename(path, moved), os.RemoveAll(datadir.ToMemberDir(dir)), os.MkdirAll(filepath.Dir(path), 0o700),
		os.Rename(moved, path), vfs.OS().SyncDir(filepath.Dir(path)), vfs.OS().SyncDir(dir)); err != nil {
		return 0, err
	}
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		return 0, err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		history, meta := tx.Bucket(schema.Key.Name()), tx.Bucket(schema.Meta.Name())
		last, _ := history.Cursor().Last()
		revision = mvcc.BytesToRev(last).Main
		next := revision + revisionJump
		at := mvcc.RevToBytes(mvcc.Revision{Main: next}, mvcc.NewRevBytes())
		marker, err := proto.Marshal(&mvccpb.KeyValue{Key: fmt.Append(nil, "recovered/", next), CreateRevision: next, ModRevision: next, Version: 1})
		return errors.Join(err, history.Put(at, marker), meta.Put(schema.ScheduledCompactKeyName, at), meta.Delete(schema.MetaConsistentIndexKeyName),
			tx.DeleteBucket(schema.Members.Name()), tx.DeleteBucket(schema.MembersRemoved.Name()), tx.DeleteBucket(schema.Alarm.Name()))
	})
	return revision, errors.Join(err, db.Close())
}
