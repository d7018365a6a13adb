package buffers

// Slab copies many short byte strings into few allocations. Each string keeps its whole allocation alive, so those are small.
type Slab struct{ piece []byte }

const (
	slabPiece = 4 << 10
	slabShort = 512 // longer strings get an allocation of their own
)

// Copy returns a copy of b.
func (s *Slab) Copy(b []byte) []byte {
	if len(b) == 0 || len(b) > slabShort {
		return append([]byte(nil), b...)
	}
	if cap(s.piece)-len(s.piece) < len(b) {
		s.piece = make([]byte, 0, slabPiece)
	}
	from := len(s.piece)
	s.piece = append(s.piece, b...)
	return s.piece[from:len(s.piece):len(s.piece)]
}
