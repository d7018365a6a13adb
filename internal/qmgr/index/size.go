package index

import "math/bits"

const minHeaderBytes = 512

// HeaderSize is the length of a message's header and properties, rounded up to a power of two of at least 512, so that
// it fits in one byte of an Entry. The zero value stands for 512.
type HeaderSize uint8

// HeaderSizeOf rounds a length up.
func HeaderSizeOf(length int) HeaderSize {
	return HeaderSize(bits.Len(uint(max(length-1, 0) / minHeaderBytes)))
}

// With returns what a message with this header and a body of the given length adds to Index.Bytes.
func (h HeaderSize) With(body int) int64 { return int64(minHeaderBytes)<<h + int64(body) }

func (e *Entry) bytes() int64 { return e.Header.With(int(e.Size)) }

// Bytes is the size of the messages in all states, with their headers.
func (x *Index) Bytes() int64 { return x.bytes }

// Nonpersistent returns the share of Len and of Bytes that nonpersistent messages have.
func (x *Index) Nonpersistent() (messages int, bytes int64) {
	return x.nonpersistent, x.nonpersistentBytes
}

// count adds an entry to the sums, or with the sign -1 subtracts it.
func (x *Index) count(e *Entry, sign int) {
	bytes := int64(sign) * e.bytes()
	x.bytes += bytes
	if e.flags&(fLogged|fUnlogged) == 0 {
		x.nonpersistent += sign
		x.nonpersistentBytes += bytes
	}
}
