package store

import (
	"fmt"
	"hash/crc32"
)

// extents are the pieces of a value, in order. The last has the checksum of the whole value. Only a replicated store writes a value
// in more than one piece.
type extents []ref

// extentReader fills b from a piece, after its first skip bytes. It returns the name of the file.
type extentReader func(b []byte, piece ref, skip uint32) (name string, err error)

func (x extents) size() (n int64) {
	for i := range x {
		n += int64(x[i].n)
	}
	return n
}

// readAt fills b from the value, starting at offset. It returns the name of the last file that it read.
func (x extents) readAt(read extentReader, b []byte, offset uint32) (name string, err error) {
	for _, piece := range x {
		if offset >= piece.n {
			offset -= piece.n
			continue
		}
		n := min(len(b), int(piece.n-offset))
		if name, err = read(b[:n], piece, offset); err != nil || n == len(b) {
			break
		}
		b, offset = b[n:], 0
	}
	return name, err
}

// readChunks passes the value to fn in chunks of the length of buf, and verifies its checksum at the end.
func (x extents) readChunks(read extentReader, buf []byte, fn func(offset uint32, chunk []byte) error) (err error) {
	var name string
	size, step, sum := uint32(x.size()), uint32(len(buf)), uint32(0)
	for offset := uint32(0); offset < size; offset += step {
		chunk := buf[:min(step, size-offset)]
		if name, err = x.readAt(read, chunk, offset); err != nil {
			return err
		}
		sum = crc32.Update(sum, castagnoli, chunk)
		if err := fn(offset, chunk); err != nil {
			return err
		}
	}
	if last := x[len(x)-1]; sum != last.crc {
		return corrupt(name, fmt.Sprintf("offset %d", last.at()), "checksum of a stored value does not match")
	}
	return nil
}
