package backend

import "slices"

// PieceSize is the length of each piece of a body but the last.
const PieceSize = 512 << 10

// Piece is a part of a message body, in memory or on disk.
type Piece interface {
	Len() int
	Read() ([]byte, error)
	Free()
}

// Body is the body of an uncommitted message.
type Body []Piece

// InMemory divides a body without copying it.
func InMemory(data []byte) (b Body) {
	for piece := range slices.Chunk(data, PieceSize) {
		b = append(b, memory(piece))
	}
	return b
}

// Len returns the length in bytes.
func (b Body) Len() (n int) {
	for _, piece := range b {
		n += piece.Len()
	}
	return n
}

// Free releases the pieces.
func (b Body) Free() {
	for _, piece := range b {
		piece.Free()
	}
}

type memory []byte

func (m memory) Len() int              { return len(m) }
func (m memory) Read() ([]byte, error) { return m, nil }
func (memory) Free()                   {}
