package node

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// Check verifies the key and the copy of the group's store of a stopped member, and describes what is wrong.
func Check(ctx context.Context, c Config) (problems []string) {
	if c.External() {
		return nil
	}
	if _, err := c.groupTLS(); err != nil {
		problems = append(problems, err.Error())
	}
	if err := spawn(ctx, task{Action: actionCheck, Config: c}, func(r report) { problems = append(problems, r.Text) }); err != nil {
		problems = append(problems, err.Error())
	}
	return problems
}

// verify lists the damaged records of the node's copy. An error means that etcd cannot use it. Damage may also crash the process.
func (c Config) verify() (problems []string, err error) {
	dir := c.Path(etcdDir)
	keys, problems, err := c.verifyDatabase()
	switch {
	case !c.hasData() && (errors.Is(err, fs.ErrNotExist) || err == nil && keys == 0):
		return nil, nil
	case err != nil:
		return nil, err
	}
	// A record that a crash left incomplete is no error here.
	if _, err := wal.ValidSnapshotEntries(zap.NewNop(), datadir.ToWALDir(dir)); err != nil {
		return problems, fmt.Errorf("%s: %w", datadir.ToWALDir(dir), err)
	}
	return problems, c.verifyLogLength()
}

// verifyLogLength finds a raft log that ends before the database does. etcd would ignore new entries up to that point.
func (c Config) verifyLogLength() error {
	log := datadir.ToWALDir(c.Path(etcdDir))
	last, ok := lastEntry(log)
	if !ok {
		return nil
	}
	return c.viewDatabase(func(tx *bolt.Tx) error {
		if meta := tx.Bucket(schema.Meta.Name()); meta != nil {
			if applied := meta.Get(schema.MetaConsistentIndexKeyName); len(applied) == 8 && binary.BigEndian.Uint64(applied) > last {
				return fmt.Errorf("the raft log in %s is truncated to %d of %d entries", log, last, binary.BigEndian.Uint64(applied))
			}
		}
		return nil
	})
}

func (c Config) viewDatabase(view func(*bolt.Tx) error) error {
	db, err := bolt.Open(datadir.ToBackendFileName(c.Path(etcdDir)), 0o600, &bolt.Options{ReadOnly: true, Timeout: requestLimit})
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(view)
}

// CheckPresent returns an error if the member has no copy, which is normal only before it first joins its group.
func (c Config) CheckPresent() error {
	if _, err := os.Stat(datadir.ToBackendFileName(c.Path(etcdDir))); c.External() || c.hasData() || err == nil {
		return nil
	}
	return fmt.Errorf("this member's copy of the group's store is missing from %s; it fetches one from the other members, "+
		"or starts an empty group if there are none", c.Path(etcdDir))
}

func (c Config) verifyDatabase() (keys int, problems []string, err error) {
	path := datadir.ToBackendFileName(c.Path(etcdDir))
	info, err := os.Stat(path)
	if err != nil || info.Size() == 0 && !c.hasData() {
		return 0, nil, err
	}
	err = c.viewDatabase(func(tx *bolt.Tx) (err error) {
		if info.Size() < tx.Size() {
			return fmt.Errorf("the file is truncated to %d of %d bytes", info.Size(), tx.Size())
		}
		for problem := range tx.Check() {
			err = cmp.Or(err, problem)
		}
		if history := tx.Bucket(schema.Key.Name()); err == nil && history != nil {
			keys, problems, err = c.verifyRecords(history)
		}
		return err
	})
	if err != nil {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return keys, problems, err
}

// verifyRecords checks the current value of each key in etcd's history.
func (c Config) verifyRecords(history *bolt.Bucket) (keys int, problems []string, err error) {
	current := map[string][]byte{} // the values lie in the mapped file
	compacted := compactedTo(history.Tx())
	err = history.ForEach(func(revision, value []byte) error {
		var kv mvccpb.KeyValue
		if err := proto.Unmarshal(value, &kv); err != nil {
			return err
		}
		if mvcc.IsTombstone(revision) {
			if current[string(kv.Key)] == nil && mvcc.BytesToRev(revision).Main > compacted { // what it deleted would be back
				problems = []string{fmt.Sprintf("the deletion of key %q is damaged", kv.Key)}
			}
			delete(current, string(kv.Key))
		} else if current[string(kv.Key)] = value; kv.ModRevision != mvcc.BytesToRev(revision).Main {
			return fmt.Errorf("key %q has the wrong revision", kv.Key)
		}
		return nil
	})
	if err != nil {
		return 0, nil, err
	}
	return len(current), append(problems, sharing.Audit(c.Group, maps.Keys(current), func(key string) *mvccpb.KeyValue {
		kv := new(mvccpb.KeyValue)
		_ = proto.Unmarshal(current[key], kv) // it was decoded above
		return kv
	})...), nil
}

// compactedTo returns the revision up to which the history may have gaps.
func compactedTo(tx *bolt.Tx) int64 {
	if meta := tx.Bucket(schema.Meta.Name()); meta != nil {
		if at := meta.Get(schema.ScheduledCompactKeyName); at != nil {
			return mvcc.BytesToRev(at).Main
		}
	}
	return 0
}
