package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"slices"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// A recovery group receives an export into a scratch directory, and loads it with ordinary commits, which reach all its instances.

// Limits of a commit that loads a copy.
const (
	loadBytes   = 4 << 20
	loadIntents = 4096
)

// ReceiveCopy stores and checks an export in o.Dir, which must not exist.
func ReceiveCopy(o Options, size int64, export io.Reader) error {
	if err := makeLogDirs(o.FS, o.Dir); err != nil {
		return err
	}
	if _, err := (Terms{}).Receive(o, size, export); err != nil {
		return err
	}
	return Install(o.FS, o.Dir)
}

// Copy is a read-only store that ReceiveCopy has made.
type Copy struct {
	Store
	Index uint64 // in the sender's log
	log   *logStore
}

// OpenCopy opens the copy in o.Dir.
func OpenCopy(o Options) (*Copy, error) {
	o.ReadOnly, o.replicated, o.Progress = true, true, nil
	s, err := openLog(o)
	if err != nil {
		return nil, err
	}
	return &Copy{Store: s, Index: s.rep.Applied().Index, log: s}, nil
}

// MergeLimit returns the bytes up to which a recovery group combines work in one commit. The ledger must admit that as a whole, so a
// larger one would be refused on a disk that has space for its parts.
func (r *ReplicaLog) MergeLimit() int { return int(min(loadBytes, r.s.disk.estimate().Margin()/2)) }

// loader commits whenever its unit of work is large enough.
type loader struct {
	ctx      context.Context
	to       Store
	maxBytes int
	tx       *Tx
	body     []byte // of the last copyMessage
}

func (l *loader) step() error {
	if l.tx.bytes < l.maxBytes && l.tx.Len() < loadIntents {
		return nil
	}
	return l.commit()
}

// commit may use the headroom of producers, as the consumers at the live site may have.
func (l *loader) commit() error {
	l.tx.class = space.Consumer
	err := l.to.Commit(l.ctx, l.tx)
	l.tx = &Tx{}
	return cmp.Or(err, l.ctx.Err())
}

// add puts all messages with the same body in one unit of work, so that they go on sharing it.
func (l *loader) add(c copyRecord) error {
	if c.kind != copySharer {
		if err := l.step(); err != nil {
			return err
		}
		l.body = c.b
	}
	if c.kind == copyEntry {
		l.tx.Set(c.table, c.a, c.b)
	} else {
		l.tx.Put(c.q, c.s, Rec{Head: c.a, Body: l.body, Persistent: true})
	}
	return nil
}

type rangeFunc func(table Table, from, to []byte, fn func(key, value []byte) error) error

func eachSharedEntry(each rangeFunc, fn func(table Table, key, value []byte) error) error {
	for n := range math.MaxUint8 + 1 {
		if table := Table(n); table != TableRecovery {
			if err := each(table, nil, nil, func(key, value []byte) error { return fn(table, key, value) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// CheckTables reads the entries that Load must read to delete them. Damage fails the store, as it would in Load.
func (r *ReplicaLog) CheckTables() error {
	return eachSharedEntry(r.active.Load().Range, func(Table, []byte, []byte) error { return nil })
}

// Load replaces all of the active store but TableRecovery by a copy. It is not atomic, but it can be repeated.
func (r *ReplicaLog) Load(ctx context.Context, from *Copy) error {
	return r.replaceContents(ctx, from.log.state.eachCopyRecord) // a copy has no log
}

func (r *ReplicaLog) replaceContents(ctx context.Context, each func(func(copyRecord) error) error) error {
	r.loading.Store(true)
	defer r.loading.Store(false)
	l := &loader{ctx: ctx, to: r.active.Load(), maxBytes: r.MergeLimit(), tx: &Tx{}}
	empty := func() error {
		l.tx = &Tx{}
		if err := l.clear(r.s); err != nil {
			return err
		}
		return r.Checkpoint(ctx) // frees the space
	}
	if err := empty(); err != nil {
		return err
	}
	err := each(l.add)
	if err == nil {
		err = l.commit()
	}
	if errors.Is(err, ErrFull) { // a part is of no use, and would leave no space for a smaller copy
		_ = empty() // the next attempt repeats it
	}
	return err
}

func (l *loader) clear(s *logStore) error {
	logged := s.delta.qids() // first, because a checkpoint moves them to the state file
	stored, err := s.state.queues()
	if err != nil {
		return err
	}
	for _, q := range append(stored, logged...) {
		l.tx.DropQueue(q)
		if err := l.step(); err != nil {
			return err
		}
	}
	err = eachSharedEntry(l.to.Range, func(table Table, key, _ []byte) error {
		l.tx.Unset(table, slices.Clone(key))
		return l.step()
	})
	if err != nil {
		return err
	}
	return l.commit()
}
