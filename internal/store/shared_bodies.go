package store

// The log stores a body once for all the puts of a unit of work that have it. A checkpoint keeps it so by pinning its file.

// minSharedBody is the length below which a reference, and the read that it causes, cost about as much as a copy.
const minSharedBody = 128

// worthSharing reports whether the further copies of a body would take more than the page that a reference pins.
func worthSharing(size, copies int64) bool {
	return size >= minSharedBody && (copies-1)*size >= filePage
}

// markSharedBodies marks the bodies of a unit of work, or of a batch, that a checkpoint must not copy.
func markSharedBodies(ops []logOp) {
	if !mayRepeatABody(ops) {
		return
	}
	copies := map[ref]int64{}
	for i := range ops {
		if ops[i].kind == opPut {
			copies[ops[i].b]++
		}
	}
	for i := range ops {
		if o := &ops[i]; o.kind == opPut {
			o.b.shared = worthSharing(int64(o.b.n), copies[o.b])
		}
	}
}

// mayRepeatABody is false if each body follows the previous one in the log.
func mayRepeatABody(ops []logOp) bool {
	var last ref
	for i := range ops {
		if o := &ops[i]; o.kind == opPut && o.b.n >= minSharedBody {
			if o.b.seg < last.seg || o.b.seg == last.seg && o.b.off <= last.off {
				return true
			}
			last = o.b
		}
	}
	return false
}

// checkedBodies lets one pass over the store read a shared body once. The zero value is empty.
type checkedBodies struct {
	intact map[ref]bool // by the last piece, which has the checksum
	buf    []byte
	files  *heldFiles // nil opens a file for each read, as a pass must if checkpoints go on
}

// check verifies the pinned body of a message, and returns the number of bytes that it read.
func (c *checkedBodies) check(s *state, body extents, q QID, key []byte) (int, error) {
	id := body[len(body)-1]
	if c.intact[id] {
		return 0, nil
	}
	if c.intact == nil {
		c.intact, c.buf = map[ref]bool{}, make([]byte, chunkSize)
	}
	read := s.readPinnedPiece
	if c.files != nil {
		read = c.files.read
	}
	err := body.readChunks(read, c.buf, ignoreChunk)
	if err == nil && !s.pins.hasOneReference(id) {
		c.intact[id] = true
	}
	return int(body.size()), namingMessage(err, queueBucket(bucketBody, q), key)
}
