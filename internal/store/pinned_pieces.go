package store

import (
	"maps"
	"slices"
)

type pinnedPiece struct {
	off                uint16 // in its block
	length, references uint32
}

// pieceBlockSize is the range of offsets that a pieceBlock covers. It must be the range of pinnedPiece.off.
const pieceBlockSize = 1 << 16

// pieceBlock holds the pieces that start in one range of a file. They are a few hundred at most, so any insertion is cheap.
type pieceBlock struct {
	number uint64
	pieces []pinnedPiece // ordered by offset
}

// index searches backwards, because most pieces are added in order.
func (b *pieceBlock) index(off uint16) (i int, found bool) {
	for i = len(b.pieces); i > 0 && b.pieces[i-1].off >= off; {
		i--
	}
	return i, i < len(b.pieces) && b.pieces[i].off == off
}

func (b *pieceBlock) insert(i int, piece pinnedPiece) {
	n := len(b.pieces)
	if n == cap(b.pieces) { // doubling would leave as much garbage as data
		fitting := int(pieceBlockSize / max(piece.length, 1))
		b.pieces = slices.Grow(b.pieces, max(min(fitting, 4*n)-n, 1))
	}
	b.pieces = b.pieces[:n+1]
	copy(b.pieces[i+1:], b.pieces[i:])
	b.pieces[i] = piece
}

// pinnedPieces counts the references to the bodies in one file. They arrive queue by queue, so their offsets rise in many
// interleaved runs. A map entry for each would double the time of a start.
type pinnedPieces struct {
	blocks map[uint64]*pieceBlock // by number; none is empty
	last   *pieceBlock            // of the last change, or nil
	count  int                    // of pieces
}

// blockFor creates the block if it is missing.
func (p *pinnedPieces) blockFor(off uint64) *pieceBlock {
	number := off / pieceBlockSize
	if p.last != nil && p.last.number == number {
		return p.last
	}
	b := p.blocks[number]
	if b == nil {
		b = &pieceBlock{number: number, pieces: make([]pinnedPiece, 0, 4)}
		if p.blocks == nil {
			p.blocks = map[uint64]*pieceBlock{}
		}
		p.blocks[number] = b
	}
	p.last = b
	return b
}

func (p *pinnedPieces) references(off uint64) uint32 {
	if b := p.blocks[off/pieceBlockSize]; b != nil {
		if i, found := b.index(uint16(off)); found {
			return b.pieces[i].references
		}
	}
	return 0
}

// change adds or removes a reference, and returns by how many bytes the bodies have grown.
func (p *pinnedPieces) change(off uint64, length uint32, added bool) (grown int64) {
	b := p.blockFor(off)
	switch i, found := b.index(uint16(off)); {
	case added && found:
		grown = max(int64(length)-int64(b.pieces[i].length), 0)
		b.pieces[i].length += uint32(grown)
		b.pieces[i].references++
	case added:
		grown = int64(length)
		b.insert(i, pinnedPiece{uint16(off), length, 1})
		p.count++
	case found && b.pieces[i].references > 1:
		b.pieces[i].references--
	case found:
		grown = -int64(b.pieces[i].length)
		b.pieces = slices.Delete(b.pieces, i, i+1)
		p.count--
	}
	if len(b.pieces) == 0 {
		delete(p.blocks, b.number)
		p.last = nil
	}
	return grown
}

// ranges lists the bodies in order.
func (p *pinnedPieces) ranges() (used []byteRange) {
	for _, number := range slices.Sorted(maps.Keys(p.blocks)) {
		for _, piece := range p.blocks[number].pieces {
			used = append(used, byteRange{int64(number*pieceBlockSize) + int64(piece.off), int64(piece.length)})
		}
	}
	return used
}
