package nativeha

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Keys in store.TableMeta.
var (
	epochKey       = []byte("nativeha.epoch")
	usersKey       = []byte("nativeha.users")
	certificateKey = []byte("nativeha.certificate")
)

// get returns nil for a missing entry.
func get(s store.Store, key []byte) ([]byte, error) {
	value, err := s.Get(store.TableMeta, key)
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	return value, err
}

// nextEpoch commits and returns a second that is later than that of every earlier start, whatever the hosts' clocks say.
func nextEpoch(ctx context.Context, s store.Store, now time.Time, roundUp func(int64) int64) (time.Time, error) {
	stored, err := get(s, epochKey)
	if err != nil {
		return time.Time{}, err
	}
	second := now.Unix()
	if len(stored) == 8 {
		second = max(second, int64(binary.BigEndian.Uint64(stored))+1)
	}
	second = roundUp(second)
	var tx store.Tx
	tx.Shrink(store.TableMeta, epochKey, binary.BigEndian.AppendUint64(nil, uint64(second))) // succeeds on a full disk too
	err = s.Commit(ctx, &tx)
	return time.Unix(second, 0), err
}

// RecordCertificate stores the fingerprint of the certificate that this active instance presents to clients, or "" for none.
// It returns the name of the previous active instance if that had another one.
func (i *Instance) RecordCertificate(fingerprint string) (other string) {
	stored, _ := get(i.store, certificateKey) // a failed store stops the queue manager anyway
	name, previous, _ := strings.Cut(string(stored), " ")
	if name != i.opt.Name || previous != fingerprint {
		var tx store.Tx
		tx.Set(store.TableMeta, certificateKey, []byte(i.opt.Name+" "+fingerprint))
		i.store.Submit(&tx) // its loss costs only a warning
	}
	if name == i.opt.Name || previous == fingerprint {
		return ""
	}
	return name
}

// Users is the password file of a replicated queue manager. It is in the store, or a revoked password would work again after
// a failover.
type Users struct {
	store    store.Store
	changing atomic.Bool
	changes  atomic.Uint64
}

// Changes counts the attempts to store the file.
func (u *Users) Changes() uint64 { return u.changes.Load() }

// Read returns the file, which may be empty.
func (u *Users) Read() ([]byte, error) { return get(u.store, usersKey) }

var errConcurrentChange = errors.New("another process is changing the users; try again")

// Replace stores the file if it still has the old content.
func (u *Users) Replace(old, next []byte) error {
	if _, err := auth.ParseUsers(next); err != nil {
		return err
	}
	if !u.changing.CompareAndSwap(false, true) {
		return errConcurrentChange
	}
	defer u.changing.Store(false)
	current, err := u.Read()
	if err != nil {
		return err
	}
	if !bytes.Equal(current, old) {
		return errConcurrentChange
	}
	defer u.changes.Add(1)
	return setUsers(u.store, next)
}

func setUsers(s store.Store, file []byte) error {
	var tx store.Tx
	if len(file) == 0 {
		tx.Unset(store.TableMeta, usersKey)
	} else {
		tx.Set(store.TableMeta, usersKey, file)
	}
	err := s.Commit(context.Background(), &tx)
	return err
}

// withOrdinaryStore opens a store that is not replicated. Its saved NPMCLASS(HIGH) messages stay.
func withOrdinaryStore(o store.Options, do func(store.Store) error) error {
	s, err := store.Open(o)
	if err != nil {
		return err
	}
	return errors.Join(do(s), s.Close(store.Immediate, nil))
}

// importUsers copies the password file into the store of a queue manager that is about to be converted.
func importUsers(o store.Options, read func() ([]byte, error)) error {
	if replicated, err := replica.IsReplicated(o.FS, o.Dir); err != nil || replicated {
		return err
	}
	if kind, err := store.KindOf(cmp.Or(o.FS, vfs.OS()), o.Dir); err == nil && kind == store.NoStore {
		return nil // an emptied directory is rebuilt; a store created here would count as unrelated data
	}
	file, err := read()
	if err != nil {
		return err
	}
	return withOrdinaryStore(o, func(s store.Store) error { return setUsers(s, file) })
}
