package store

import (
	"reflect"
	"sync"

	bolt "go.etcd.io/bbolt"
)

// bbolt cleans up after a panic inside a transaction. It does not if the panic comes while it begins one or rolls one back, as when
// neither meta page can be read. The database is then broken: its locks stay held, and its list of free pages may be wrong.

type txKind bool

const readTx, writeTx txKind = false, true

// transact runs fn in a transaction, and turns a panic into an error. If the panic breaks db, the store fails and fn never runs again.
func (s *state) transact(db *bolt.DB, kind txKind, fn func(*bolt.Tx) error) error {
	var begun *bolt.Tx
	unlessBroken := func(tx *bolt.Tx) error {
		begun = tx
		if cause := s.broken.Load(); cause != nil {
			return *cause
		}
		return fn(tx)
	}
	panicked := true
	err := guard(s.fs, s.path, func() (err error) {
		if kind == writeTx {
			err = db.Update(unlessBroken)
		} else {
			err = db.View(unlessBroken)
		}
		panicked = false
		return err
	})
	if panicked && (begun == nil || kind == writeTx && begun.DB() != nil) {
		err = s.markBroken(err)
		releaseBoltLocks(db, kind)
	}
	return err
}

func (s *state) markBroken(cause error) error {
	if isFull(cause) { // callers would wait for space, which cannot help
		cause = corrupt(s.path, "bbolt", "the file cannot be read")
	}
	s.broken.CompareAndSwap(nil, &cause)
	if s.failStore == nil {
		return cause
	}
	return s.failStore(cause)
}

// releaseBoltLocks releases the locks that a transaction held when it broke db. Avoiding db from now on would not be enough, because
// the transactions that are under way need those locks to end, and a stop waits for them. bbolt has no call for this, so
// TestBrokenStateFileBlocksNothing checks these private fields against the version in use.
func releaseBoltLocks(db *bolt.DB, kind txKind) {
	if kind == writeTx {
		boltField[sync.Mutex](db, "rwlock").Unlock()
		return
	}
	boltField[sync.RWMutex](db, "mmaplock").RUnlock()
	boltField[sync.Mutex](db, "metalock").Unlock()
}

// boltField panics unless db has a field of that name and type.
func boltField[T any](db *bolt.DB, name string) *T {
	field := reflect.ValueOf(db).Elem().FieldByName(name)
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface().(*T)
}
