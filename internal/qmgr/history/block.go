package history

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"math"
)

const (
	magic      = "QMH\x01" // the last byte is the version
	headerSize = 60
	maxPayload = 256 << 10

	finalBlock  = 1
	hashedBlock = 2
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// loss counts entries that were not written. Like all times in this package, from and to are Unix microseconds.
type loss struct{ count, from, to int64 }

func (l *loss) add(more loss) {
	switch {
	case more.count == 0:
	case l.count == 0:
		*l = more
	default:
		*l = loss{l.count + more.count, min(l.from, more.from), max(l.to, more.to)}
	}
}

// header says that its block has all entries of a period, apart from those that are lost.
type header struct {
	sequence uint32 // 0 for the first block after a start
	from, to int64  // from is the to of the block before
	lost     loss
	final    bool // the last block before an orderly stop
	hashed   bool // an entry has hashes instead of identifiers
}

// seal fills in the header at the start of a block.
func (h *header) seal(data []byte) {
	var flags uint32
	if h.final {
		flags |= finalBlock
	}
	if h.hashed {
		flags |= hashedBlock
	}
	le, payload := binary.LittleEndian, data[headerSize:]
	b := append(data[:0], magic...)
	for _, n := range []uint32{flags, h.sequence, uint32(len(payload)), uint32(min(h.lost.count, math.MaxInt32))} {
		b = le.AppendUint32(b, n)
	}
	for _, t := range []int64{h.from, h.to, h.lost.from, h.lost.to} {
		b = le.AppendUint64(b, uint64(t))
	}
	b = le.AppendUint32(b, crc32.Checksum(payload, castagnoli))
	le.PutUint32(data[len(b):], crc32.Checksum(b, castagnoli))
}

// parseBlock reads the block at the start of data, which begins with the magic.
func parseBlock(data []byte) (h header, payload []byte, intact bool) {
	le := binary.LittleEndian
	if len(data) < headerSize || le.Uint32(data[56:]) != crc32.Checksum(data[:56], castagnoli) {
		return h, nil, false
	}
	flags, length := le.Uint32(data[4:]), le.Uint32(data[12:])
	if length > maxPayload || int(length) > len(data)-headerSize {
		return h, nil, false
	}
	timeAt := func(offset int) int64 { return int64(le.Uint64(data[offset:])) }
	h = header{sequence: le.Uint32(data[8:]), from: timeAt(20), to: timeAt(28),
		lost:  loss{int64(le.Uint32(data[16:])), timeAt(36), timeAt(44)},
		final: flags&finalBlock != 0, hashed: flags&hashedBlock != 0}
	payload = data[headerSize:][:length]
	return h, payload, isTime(h.from) && isTime(h.to) && isTime(h.lost.from) && isTime(h.lost.to) &&
		le.Uint32(data[52:]) == crc32.Checksum(payload, castagnoli)
}

// isTime rules out what JSON could not show.
func isTime(t int64) bool { return t >= 0 && t < 1<<57 }

// blocksOf returns the intact blocks of a file. After damage it looks for the next magic.
func blocksOf(file []byte) iter.Seq2[header, []byte] {
	return func(yield func(header, []byte) bool) {
		for {
			at := bytes.Index(file, []byte(magic))
			if at < 0 {
				return
			}
			h, payload, intact := parseBlock(file[at:])
			if !intact {
				file = file[at+len(magic):]
				continue
			}
			if !yield(h, payload) {
				return
			}
			file = file[at+headerSize+len(payload):]
		}
	}
}

// cursor reads the fields of a payload. After the first error, each read returns zero.
type cursor struct {
	rest   []byte
	broken bool
}

func (c *cursor) fail() { c.rest, c.broken = nil, true }

func (c *cursor) uvarint() uint64 {
	v, n := binary.Uvarint(c.rest)
	if n <= 0 || v > math.MaxInt64 {
		c.fail()
		return 0
	}
	c.rest = c.rest[n:]
	return v
}

func (c *cursor) varint() int64 {
	v := c.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

func (c *cursor) bytes(n uint64) (b []byte) {
	if n > uint64(len(c.rest)) {
		c.fail()
		return nil
	}
	b, c.rest = c.rest[:n], c.rest[n:]
	return b
}
