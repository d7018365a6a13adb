package store

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"
)

func TestJoinCRC(t *testing.T) {
	data := make([]byte, 4<<20+50)
	rand.NewChaCha8([32]byte{}).Read(data)
	for _, n := range []int{0, 1, 7, 4097, 200 << 10, 1<<21 - 1, 4 << 20} {
		a, b := crc32.Checksum(data[:36], castagnoli), crc32.Checksum(data[36:36+n], castagnoli)
		if got, want := joinCRC(a, b, n), crc32.Checksum(data[:36+n], castagnoli); got != want {
			t.Errorf("%d bytes: %08x, want %08x", n, got, want)
		}
	}
}
