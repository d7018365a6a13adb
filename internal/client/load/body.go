package load

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"time"
)

// A body is a stamp, random filler that is the same throughout a run, and the stamp again. So a message with a changed byte
// can still be identified. A stamp holds the producer, the sequence number, the time of the put, and a checksum that depends on the run.
const (
	stampSize = 24
	sumOffset = stampSize - 4

	// MinSize is the length of the shortest body.
	MinSize = 2 * stampSize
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
	return t
}

func (t template) newBody() []byte { return slices.Clone(t) }

func (t template) sum(stamp []byte) uint32 {
	return crc32.Update(binary.BigEndian.Uint32(t), crc32.IEEETable, stamp[:sumOffset])
}

// stamp marks a body from newBody. put counts from the start of the run.
func (t template) stamp(body []byte, m id, put time.Duration) {
	binary.BigEndian.PutUint32(body, m.producer)
	binary.BigEndian.PutUint64(body[4:], uint64(m.sequence))
	binary.BigEndian.PutUint64(body[12:], uint64(put))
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
				id:     id{binary.BigEndian.Uint32(s), int64(binary.BigEndian.Uint64(s[4:]))},
				put:    time.Duration(binary.BigEndian.Uint64(s[12:])),
				intact: len(body) == len(t) && bytes.Equal(first, last) && bytes.Equal(body[stampSize:end], t[stampSize:end]),
			}, true
		}
	}
	return reading{}, false
}
