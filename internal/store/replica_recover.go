package store

import (
	"errors"
	"fmt"
	"os"

	bolt "go.etcd.io/bbolt"
)

// Opening a replicated store. Recovery only indexes the entries; Raft delivers the committed ones again.

// ErrReplicated reports an attempt to open a replicated store as an ordinary one.
var ErrReplicated = errors.New("store: this is an instance of a replicated queue manager")

// Applied identifies the state after an entry that ends a batch.
type Applied struct {
	Index, Term uint64
	Members     []byte // not interpreted by the store
}

const appliedKey = "applied"

func (t *stateTx) setApplied(a Applied) error {
	name, key := []byte(bucketLog), []byte(appliedKey)
	return t.putRecord(name, key, sealRecord(name, key, le.AppendUint64(le.AppendUint64(nil, a.Index), a.Term), a.Members))
}

// applied reads how far the last complete checkpoint got.
func (s *state) applied() (a Applied, err error) {
	name, key := []byte(bucketLog), []byte(appliedKey)
	err = s.view(func(tx *bolt.Tx) error {
		rec := storedRecord(tx, name, key)
		if len(rec) < recordHeader+16 {
			return corrupt(s.path, "bucket log", "the applied index is missing")
		}
		v, err := openRecord(s.path, name, key, rec)
		if err == nil {
			a = Applied{Index: le.Uint64(v), Term: le.Uint64(v[8:]), Members: append([]byte{}, v[16:]...)}
		}
		return err
	})
	return a, err
}

// IsDamage reports whether err says that the store's own files are damaged.
func IsDamage(err error) bool {
	var c *corruption
	return errors.As(err, &c)
}

// OpenReplica opens a replicated store, after completing an interrupted Install. It checks the records only if the state file is
// not as a checkpoint left it, or was found to be damaged. The caller runs Scrub, so that damage is found while the other instances
// can still repair it.
func OpenReplica(o Options) (*ReplicaLog, error) {
	o.setDefaults()
	_ = o.FS.Remove(newKeptPath(o.Dir)) // the replacement of a store that does not open may need the space
	if err := finishInstall(o.FS, o.Dir); err != nil {
		return nil, err
	}
	switch n, err := readFormat(o.FS, o.Dir); {
	case err != nil:
		return nil, err
	case !isReplicatedFormat(n):
		return nil, corrupt(formatPath(o.Dir), "file", "missing, or not that of a replicated store")
	}
	if err := makeLogDirs(o.FS, o.Dir); err != nil {
		return nil, err
	}
	o.replicated, o.verify = true, true
	s, err := startLog(o)
	if err != nil {
		return nil, err
	}
	go s.rep.indexRetained()
	return s.rep, nil
}

// load prepares sc to index the log from start on. It returns the first segment to keep.
func (r *ReplicaLog) load(sc *scanner, start position) (first uint32, err error) {
	if r.s.opt.verify && !r.s.state.wasClean {
		if err := r.s.state.verifyRecords(func(damagedBody) bool { return true }); err != nil { // Scrub notes those
			return 0, err
		}
	}
	if r.applied, err = r.s.state.applied(); err != nil {
		return 0, err
	}
	r.boundary, r.frozen = r.applied, r.applied
	r.index = entryIndex{prev: r.applied.Index, prevTerm: r.applied.Term}
	first = start.seg
	if r.s.opt.verify {
		first = r.openRetained(start)
	}
	r.index.commit = r.applied.Index
	sc.visit = r.index.visitor(sc, r.applied.Index)
	return first, nil
}

// loaded runs when the log has been read and the writer is ready.
func (r *ReplicaLog) loaded() {
	if !r.s.state.complete.Load() {
		r.gate = r.index.last()
	}
	r.end = r.s.w.position()
	r.measureRetained()
}

// position is where the next frame goes.
func (w *logWriter) position() position {
	if w.cur == nil || w.ended {
		return position{lsn: w.lsn, seg: w.last + 1}
	}
	return position{lsn: w.lsn, seg: w.cur.no, off: w.off}
}

// applyAll applies the whole local log, whether committed or not.
func (r *ReplicaLog) applyAll() error {
	_, last := r.Bounds()
	for index := r.Applied().Index + 1; index <= last; index++ {
		e, err := r.Entry(index)
		if err == nil {
			err = r.Apply(e, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkEntries is the checker's reading of a replicated log: every frame must be intact and every entry must decode.
// It passes the operations that are known to be committed to apply.
func checkEntries(l *files, start position, applied Applied, apply func(*logOp)) error {
	x := entryIndex{prev: applied.Index, prevTerm: applied.Term}
	sc := &scanner{files: l, flag: os.O_RDONLY, vouched: l.durable()}
	sc.visit = x.visitor(sc, applied.Index)
	if err := sc.run(start); err != nil {
		return err
	}
	batches, term := newOpenBatches(func([]ref) uint64 { return firstExtentList }), applied.Term
	for _, slot := range x.slots {
		e, err := l.readEntry(slot)
		if err != nil {
			return err
		}
		if e.Term != term {
			term = e.Term
			batches.reset()
		}
		if e.Type != 0 || len(e.Data) == 0 {
			continue
		}
		d := batches.of(e.Data)
		end, err := d.decode(e.Data, slot.seg, 0)
		if err != nil {
			return corrupt(l.segName(slot.seg), fmt.Sprintf("offset %d", slot.off), err.Error())
		}
		if end && e.Index <= x.commit {
			for i := range d.ops {
				apply(&d.ops[i])
			}
		}
		if end {
			d.reset()
		}
	}
	return nil
}
