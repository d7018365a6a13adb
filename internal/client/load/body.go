package load

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"time"
)

// A body is a stamp, the run's tag, random filler that is the same throughout a run, and the stamp again. So a message with a changed
// byte can still be identified. A stamp holds the producer, the sequence number, the time of the put, and a checksum that
// depends on the run.
const (
	sequenceOffset = 2
	putOffset      = sequenceOffset + 6
	sumOffset      = putOffset + 6 // six bytes of nanoseconds last for 78 hours
	stampSize      = sumOffset + 4
	tagSize        = 12

	// MinSize is the length of the shortest body.
	MinSize = 2*stampSize + tagSize
)

// id identifies a message within a run.
type id struct {
	producer uint32
	sequence int64 // from 1
}

// probeID is that of every probe.
var probeID = id{}

// template is the body of a run's messages before it is stamped. Its first bytes seed the checksums.
type template []byte

func newTemplate(size int) template {
	t := make(template, size)
	rand.Read(t)
	copy(t[stampSize:], rand.Text()[:tagSize])
	return t
}

// Tag returns a text that is in the body of every message of the run. Unlike a CorrelId, it can select them behind a transmission header.
func (r *Run) Tag() string { return string(r.template[stampSize : stampSize+tagSize]) }

// readUint48 returns the number in the six bytes at an offset of a stamp, which is at least 2.
func readUint48(stamp []byte, offset int) int64 {
	return int64(binary.BigEndian.Uint64(stamp[offset-2:]) & (1<<48 - 1))
}

func putUint48(b []byte, n int64) {
	binary.BigEndian.PutUint16(b, uint16(n>>32))
	binary.BigEndian.PutUint32(b[2:], uint32(n))
}

func (t template) newBody() []byte { return slices.Clone(t) }

func (t template) sum(stamp []byte) uint32 {
	return crc32.Update(binary.BigEndian.Uint32(t), crc32.IEEETable, stamp[:sumOffset])
}

// stamp marks a body from newBody. put counts from the start of the run.
func (t template) stamp(body []byte, m id, put time.Duration) {
	binary.BigEndian.PutUint16(body, uint16(m.producer))
	putUint48(body[sequenceOffset:], m.sequence)
	putUint48(body[putOffset:], int64(put))
	binary.BigEndian.PutUint32(body[sumOffset:], t.sum(body))
	copy(body[len(body)-stampSize:], body[:stampSize])
}

// reading is what a body says of itself.
type reading struct {
	id
	put    time.Duration
	intact bool
}

// read returns false if neither end of a body has a stamp of this run.
func (t template) read(body []byte) (reading, bool) {
	if len(body) < stampSize {
		return reading{}, false
	}
	first, last := body[:stampSize], body[len(body)-stampSize:]
	for _, s := range [...][]byte{first, last} {
		if binary.BigEndian.Uint32(s[sumOffset:]) == t.sum(s) {
			end := len(t) - stampSize
			return reading{
				id:     id{uint32(binary.BigEndian.Uint16(s)), readUint48(s, sequenceOffset)},
				put:    time.Duration(readUint48(s, putOffset)),
				intact: len(body) == len(t) && bytes.Equal(first, last) && bytes.Equal(body[stampSize:end], t[stampSize:end]),
			}, true
		}
	}
	return reading{}, false
}
