package store

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// state is the bbolt file: tables, heads and bodies (docs/format/state.md). It knows no units and no log.
type state struct {
	fs   vfs.FS
	nat  vfs.Native
	path string
	db   atomic.Pointer[bolt.DB] // replaced by compact

	identity atomic.Pointer[fs.FileInfo] // of the open file; nil while it is being replaced
	txid     atomic.Int64                // of the last commit

	broken    atomic.Pointer[error] // see bolt_panic.go
	failStore func(error) error     // nil if no store uses the file

	page   int          // bytes of a page
	mapped atomic.Int64 // bytes of bodies read since the last forget

	dir  string // where "clean" lies
	list uint8  // how much of the free list a commit writes down (clean.go)

	progress *Progress
	wasClean bool // "clean" matched when the file was opened

	complete atomic.Bool // see replica_complete.go

	renamed bool // the file has been replaced, and the directory is not synced yet

	clk       clock.Clock
	readEnded chan struct{} // signalled after each read transaction

	meta   metaPages
	naming naming

	pins       pins
	openPinned openPinned
	names      *files // only names the pinned files
}

const forgetAfter = 32 << 20

const (
	chunkKeys  = 512     // a walk copies so many entries,
	chunkBytes = 1 << 20 // or so many bytes, before it lets the file go
)

func boltOptions(nat vfs.Native, readOnly bool) *bolt.Options {
	return &bolt.Options{
		// The directory lock is ours; this one would only make a second opener wait.
		Timeout:        time.Second,
		NoFreelistSync: true,
		NoSync:         vfs.SkipsSyncs(nat),
		NoGrowSync:     vfs.SkipsSyncs(nat),
		FreelistType:   bolt.FreelistMapType,
		ReadOnly:       readOnly,
		OpenFile:       nat.OpenNative,
	}
}

// createState makes an empty state file: under its name there is never a half-made one.
func createState(fsys vfs.FS, dir string) error {
	nat, ok := fsys.(vfs.Native)
	if !ok {
		return errors.New("store: this file system has no real files, bbolt needs one")
	}
	path := statePath(dir)
	tmp := path + ".new"
	if err := removeIfPresent(fsys, tmp); err != nil {
		return err
	}
	err := nat.Durable(tmp, func() error {
		db, err := bolt.Open(tmp, 0o600, boltOptions(nat, false))
		if err != nil {
			return err
		}
		return db.Close()
	})
	if err != nil {
		return fmt.Errorf("store: create %s: %w", path, err)
	}
	if err := fsys.Rename(tmp, path); err != nil {
		return fmt.Errorf("store: create %s: %w", path, err)
	}
	return fsys.SyncDir(dir)
}

// openState opens the state file. Before bbolt maps it, its structure is checked with plain reads: bbolt trusts
// what it maps, and a wrong page number would end the process. When "clean" fits, the pages with heads and bodies are left
// out: Live reads the former, and the start must not take longer the more there is of the latter.
func openState(o Options) (*state, error) {
	fsys, dir := o.FS, o.Dir
	nat, ok := fsys.(vfs.Native)
	if !ok {
		return nil, errors.New("store: this file system has no real files, bbolt needs one")
	}
	s := &state{fs: fsys, nat: nat, path: statePath(dir), dir: dir, names: newFiles(fsys, dir), progress: o.Progress, wasClean: endedCleanly(fsys, nat, dir),
		clk: o.Clock, readEnded: make(chan struct{}, 1)}
	depth := everyPage
	if s.wasClean && o.replicated {
		depth = noBodyLeaves
	} else if s.wasClean {
		depth = noMessageLeaves
	}
	s.naming.namer = o.Namer
	if err := verifyPages(nat, s.path, depth, s.progress); IsDamage(err) {
		if worse := verifyPages(nat, s.path, salvaging, s.progress); worse != nil {
			return nil, unsalvageable{worse}
		}
		if !o.AcceptLoss {
			return nil, err
		}
	} else if err != nil {
		return nil, err
	}
	db, info, err := s.open(s.path, o.ReadOnly)
	if err != nil {
		return nil, fmt.Errorf("store: open %s: %w", s.path, err)
	}
	s.use(db, info)
	s.page = s.db.Load().Info().PageSize // asked once: it looks at the map, which moves later
	s.forget()
	return s, nil
}

// open maps the state file or its copy.
func (s *state) open(path string, readOnly bool) (db *bolt.DB, info fs.FileInfo, err error) {
	err = guard(s.fs, path, func() (err error) {
		if info, err = s.fs.Stat(path); err == nil {
			db, err = bolt.Open(path, 0o600, boltOptions(s.nat, readOnly))
		}
		return err
	})
	return db, info, err
}

// use makes an open file the current one.
func (s *state) use(db *bolt.DB, info fs.FileInfo) {
	s.txid.Store(0)
	s.db.Store(db)
	_ = s.transact(db, readTx, func(tx *bolt.Tx) error { s.txid.Store(int64(tx.ID())); return nil }) // the next one would fail too
	s.identity.Store(&info)
}

// faultAround is how much Linux maps when one page is touched.
const faultAround = 64 << 10

// touched counts n bytes read through the map, and unmaps the pages when they add up.
func (s *state) touched(tx *bolt.Tx, n int) {
	if s.mapped.Add(int64(n)) > forgetAfter {
		s.mapped.Store(0)
		_ = dontNeed(tx.DB().Info().Data, tx.Size()) // advice only
	}
}

// spare tells how many bytes of the file are in no use: the next records go there first.
func (s *state) spare() uint64 {
	return uint64(s.freePages()) * uint64(s.page)
}

func (s *state) freePages() int {
	st := s.db.Load().Stats()
	return st.FreePageN + st.PendingPageN
}

// forget lets the system take back what was mapped: a walk over the whole file must not count as memory in use.
func (s *state) forget() {
	_ = s.view(func(tx *bolt.Tx) error { // the map does not move while a reader is there
		return dontNeed(tx.DB().Info().Data, tx.Size())
	})
}

// guard turns a panic of bbolt, or a fault in its map, into an error.
func guard(fsys vfs.FS, path string, fn func() error) (err error) {
	old := debug.SetPanicOnFault(true)
	defer func() {
		debug.SetPanicOnFault(old)
		if p := recover(); p != nil {
			err = faultOf(fsys, path, p)
		}
	}()
	return fn()
}

// faultOf is ErrCorrupt, or ErrFull for a fault in the map on a full disk: a file system in memory may have no page then for a part of
// the file that nothing was written to.
func faultOf(fsys vfs.FS, path string, p any) error {
	if _, inMap := p.(interface{ Addr() uintptr }); inMap {
		if free, err := fsys.Free(filepath.Dir(path)); err == nil && free < uint64(os.Getpagesize()) {
			return fmt.Errorf("%w: %s cannot be read: %v", ErrFull, path, p)
		}
	}
	return corrupt(path, "bbolt", fmt.Sprint(p))
}

var errOlderCommit = errors.New("bbolt uses the older meta page")

func (s *state) view(fn func(*bolt.Tx) error) error {
	for repaired := false; ; {
		db, committed := s.db.Load(), s.txid.Load()
		err := boltClosed(s.transact(db, readTx, func(tx *bolt.Tx) error {
			if !repaired && int64(tx.ID()) < committed {
				return errOlderCommit
			}
			return fn(tx)
		}))
		select {
		case s.readEnded <- struct{}{}:
		default:
		}
		if err == errOlderCommit {
			s.repairMetaPages()
			repaired = true
		} else if !errors.Is(err, ErrClosed) || s.db.Load() == db { // otherwise compact replaced the file
			return err
		}
	}
}

// update runs fn in one bbolt transaction that is durable when update returns nil. fn may run twice.
func (s *state) update(fn func(*stateTx) error) error {
	if err := s.syncRename(); err != nil {
		return err
	}
	listed, err := s.commit(fn, s.list)
	if isFull(err) && s.list != listNever {
		listed, err = s.commit(fn, listNever)
	}
	if err == nil && listed {
		s.sayClean(false)
	}
	return err
}

func (s *state) commit(fn func(*stateTx) error, list uint8) (listed bool, err error) {
	defer s.changeMetaPages()()
	err = boltClosed(s.nat.Durable(s.path, func() error {
		return s.transact(s.db.Load(), writeTx, func(tx *bolt.Tx) error {
			t := &stateTx{tx: tx, buckets: map[string]*bolt.Bucket{}}
			id := int64(tx.ID())
			tx.OnCommit(func() {
				s.txid.Store(id)
				s.pins.apply(t.pinChanges)
			})
			err := fn(t)
			if err == nil {
				err = t.storeBases()
			}
			if err == nil {
				err = s.storeComplete(tx)
			}
			listed = listFree(list, t.last, s.freePages())
			s.db.Load().NoFreelistSync = !listed // asked for at the end of Update, in this goroutine
			return err
		})
	}))
	return listed, err
}

// sparePages are free in the state file after each checkpoint, so that one can take messages out of it on a full disk. bbolt writes each
// page that it changes to a free one, and gives up the old one when the next commit is over.
const (
	sparePages = 64
	leastPages = 32 // of them, for what gives pages back: who needs more than that does without
	spareKey   = "spare"
)

// keepSpare makes the file longer by what of sparePages is not free.
func (s *state) keepSpare() error {
	if s.freePages() >= sparePages {
		return nil
	}
	name, key := []byte(bucketLog), []byte(spareKey)
	err := s.update(func(t *stateTx) error {
		if t.tx.Bucket(name) == nil { // the log bucket must always hold a replay position
			if err := t.setReplay(position{}); err != nil {
				return err
			}
		}
		return t.putRecord(name, key, sealRecord(name, key, make([]byte, sparePages*s.page)))
	})
	if err != nil {
		return err
	}
	return s.update(func(t *stateTx) error {
		t.last = true
		b, err := t.bucket(name, true)
		if err != nil {
			return err
		}
		return b.Delete(key)
	})
}

func (s *state) close() error {
	defer s.openPinned.close()
	return s.db.Load().Close()
}

// stateTx writes records in one bbolt transaction.
type stateTx struct {
	tx      *bolt.Tx
	buckets map[string]*bolt.Bucket
	last    bool   // of a checkpoint
	key     []byte // used again: bbolt copies keys, but not values

	pinChanges []pinChange
	bases      map[[baseKeyLen]byte]*baseUse

	appended    messageKey // the last message of its queue; see endsBefore
	hasAppended bool       // no record has been put since
}

// bucket returns the bucket by name; with make false it may return nil.
func (t *stateTx) bucket(name []byte, make bool) (*bolt.Bucket, error) {
	if b, known := t.buckets[string(name)]; b != nil || known && !make {
		return b, nil
	}
	b := t.tx.Bucket(name)
	if b == nil && make {
		var err error
		if b, err = t.tx.CreateBucket(name); err != nil {
			return nil, err
		}
	}
	if b != nil && name[0] != bucketTable {
		b.FillPercent = 0.95 // keys only rise
	}
	t.buckets[string(name)] = b
	return b, nil
}

// putSealed is put of records that have been made, which must stay as they are until the transaction is over; body is nil when there is none.
func (t *stateTx) putSealed(heads, bodies []byte, s Seq, head sealedHead, body []byte) error {
	t.key = be.AppendUint64(t.key[:0], uint64(s))
	if err := t.removeBodyRef(QID(be.Uint32(heads[1:])), t.key); err != nil { // left by an interrupted checkpoint
		return err
	}
	if err := t.putHead(heads, t.key, head); err != nil || body == nil {
		return err
	}
	return t.putRecord(bodies, t.key, body)
}

func (t *stateTx) remove(q QID, s Seq) error { return t.removeKey(q, seqKey(s)) }

func (t *stateTx) removeKey(q QID, key []byte) error {
	t.releaseBase(queueBucket(bucketHead, q), key)
	for _, kind := range []byte{bucketHead, bucketBody} {
		b, err := t.bucket(queueBucket(kind, q), false)
		if err != nil {
			return err
		}
		if b != nil {
			if err := deleteWithChunks(b, key); err != nil {
				return err
			}
		}
	}
	return t.removeBodyRef(q, key)
}

// setHead does nothing when the message is not there: a unit may come behind the one that removed it.
func (t *stateTx) setHead(file string, q QID, s Seq, head []byte) error {
	name, key := queueBucket(bucketHead, q), seqKey(s)
	b, err := t.bucket(name, false)
	if err != nil || b == nil {
		return err
	}
	rec := b.Get(key)
	if rec == nil {
		return nil
	}
	old, err := openHead(file, name, key, rec)
	if err != nil {
		return err
	}
	return t.putHead(name, key, plainHead(name, key, old.bodyLen, head))
}

// dropQueue releases no bases: freezer.removals has removed the messages that have one.
func (t *stateTx) dropQueue(q QID) error {
	eachBodyRef(t.tx, q, allSeqs, func(b pinnedBody) { t.pinChanges = appendPinChanges(t.pinChanges, b, false) })
	for _, kind := range []byte{bucketHead, bucketBody, bucketRef} {
		name := queueBucket(kind, q)
		delete(t.buckets, string(name))
		if t.tx.Bucket(name) == nil {
			continue
		}
		if err := t.tx.DeleteBucket(name); err != nil {
			return err
		}
	}
	return nil
}

// setSealed is set of a record that has been made, which must stay as it is until the transaction is over.
func (t *stateTx) setSealed(table Table, key, rec []byte) error {
	t.key = append(append(t.key[:0], storedPrefix), key...)
	return t.putRecord(tableBucket(table), t.key, rec)
}

func (t *stateTx) unset(table Table, key []byte) error {
	b, err := t.bucket(tableBucket(table), false)
	if err != nil || b == nil {
		return err
	}
	return b.Delete(storedKey(key))
}

// storedKey prefixes a table key with a byte, because bbolt takes no empty key.
func storedKey(key []byte) []byte { return append([]byte{storedPrefix}, key...) }

const storedPrefix = 'k'

// storedRecord returns nil if the bucket or the key is absent. The result is not verified, and is valid within tx.
func storedRecord(tx *bolt.Tx, bucket, key []byte) []byte {
	if b := tx.Bucket(bucket); b != nil {
		return b.Get(key)
	}
	return nil
}

func (s *state) get(table Table, key []byte) (out []byte, err error) {
	name := tableBucket(table)
	err = s.view(func(tx *bolt.Tx) error {
		rec := storedRecord(tx, name, storedKey(key))
		if rec == nil {
			return ErrNotFound
		}
		val, err := openRecord(s.path, name, storedKey(key), rec)
		out = append([]byte{}, val...)
		s.touched(tx, len(val))
		return err
	})
	return out, err
}

func (s *state) read(q QID, sq Seq, buf []byte) (rec Rec, err error) {
	name, key := queueBucket(bucketHead, q), seqKey(sq)
	err = s.viewBodies(func(tx *bolt.Tx) error {
		stored := storedRecord(tx, name, key)
		if stored == nil {
			return ErrNotFound
		}
		h, err := s.fullHead(tx, name, key, stored)
		if err != nil {
			return err
		}
		body, err := s.body(tx, q, key, h.bodyLen, buf, s.readForGet)
		if err != nil {
			return err
		}
		rec = Rec{Head: append([]byte{}, h.head...), Body: body, Persistent: true}
		s.touched(tx, len(body)+4096)
		return nil
	})
	return rec, err
}

// body returns a copy of the stored body of n bytes, in buf if it fits.
func (s *state) body(tx *bolt.Tx, q QID, key []byte, n uint32, buf []byte, pinnedFiles extentReader) ([]byte, error) {
	if n == 0 {
		return nil, nil
	}
	name := queueBucket(bucketBody, q)
	b := tx.Bucket(name)
	var stored []byte
	if b != nil {
		stored = b.Get(key)
	}
	if stored == nil {
		r, pinned, err := s.bodyRef(tx, q, key, n)
		if !pinned {
			err = corrupt(s.path, placeOf(name, key), "body is missing")
		}
		if err != nil {
			return nil, err
		}
		buf = sized(buf, n)
		return buf, namingMessage(r.readChunks(pinnedFiles, buf, ignoreChunk), name, key)
	}
	body, err := openRecord(s.path, name, key, stored)
	if err == nil {
		body, err = s.joinChunks(b, name, key, append(sized(buf, n)[:0], body...), n)
	}
	if err == nil && len(body) != int(n) {
		err = corrupt(s.path, placeOf(name, key), fmt.Sprintf("body has %d bytes, the header says %d", len(body), n))
	}
	return body, err
}

// queues lists the queues that have a bucket of heads.
func (s *state) queues() (out []QID, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, _ *bolt.Bucket) error {
			if len(name) == 5 && name[0] == bucketHead {
				out = append(out, QID(be.Uint32(name[1:])))
			}
			return nil
		})
	})
	return out, err
}

// heads returns the next messages of q from seq on; an empty answer is the end.
func (s *state) heads(q QID, from Seq) (out []storedHead, err error) {
	name := queueBucket(bucketHead, q)
	err = s.chunk(name, seqKey(from), nil, func(key, val []byte) error {
		out = append(out, storedHead{})
		return out[len(out)-1].decode(s.path, name, key, bytes.Clone(val))
	})
	return out, err
}

type kv struct{ k, v []byte }

// entries returns the next entries of a table in [from, to); an empty answer is the end.
func (s *state) entries(table Table, from, to []byte) (out []kv, err error) {
	stop := []byte{'k' + 1}
	if to != nil {
		stop = storedKey(to)
	}
	err = s.chunk(tableBucket(table), storedKey(from), stop, func(key, val []byte) error {
		out = append(out, kv{append([]byte{}, key[1:]...), append([]byte{}, val...)})
		return nil
	})
	return out, err
}

// chunk walks a part of a bucket in one short read transaction. Walks are never longer than that: bbolt cannot
// grow its map, so nobody could commit, while a reader is open.
func (s *state) chunk(name, from, to []byte, fn func(key, val []byte) error) error {
	return s.view(func(tx *bolt.Tx) error {
		b := tx.Bucket(name)
		if b == nil {
			return nil
		}
		c := b.Cursor()
		n, size := 0, 0
		for k, rec := c.Seek(from); k != nil && n < chunkKeys && size < chunkBytes; k, rec = c.Next() {
			if to != nil && bytes.Compare(k, to) >= 0 {
				return nil
			}
			val, err := openRecord(s.path, name, k, rec)
			if err != nil {
				return err
			}
			if err := fn(k, val); err != nil {
				return err
			}
			s.touched(tx, len(val))
			n, size = n+1, size+len(val)
		}
		return nil
	})
}
