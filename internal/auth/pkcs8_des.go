package auth

import (
	"bytes"
	"crypto/cipher"
	"crypto/des"
	"crypto/sha1"
	"encoding/asn1"
	"slices"
)

// oidDraftTripleDES is a scheme from a draft of PKCS#12, which IBM's runmqakm uses. It is the standard's SHA-1 with three-key
// triple DES, except that the password is its plain bytes and not UTF-16.
var oidDraftTripleDES = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 5, 1, 3}

// draftTripleDES returns the cipher and the IV of that scheme.
func draftTripleDES(password string, d derivation) (cipher.Block, []byte, error) {
	const purposeKey, purposeIV = 1, 2
	block, err := des.NewTripleDESCipher(derivePKCS12(purposeKey, []byte(password), d, 24))
	return block, derivePKCS12(purposeIV, []byte(password), d, des.BlockSize), err
}

// derivePKCS12 is the derivation of RFC 7292 appendix B.2 with SHA-1. The libraries do not export theirs.
func derivePKCS12(purpose byte, password []byte, d derivation, size int) (key []byte) {
	input := slices.Concat(repeatToBlocks(d.Salt), repeatToBlocks(password))
	for {
		sum := sha1.Sum(append(bytes.Repeat([]byte{purpose}, sha1.BlockSize), input...))
		for range d.Rounds - 1 {
			sum = sha1.Sum(sum[:])
		}
		key = append(key, sum[:]...)
		if len(key) >= size {
			return key[:size]
		}
		addend := repeatToBlocks(sum[:])
		for block := range slices.Chunk(input, sha1.BlockSize) { // block += addend + 1
			carry := 1
			for i := len(block) - 1; i >= 0; i-- {
				carry += int(block[i]) + int(addend[i])
				block[i], carry = byte(carry), carry>>8
			}
		}
	}
}

// repeatToBlocks repeats b up to the end of a block of SHA-1.
func repeatToBlocks(b []byte) []byte {
	out := make([]byte, (len(b)+sha1.BlockSize-1)/sha1.BlockSize*sha1.BlockSize)
	for i := range out {
		out[i] = b[i%len(b)]
	}
	return out
}
