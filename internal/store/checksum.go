package store

import "hash/crc32"

// joinCRC returns the checksum of a followed by b, given their checksums and the length of b. It multiplies the first by
// x^(8n) modulo the polynomial, as zlib's crc32_combine does.
func joinCRC(a, b uint32, n int) uint32 {
	for power := uint32(1) << (31 - 8); n > 0; n, power = n>>1, mulCRC(power, power) {
		if n&1 != 0 {
			a = mulCRC(a, power)
		}
	}
	return a ^ b
}

// mulCRC multiplies two polynomials whose top bit is the coefficient of x^0.
func mulCRC(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b & -(a >> 31)
		b = b>>1 ^ crc32.Castagnoli&-(b&1)
	}
	return product
}
