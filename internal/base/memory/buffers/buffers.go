// Package buffers recycles the byte slices that hold messages on their way to or from a socket.
package buffers

import (
	"math/bits"
	"sync"
)

// Each size class is twice the one before. A class holds a power of two plus an eighth, which leaves room for headers.
const (
	smallest = 36 << 10
	classes  = 8
	// Max is the capacity of the largest buffer that is recycled.
	Max = smallest << (classes - 1)
)

var pools [classes]sync.Pool

func classOf(n int) int { return bits.Len(uint(max(n-1, 0) / smallest)) }

// Get returns an empty buffer with room for n bytes.
func Get(n int) []byte {
	if n > Max || n < smallest/2 {
		return make([]byte, 0, n)
	}
	class := classOf(n)
	if b, ok := pools[class].Get().(*[]byte); ok {
		return *b
	}
	return make([]byte, 0, smallest<<class)
}

// Free recycles b. Nothing may refer to its memory afterwards.
func Free(b []byte) {
	if class := classOf(cap(b)); class < classes && cap(b) == smallest<<class {
		empty := b[:0]
		pools[class].Put(&empty)
	}
}

// Grow returns b with room for n more bytes. If it has to move the contents, it frees b.
func Grow(b []byte, n int) []byte {
	if cap(b)-len(b) >= n {
		return b
	}
	grown := append(Get(max(len(b)+n, cap(b)+cap(b)/2)), b...)
	Free(b)
	return grown
}
