package backup

import (
	"archive/tar"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/internal/store"
)

// A sparse member holds only the used ranges of a file: size u64 | count u64 | count × (offset u64 | length u64) | their bytes.

const (
	sparsePrefix  = "sparse/"
	pairLen       = 16
	maxSparseSize = 1 << 48
)

// layout says where the bytes of a member belong in its file.
type layout struct {
	size int64
	used []store.Range
}

func appendPair(b []byte, first, second int64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, uint64(first)), uint64(second))
}

func readPair(in io.Reader) (first, second int64, err error) {
	var pair [2]int64
	err = binary.Read(in, binary.LittleEndian, pair[:])
	return pair[0], pair[1], err
}

// sparseMember wraps a file whose open returns the used ranges, one after another.
func sparseMember(f file, used []store.Range) file {
	table, data := appendPair(nil, f.size, int64(len(used))), int64(0)
	for _, r := range used {
		table, data = appendPair(table, r.Offset, r.Length), data+r.Length
	}
	return file{sparsePrefix + f.name, int64(len(table)) + data, func() (io.ReadCloser, error) {
		in, err := f.open()
		if err != nil {
			return nil, err
		}
		return struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(table), in), in}, nil
	}}
}

// readLayout returns the name and the layout of a member's file, and leaves the archive at its first byte.
func (r *Reader) readLayout(header *tar.Header) (string, *layout, error) {
	name, sparse := strings.CutPrefix(header.Name, sparsePrefix)
	if !sparse || r.Version < sparseVersion {
		return header.Name, &layout{header.Size, []store.Range{{Length: header.Size}}}, nil
	}
	if !filepath.IsLocal(name) {
		return "", nil, fmt.Errorf("%w: unexpected member %.100q", errDamaged, header.Name)
	}
	l, err := parseLayout(r.archive, header.Size)
	if err != nil {
		return "", nil, err
	}
	r.done += int64(1+len(l.used)) * pairLen
	return name, l, nil
}

var errBadLayout = fmt.Errorf("%w: the ranges of a sparse member are impossible", errDamaged)

func parseLayout(in io.Reader, memberSize int64) (*layout, error) {
	size, count, err := readPair(in)
	if err != nil {
		return nil, err
	}
	if size < 0 || size > maxSparseSize || count < 0 || count > memberSize/pairLen {
		return nil, errBadLayout
	}
	l, end, data := &layout{size: size}, int64(0), memberSize-(1+count)*pairLen
	for range count {
		offset, length, err := readPair(in)
		if err != nil {
			return nil, err
		}
		if offset < end || length <= 0 || length > size-offset {
			return nil, errBadLayout
		}
		l.used = append(l.used, store.Range{Offset: offset, Length: length})
		end, data = offset+length, data-length
	}
	if data != 0 {
		return nil, errBadLayout
	}
	return l, nil
}
