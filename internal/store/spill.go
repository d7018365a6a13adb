package store

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math/bits"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// The spill file takes the nonpersistent messages, heads and all, that do not fit in memory. It is deleted at start and at end,
// and synced only to become kept.spill. The room of an extent is rounded up to a power of two, or to three quarters of one, so that
// a freed one fits the next message of its class; the file shrinks to nothing when the last message leaves.
//
// volatile's lock, which every unit of work takes, guards where extents are. Under it the disk is asked for little: a message is written
// before it is looked at by anybody, without the lock, and a large file is given back by a goroutine (to give back a gigabyte takes a
// file system a good part of a second).

const (
	spillMin    = 512      // bytes of the smallest extent
	spillMinLog = 9        // its logarithm
	spillKeep   = 64 << 10 // a write buffer up to this size is used again
	spillSmall  = 1 << 20  // a file up to this size is made empty at once
)

// extent is a message in the spill file. Deep queues consist of these: 24 bytes, free of pointers.
type extent struct {
	off        int64
	head, body uint32 // lengths; the body lies behind the head
	hcrc, bcrc uint32
}

func (e extent) size() int64 { return int64(e.head) + int64(e.body) }

// freeExtents has the offsets of free extents by class.
type freeExtents [2 * 32][]int64

func (f *freeExtents) take(class int) (off int64, ok bool) {
	last := len(f[class]) - 1
	if last < 0 {
		return 0, false
	}
	off, f[class] = f[class][last], f[class][:last]
	return off, true
}

// classSize is the room of the extents of a class.
func classSize(class int) int64 { return int64(2+class%2) << (spillMinLog - 1 + class/2) }

// spillClass numbers the sizes that extents have; room is that of this class.
func spillClass(n int) (class int, room int64) {
	if n <= spillMin {
		return 0, spillMin
	}
	log := bits.Len(uint(n-1)) - 1
	class = 2 * (log - spillMinLog)
	if n <= 3<<(log-1) {
		return class + 1, 3 << (log - 1)
	}
	return class + 2, 2 << log
}

// spill is guarded by volatile's lock, but for fill and what reads.
type spill struct {
	fs       vfs.FS
	dir      string
	files    int            // so many were opened: each has a name of its own, since those before may not be gone yet
	f        vfs.File       // nil until the first message, and after the last one of a large file
	name     string         // of f, which may have been renamed or removed since it was opened
	gone     sync.WaitGroup // files that are being given back
	end      int64
	live     int
	used     int64 // bytes of the live extents
	closed   bool  // a Spilled may outlive the store
	draining bool  // a stop is truncating the file

	gaps  freeExtents // that have disk space
	holes freeExtents // that have none
	freed int64       // bytes since the last trimSpill

	buffer spillBuffer
	ahead  aheadReader

	// The extents before this offset are records of the kept file. They have no class, and are not reused.
	adopted  int64
	consumed []byteRange // those that are free and still have disk space
}

const spillName = "spill" // of the first file; further ones are spill.1, spill.2 and so on

// newSpill removes what an earlier run left.
func newSpill(fs vfs.FS, dir string) (*spill, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, fmt.Errorf("store: look for old spill files: %w", err)
	}
	for _, n := range names {
		if n != spillName && !strings.HasPrefix(n, spillName+".") {
			continue
		}
		if err := fs.Remove(filepath.Join(dir, n)); err != nil {
			return nil, fmt.Errorf("store: remove the old spill file: %w", err)
		}
	}
	return &spill{fs: fs, dir: dir, buffer: spillBuffer{size: spillBufferSize, from: spillSmall}}, nil
}

func (s *spill) stopped() bool { return s.closed || s.draining }

func (s *spill) nextName() string {
	name := spillName
	if s.files > 0 {
		name += "." + strconv.Itoa(s.files)
	}
	return filepath.Join(s.dir, name)
}

func (s *spill) open() error {
	f, err := s.fs.OpenFile(s.nextName(), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return full(fmt.Errorf("open spill file: %w", err))
	}
	s.f, s.name = vfs.WithSmallExtents(f), f.Name()
	s.files++
	return nil
}

// reserve takes room for a message, which is then written there by fill. Until it is freed the file stays what it is.
// grows is the disk space that the write takes.
func (s *spill) reserve(head, body int) (e extent, grows int64, err error) {
	if s.stopped() {
		return e, 0, ErrClosed
	}
	if s.f == nil {
		if err := s.open(); err != nil {
			return e, 0, err
		}
	}
	e = extent{head: uint32(head), body: uint32(body)}
	class, room := spillClass(head + body)
	s.live++
	s.used += e.size()
	var found bool
	if e.off, found = s.gaps.take(class); found {
		return e, 0, nil
	}
	if e.off, found = s.holes.take(class); !found {
		e.off = s.end
		s.end += room
	}
	return e, min(room, e.size()+2*filePage), nil
}

// unreserve frees an extent that has no disk space.
func (s *spill) unreserve(e extent) {
	class, _ := spillClass(int(e.size()))
	s.holes[class] = append(s.holes[class], e.off)
	s.used -= e.size()
	s.release()
}

// fill writes the message whose room is e to f, the file of reserve. It needs no lock. Whatever stops it, it costs this unit only:
// nothing that was promised lies there.
func (e *extent) fill(f vfs.File, head, body []byte) error {
	e.hcrc, e.bcrc = crc32.Checksum(head, castagnoli), crc32.Checksum(body, castagnoli)
	buf := spillBuffers.Get().(*[]byte)
	b := append((*buf)[:0], head...)
	if len(body) <= spillKeep {
		b, body = append(b, body...), nil
	}
	_, err := f.WriteAt(b, e.off)
	if err == nil && body != nil {
		_, err = f.WriteAt(body, e.off+int64(len(b)))
	}
	if *buf = b; cap(b) <= spillKeep {
		spillBuffers.Put(buf)
	}
	if err != nil {
		return full(fmt.Errorf("write spill file: %w", err))
	}
	return nil
}

var spillBuffers = sync.Pool{New: func() any { return new([]byte) }}

// read returns head and body in buf, or in new memory if that is too short.
func (s *spill) read(e extent, buf []byte) (head, body []byte, err error) {
	if int64(len(buf)) < e.size() {
		buf = make([]byte, e.size())
	}
	b := buf[:e.size()]
	if err := s.readInto(b, e); err != nil {
		return nil, nil, err
	}
	head, body = b[:e.head:e.head], b[e.head:]
	if len(body) > copyBuffer { // a get under syncpoint keeps the head, which must not keep the body in memory
		head = append([]byte(nil), head...)
	}
	return head, body, s.checkBody(body, e)
}

// readBody passes over the head, which counts no more.
func (s *spill) readBody(e extent) ([]byte, error) {
	b := make([]byte, e.body)
	if err := s.readAt(b, e.off+int64(e.head)); err != nil {
		return nil, fmt.Errorf("store: read spill file at %d: %w", e.off, err)
	}
	return b, s.checkBody(b, e)
}

// readValue reads a Spilled, which is neither buffered nor read ahead.
func (s *spill) readValue(b []byte, e extent) error {
	if _, err := s.f.ReadAt(b, e.off+int64(e.head)); err != nil {
		return fmt.Errorf("store: read spill file at %d: %w", e.off, err)
	}
	return s.checkBody(b, e)
}

func (s *spill) checkBody(b []byte, e extent) error {
	if crc32.Checksum(b, castagnoli) != e.bcrc {
		return corrupt(s.name, fmt.Sprintf("offset %d", e.off), "checksum of a nonpersistent body")
	}
	return nil
}

// readInto reads the extent's begin, at least its head, and checks that.
func (s *spill) readInto(b []byte, e extent) error {
	if err := s.readAt(b, e.off); err != nil {
		return fmt.Errorf("store: read spill file at %d: %w", e.off, err)
	}
	if crc32.Checksum(b[:e.head], castagnoli) != e.hcrc {
		return corrupt(s.name, fmt.Sprintf("offset %d", e.off), "checksum of a nonpersistent header")
	}
	return nil
}

// setHead writes another head over that of e, which must be as long. On error what lies there is not to be used.
func (s *spill) setHead(e extent, head []byte) (extent, error) {
	e.hcrc = crc32.Checksum(head, castagnoli)
	return e, s.writeAt(head, e.off)
}

// free gives the room of a message back, and with the last one that of the whole file.
func (s *spill) free(e extent) {
	switch buffered := s.buffer.rangeOf(e.off); {
	case e.off < s.adopted:
		s.consumed = append(s.consumed, byteRange{e.off - keptHeaderLen, e.size() + keptHeaderLen})
	case buffered != nil:
		buffered.freed = append(buffered.freed, e)
	default:
		s.addGap(e)
	}
	s.used -= e.size()
	s.freed += e.size()
	s.release()
}

func (s *spill) addGap(e extent) {
	class, _ := spillClass(int(e.size()))
	s.gaps[class] = append(s.gaps[class], e.off)
}

// release ends one use of the file.
func (s *spill) release() {
	s.live--
	if s.live > 0 || s.stopped() {
		return
	}
	small, write := s.end <= spillSmall, s.buffer.write
	s.gaps, s.holes, s.consumed = freeExtents{}, freeExtents{}, nil
	s.end, s.freed, s.adopted = 0, 0, 0
	s.buffer, s.ahead = spillBuffer{size: s.buffer.size, from: s.buffer.from}, aheadReader{}
	if small {
		_ = write.wait() // a late write must not overwrite the next messages
		// Failing to give the room back is no loss: the next message starts at 0 again.
		_ = s.f.Truncate(0)
		return
	}
	f, name := s.f, s.name
	s.f = nil
	s.gone.Go(func() {
		_ = write.wait() // the file is closed after its last write
		// What cannot be removed now is removed by the next start.
		_ = f.Close()
		_ = s.fs.Remove(name)
	})
}

func (s *spill) close() error {
	s.gone.Wait()
	if s.f == nil {
		return nil
	}
	err := cmp.Or(s.f.Close(), removeIfPresent(s.fs, s.name))
	s.f = nil
	return err
}
