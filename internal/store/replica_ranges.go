package store

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// An export begins with the ranges of the pinned segments that hold bodies (docs/format/replication.md). The receiver writes them at the
// same offsets of sparse files with the same numbers, so the references in the state file stay valid.

const (
	rangeMagic     = "QMRANGE1"    // a state file begins with zeros
	rangeHeaderLen = 8 + 4 + 8 + 4 // magic | segment | offset | length
	maxRangeLen    = 1 << 20
)

// incomingSuffix ends the names of the files that Receive stores.
const incomingSuffix = ".in"

func incomingFiles(fsys vfs.FS, dir string) *files {
	l := newFiles(fsys, dir)
	l.suffix += incomingSuffix
	return l
}

func removeIncomingLog(fsys vfs.FS, dir string) error {
	log := filepath.Join(dir, "log")
	names, err := fsys.List(log)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		if strings.HasSuffix(name, incomingSuffix) {
			err = errors.Join(err, removeIfPresent(fsys, filepath.Join(log, name)))
		}
	}
	return err
}

// pinnedRange is a part of a segment that begins at a page.
type pinnedRange struct {
	seg      uint32
	from, to int64
}

// encodedSize includes zeros up to the end of the last page, so that the size of an export covers the space that it takes.
func (r pinnedRange) encodedSize() int64 { return rangeHeaderLen + pageEnd(r.to) - r.from }

func (r pinnedRange) appendHeader(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint32(append(b, rangeMagic...), r.seg), uint64(r.from))
	return le.AppendUint32(b, uint32(pageEnd(r.to)-r.from))
}

func parseRangeHeader(b []byte) (r pinnedRange, ok bool) {
	if len(b) != rangeHeaderLen || !bytes.HasPrefix(b, []byte(rangeMagic)) {
		return r, false
	}
	seg, from, length := le.Uint32(b[8:]), le.Uint64(b[12:]), uint64(le.Uint32(b[20:]))
	ok = seg > 0 && seg < segBig-2 && from < math.MaxInt64/2 && length > 0 && length <= maxRangeLen && (from|length)%filePage == 0
	return pinnedRange{seg, int64(from), int64(from + length)}, ok
}

// pinnedRanges covers every pinned body once, in the order of segments and offsets.
func (s *state) pinnedRanges() (ranges []pinnedRange) {
	for _, id := range s.pins.ids() {
		for _, piece := range s.pins.pieces(id) {
			r := pinnedRange{id.seg, pageStart(piece.off), piece.end()}
			if last := len(ranges) - 1; last >= 0 && ranges[last].seg == r.seg && r.from <= pageEnd(ranges[last].to) {
				r.from, r.to, ranges = ranges[last].from, max(r.to, ranges[last].to), ranges[:last]
			}
			for ; r.from < r.to; r.from += maxRangeLen {
				ranges = append(ranges, pinnedRange{r.seg, r.from, min(r.to, r.from+maxRangeLen)})
			}
		}
	}
	return ranges
}

// rangeEncoder reads ranges, each after its header.
type rangeEncoder struct {
	state     *state
	ranges    []pinnedRange
	buf, rest []byte
}

func (e *rangeEncoder) Read(p []byte) (int, error) {
	if len(e.rest) == 0 {
		if len(e.ranges) == 0 {
			return 0, io.EOF
		}
		r := e.ranges[0]
		e.buf = r.appendHeader(slices.Grow(e.buf[:0], int(r.encodedSize())))[:r.encodedSize()]
		clear(e.buf[rangeHeaderLen:])
		end := rangeHeaderLen + r.to - r.from
		if _, err := e.state.readPinnedPiece(e.buf[rangeHeaderLen:end], ref{seg: r.seg, off: uint64(r.from)}, 0); err != nil && !IsDamage(err) { // the receiver checks each body
			return 0, err
		}
		e.ranges, e.rest = e.ranges[1:], e.buf
	}
	n := copy(p, e.rest)
	e.rest = e.rest[n:]
	return n, nil
}

// peekRange returns the next range without consuming it. Its segment is 0 if the state file comes next.
func peekRange(to *files, in *bufio.Reader) (pinnedRange, error) {
	header, err := in.Peek(rangeHeaderLen)
	if err != nil || !bytes.HasPrefix(header, []byte(rangeMagic)) {
		return pinnedRange{}, err
	}
	r, ok := parseRangeHeader(header)
	if !ok {
		return r, corrupt(to.dir, "snapshot", fmt.Sprintf("%x is not the header of a range", header))
	}
	return r, nil
}

// receiveRanges stores the ranges of an export durably, and returns the highest segment number among them.
func receiveRanges(to *files, in *bufio.Reader) (last uint32, err error) {
	if err := mkdirDurable(to.fs, to.dir); err != nil {
		return 0, err
	}
	r, err := peekRange(to, in)
	for err == nil && r.seg != 0 {
		last = max(last, r.seg)
		r, err = receiveSegment(to, in, r)
	}
	if err != nil {
		return 0, err
	}
	return last, to.fs.SyncDir(to.dir) // also without ranges: a crash must not bring back those of an earlier export
}

// receiveSegment stores r and the following ranges of the same segment. It returns the range after them.
func receiveSegment(to *files, in *bufio.Reader, r pinnedRange) (next pinnedRange, err error) {
	f, err := to.fs.OpenFile(to.segName(r.seg), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return next, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	at := &positionedFile{File: f}
	out := vfs.SyncInSteps(at)
	for next = r; next.seg == r.seg; {
		_, _ = in.Discard(rangeHeaderLen) // it is in the buffer
		at.offset = next.from
		if _, err = io.CopyN(out, in, next.to-next.from); err == nil {
			next, err = peekRange(to, in)
		}
		if err != nil {
			return next, err
		}
	}
	return next, f.Sync()
}

// positionedFile writes from an offset on.
type positionedFile struct {
	vfs.File
	offset int64
}

func (f *positionedFile) Write(p []byte) (int, error) {
	n, err := f.WriteAt(p, f.offset)
	f.offset += int64(n)
	return n, err
}
