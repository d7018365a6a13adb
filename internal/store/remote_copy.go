package store

import (
	"cmp"
	"context"
	"io"
	"maps"
	"math"
	"slices"

	bolt "go.etcd.io/bbolt"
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

// loader commits whenever its unit of work is large enough.
type loader struct {
	ctx context.Context
	to  Store
	tx  *Tx
}

func (l *loader) step() error {
	if l.tx.bytes < loadBytes && l.tx.Len() < loadIntents {
		return nil
	}
	return l.commit()
}

func (l *loader) commit() error {
	err := l.to.Commit(l.ctx, l.tx)
	l.tx = &Tx{}
	return cmp.Or(err, l.ctx.Err())
}

func eachSharedEntry(s Store, fn func(table Table, key, value []byte) error) error {
	for n := range math.MaxUint8 + 1 {
		if table := Table(n); table != TableRecovery {
			if err := s.Range(table, nil, nil, func(key, value []byte) error { return fn(table, key, value) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// Load replaces all of the active store but TableRecovery by a copy. It is not atomic, but it can be repeated.
func (r *ReplicaLog) Load(ctx context.Context, from *Copy) error {
	l := &loader{ctx, r.active.Load(), &Tx{}}
	if err := l.clear(r.s); err != nil {
		return err
	}
	if err := r.Checkpoint(ctx); err != nil { // frees the space of the old data
		return err
	}
	err := eachSharedEntry(from, func(table Table, key, value []byte) error {
		l.tx.Set(table, slices.Clone(key), slices.Clone(value))
		return l.step()
	})
	if err == nil {
		err = l.messages(from)
	}
	if err != nil {
		return err
	}
	return l.commit()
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
	err = eachSharedEntry(l.to, func(table Table, key, _ []byte) error {
		l.tx.Unset(table, slices.Clone(key))
		return l.step()
	})
	if err != nil {
		return err
	}
	return l.commit()
}

// messages puts all messages with the same body in one unit of work, so that they go on sharing it.
func (l *loader) messages(from *Copy) error {
	sharers, err := from.log.state.sharers()
	if err != nil {
		return err
	}
	return from.Live(func(m Live) error {
		all, shared := sharers[messageKey{m.Q, m.S}]
		if !shared {
			all = []messageKey{{m.Q, m.S}}
		}
		var body []byte
		for i, key := range all {
			rec, err := from.Read(key.q, key.s)
			if err != nil {
				return err
			}
			if i == 0 {
				body = rec.Body
			}
			l.tx.Put(key.q, key.s, Rec{Head: slices.Clone(rec.Head), Body: body, Persistent: true})
		}
		return l.step()
	})
}

// sharers has a key for each message whose body is shared. One message of each body lists them all, and the others list none.
func (s *state) sharers() (map[messageKey][]messageKey, error) {
	queues, err := s.queues()
	if err != nil {
		return nil, err
	}
	byBody := map[ref][]messageKey{}
	err = s.view(func(tx *bolt.Tx) error {
		for _, q := range queues {
			eachBodyRef(tx, q, allSeqs, func(b pinnedBody) { byBody[b.body[0]] = append(byBody[b.body[0]], messageKey{b.q, b.s}) })
		}
		return nil
	})
	maps.DeleteFunc(byBody, func(_ ref, all []messageKey) bool { return len(all) == 1 })
	sharers := map[messageKey][]messageKey{}
	for _, all := range byBody {
		for _, key := range all {
			sharers[key] = nil
		}
		sharers[all[0]] = all
	}
	return sharers, err
}
