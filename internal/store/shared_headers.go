package store

import (
	"bytes"
	"maps"
	"math"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// A header that is a patch in the log (patch.go) stays one in the state file. Its base is a record of bucketShared, with the number of
// headers that use it. That number changes in the same transaction as those headers, and the last one takes the base with it. If a header
// or a base is damaged, the number is not lowered: the base then stays, which loses nothing.
//
// A base is in the state file, and not in a pinned file, so that a start reads no other file and a lost file costs only bodies.

const (
	bucketShared = "shared" // base key → users u32 | header

	baseKeyLen  = 12      // segment, offset and checksum of the base in the log
	usersLen    = 4       // what a base's value has before the header
	patchedFlag = 1 << 31 // in a header record's body length: a base key and runs follow

	maxCachedBases = 16 << 20
)

// sealedHead is a header record. If it is a patch, base is the header that it applies to.
type sealedHead struct{ rec, base []byte }

// sealHead makes the record of a message from the verified bytes that the log has at e.head.
func (f *freezer) sealHead(q QID, s Seq, e entry, logged []byte) (h sealedHead, err error) {
	name, key := queueBucket(bucketHead, q), seqKey(s)
	if !e.head.isPatch() {
		return plainHead(name, key, e.body.n, logged), nil
	}
	full, err := f.s.files.expand(e.head, logged, f.readBase)
	if err != nil {
		return h, err
	}
	if !f.keepsPatches {
		return plainHead(name, key, e.body.n, full), nil
	}
	at, _ := e.head.base(logged) // expand has checked it
	start := le.AppendUint32(make([]byte, 0, bodyLenSize+baseKeyLen), e.body.n|patchedFlag)
	start = be.AppendUint32(be.AppendUint32(be.AppendUint32(start, at.seg), uint32(at.off)), at.crc)
	return sealedHead{sealRecord(name, key, start, logged[patchPrefixLen:]), f.bases[at]}, nil
}

func plainHead(bucket, key []byte, bodyLen uint32, head []byte) sealedHead {
	return sealedHead{rec: sealRecord(bucket, key, le.AppendUint32(nil, bodyLen), head)}
}

// readBase leaves a base in f.bases, because a checkpoint goes queue by queue and needs it for each.
func (f *freezer) readBase(at ref) ([]byte, error) {
	if base, cached := f.bases[at]; cached {
		return base, nil
	}
	base, err := f.s.files.read(at)
	if err != nil {
		return nil, err
	}
	if f.bases == nil || f.basesBytes > maxCachedBases {
		f.bases, f.basesBytes = map[ref][]byte{}, 0
	}
	f.bases[at] = base
	f.basesBytes += len(base)
	return base, nil
}

// mayWritePatches records the format that has patches. If the disk has no space for that, headers are written in full.
func (s *logStore) mayWritePatches() (bool, error) {
	err := s.requireFormat(formatPatched)
	if isFull(err) {
		return false, nil
	}
	return err == nil, err
}

// baseUse is a base within a transaction.
type baseUse struct {
	head    []byte // nil if there is none yet
	users   uint32
	changed bool
	damaged bool
}

func (t *stateTx) base(key []byte) *baseUse {
	if use := t.bases[[baseKeyLen]byte(key)]; use != nil {
		return use
	}
	use := &baseUse{}
	if shared, _ := t.bucket([]byte(bucketShared), false); shared != nil {
		if rec := shared.Get(key); rec != nil {
			var ok bool
			use.users, use.head, ok = openBase(key, rec)
			use.damaged = !ok
		}
	}
	if t.bases == nil {
		t.bases = map[[baseKeyLen]byte]*baseUse{}
	}
	t.bases[[baseKeyLen]byte(key)] = use
	return use
}

func openBase(key, rec []byte) (users uint32, head []byte, ok bool) {
	val, err := openRecord("", []byte(bucketShared), key, rec)
	if err != nil || len(val) < usersLen {
		return 0, nil, false
	}
	return le.Uint32(val), val[usersLen:], true
}

// putHead stores a header record, in place of any that has its key. Nothing else writes one.
func (t *stateTx) putHead(bucket, key []byte, h sealedHead) error {
	t.releaseBase(bucket, key)
	if h.base == nil {
		return t.putRecord(bucket, key, h.rec)
	}
	var stored storedHead
	_ = stored.decode("", bucket, key, h.rec[recordHeader:]) // sealHead has made it
	use := t.base(stored.baseKey)
	if use.damaged || use.users == math.MaxUint32 || use.users > 0 && !bytes.Equal(use.head, h.base) { // another log had that position
		full, _ := applyRuns(nil, h.base, stored.head)
		return t.putRecord(bucket, key, plainHead(bucket, key, stored.bodyLen, full).rec)
	}
	use.head, use.users, use.changed = h.base, use.users+1, true
	return t.putRecord(bucket, key, h.rec)
}

// releaseBase drops a header record's reference to its shared base, if it has one. Call it before deleting or replacing the record.
func (t *stateTx) releaseBase(bucket, key []byte) {
	if shared, _ := t.bucket([]byte(bucketShared), false); shared == nil && t.bases == nil {
		return
	}
	heads, _ := t.bucket(bucket, false)
	if heads == nil {
		return
	}
	if rec := heads.Get(key); isPatched(rec) {
		if stored, err := openHead("", bucket, key, rec); err == nil {
			if use := t.base(stored.baseKey); use.users > 0 {
				use.users, use.changed = use.users-1, true
			}
		}
	}
}

// isPatched looks at a header record without verifying it.
func isPatched(rec []byte) bool {
	return len(rec) >= recordHeader+bodyLenSize && le.Uint32(rec[recordHeader:])&patchedFlag != 0
}

// storeBases ends a transaction.
func (t *stateTx) storeBases() error {
	name := []byte(bucketShared)
	for _, key := range slices.SortedFunc(maps.Keys(t.bases), func(a, b [baseKeyLen]byte) int { return bytes.Compare(a[:], b[:]) }) {
		use := t.bases[key]
		if !use.changed {
			continue
		}
		shared, err := t.bucket(name, true)
		switch {
		case err != nil:
		case use.users == 0:
			err = shared.Delete(key[:])
		default:
			err = shared.Put(key[:], sealRecord(name, key[:], le.AppendUint32(nil, use.users), use.head))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// storedBase returns nil if a base is damaged or missing. The result is valid within tx.
func (s *state) storedBase(tx *bolt.Tx, key []byte) []byte {
	shared := tx.Bucket([]byte(bucketShared))
	if shared == nil {
		return nil
	}
	_, base, _ := openBase(key, shared.Get(key))
	s.touched(tx, len(base))
	return base
}

// appendFull appends the header of a record that is a patch. base may be nil.
func (s *state) appendFull(dst, base []byte, q QID, h storedHead) ([]byte, error) {
	dst, ok := applyRuns(dst, base, h.head)
	if !ok || base == nil {
		return nil, corrupt(s.path, placeOf(queueBucket(bucketHead, q), seqKey(h.s)), "the header that it shares with others is damaged or missing")
	}
	return dst, nil
}

// fullHead verifies a header record, and returns it with the whole header, which may alias rec.
func (s *state) fullHead(tx *bolt.Tx, bucket, key, rec []byte) (h storedHead, err error) {
	h, err = openHead(s.path, bucket, key, rec)
	if err == nil && h.baseKey != nil {
		base := s.storedBase(tx, h.baseKey)
		h.head, err = s.appendFull(make([]byte, 0, len(base)+len(h.head)), base, QID(be.Uint32(bucket[1:])), h)
		h.baseKey = nil
	}
	return h, err
}

// headExpander serves one walk through all queues, each of which may need the same bases. The caller excludes writers.
type headExpander struct {
	bases map[[baseKeyLen]byte][]byte
	bytes int
	buf   []byte
}

// expand replaces the patches among heads by whole headers, which are valid until the next call.
func (x *headExpander) expand(s *state, q QID, heads []storedHead) error {
	if !slices.ContainsFunc(heads, func(h storedHead) bool { return h.baseKey != nil }) {
		return nil
	}
	if x.bases == nil {
		x.bases = map[[baseKeyLen]byte][]byte{}
	}
	return s.view(func(tx *bolt.Tx) (err error) {
		x.buf = x.buf[:0]
		for i, h := range heads {
			if h.baseKey == nil {
				continue
			}
			base, cached := x.bases[[baseKeyLen]byte(h.baseKey)]
			if !cached {
				base = s.storedBase(tx, h.baseKey)
			}
			if !cached && x.bytes < maxCachedBases {
				x.bases[[baseKeyLen]byte(h.baseKey)] = bytes.Clone(base)
				x.bytes += len(base)
			}
			at := len(x.buf)
			if x.buf, err = s.appendFull(x.buf, base, q, h); err != nil {
				return err
			}
			heads[i].head, heads[i].baseKey = slices.Clip(x.buf[at:]), nil
		}
		return nil
	})
}

func (s *state) hasSharedHeaders() (has bool, err error) {
	err = s.view(func(tx *bolt.Tx) error { has = tx.Bucket([]byte(bucketShared)) != nil; return nil })
	return has, err
}

// patchedMessages lists the messages of a queue whose header records are patches.
func (s *state) patchedMessages(q QID) (seqs []Seq, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		heads := tx.Bucket(queueBucket(bucketHead, q))
		if heads == nil || tx.Bucket([]byte(bucketShared)) == nil {
			return nil
		}
		return heads.ForEach(func(key, rec []byte) error {
			if s.touched(tx, len(rec)); len(key) == 8 && isPatched(rec) {
				seqs = append(seqs, Seq(be.Uint64(key)))
			}
			return nil
		})
	})
	return seqs, err
}

// unshareCost is the space that unshareHeaders takes.
func (s *state) unshareCost() (cost space.Cost, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		shared := tx.Bucket([]byte(bucketShared))
		if shared == nil {
			return nil
		}
		return shared.ForEach(func(key, rec []byte) error {
			users, head, _ := openBase(key, rec)
			cost.Files += inStateFile(0, int64(users)*int64(len(head)))
			return nil
		})
	})
	return cost, err
}

// unshareHeaders stores every header in full, which leaves a file that the earlier formats allow. The caller holds ck.run.
func (s *logStore) unshareHeaders() error {
	if has, err := s.state.hasSharedHeaders(); !has {
		return err
	}
	queues, err := s.state.queues()
	f := s.newFreezer(nil)
	f.measure()
	for i := 0; i < len(queues) && err == nil; i++ {
		var seqs []Seq
		seqs, err = s.state.patchedMessages(queues[i])
		for j := 0; j < len(seqs) && err == nil; j++ {
			name, key := queueBucket(bucketHead, queues[i]), seqKey(seqs[j])
			err = f.addStep(maxPatchedHeader, step{takes: true, do: func(t *stateTx) error {
				h, err := s.state.fullHead(t.tx, name, key, t.tx.Bucket(name).Get(key))
				if err != nil {
					return err
				}
				return t.putHead(name, key, plainHead(name, key, h.bodyLen, h.head))
			}})
		}
	}
	if err == nil {
		err = f.flush()
	}
	if err == nil {
		err = s.state.update(func(t *stateTx) error { return t.tx.DeleteBucket([]byte(bucketShared)) })
	}
	return err
}
