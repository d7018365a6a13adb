package history

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

const (
	maxFileSize = 1 << 20                               // at which the next file begins. A small share has shorter files
	wholeFile   = maxFileSize + headerSize + maxPayload // no writer can have added more
)

// files are the numbered files of one share. Blocks are added to the last, and the first is removed to stay within the limit.
type files struct {
	fs    vfs.FS
	dir   string
	kind  shareKind
	limit int64
	// mayChange is asked before each change.
	mayChange func() error

	listed bool
	list   []fileInfo // oldest first
	total  int64
	open   vfs.File // the last one, during a write
}

type fileInfo struct {
	number uint64
	size   int64
}

func fileName(dir string, kind shareKind, number uint64) string {
	return filepath.Join(dir, fmt.Sprintf("%s.%010d", kind, number))
}

// fileNumbers lists the files of a share, oldest first.
func fileNumbers(fsys vfs.FS, dir string, kind shareKind) (numbers []uint64, err error) {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, name := range names {
		digits, ours := strings.CutPrefix(name, kind.String()+".")
		if n, err := strconv.ParseUint(digits, 10, 64); ours && err == nil && len(digits) == 10 {
			numbers = append(numbers, n)
		}
	}
	return numbers, err
}

// readFile reads at most limit bytes into buffer.
func readFile(fsys vfs.FS, name string, limit int64, buffer []byte) ([]byte, error) {
	f, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return buffer[:0], err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return buffer[:0], err
	}
	if size = min(size, limit); int64(cap(buffer)) < size {
		buffer = make([]byte, size, size+size/8)
	}
	n, err := f.ReadAt(buffer[:size], 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return buffer[:n], err
}

func (f *files) load() error {
	if f.listed {
		return nil
	}
	numbers, err := fileNumbers(f.fs, f.dir, f.kind)
	for _, n := range numbers {
		file := fileInfo{number: n}
		if info, err := f.fs.Stat(fileName(f.dir, f.kind, n)); err == nil {
			file.size = info.Size()
		}
		f.list, f.total = append(f.list, file), f.total+file.size
	}
	f.listed = err == nil
	return err
}

// free returns the free space of the disk. The folder need not exist.
func (f *files) free() (uint64, error) {
	free, err := f.fs.Free(f.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return f.fs.Free(filepath.Dir(f.dir))
	}
	return free, err
}

// release removes the oldest files until they add up to some bytes, and returns their size. It leaves at least keep bytes.
func (f *files) release(bytes, keep int64) (released int64) {
	if f.load() != nil {
		return 0
	}
	for released < bytes && len(f.list) > 0 {
		oldest := f.list[0]
		if f.total-oldest.size < keep || f.mayChange() != nil {
			break
		}
		if f.fs.Remove(fileName(f.dir, f.kind, oldest.number)) == nil { // one that cannot be removed must not stop the history
			released += oldest.size
		} else {
			bytes -= oldest.size
		}
		f.list, f.total = f.list[1:], f.total-oldest.size
	}
	return released
}

// append writes one block.
func (f *files) append(data []byte) error {
	if err := f.load(); err != nil {
		return err
	}
	if excess := f.total + int64(len(data)) - f.limit; excess > 0 {
		f.close()
		f.release(excess, 0)
	}
	if err := f.openLast(); err != nil {
		return err
	}
	if err := f.mayChange(); err != nil {
		return err
	}
	last := &f.list[len(f.list)-1]
	n, err := f.open.WriteAt(data, last.size)
	last.size, f.total = last.size+int64(n), f.total+int64(n)
	return err
}

// openLast opens the file for the next block. It begins a new one if the last is full or cannot be opened.
func (f *files) openLast() (err error) {
	var last fileInfo
	if len(f.list) > 0 {
		if last = f.list[len(f.list)-1]; last.size >= min(f.limit/8, maxFileSize) {
			f.close()
		} else if f.open == nil {
			f.open = f.reopen(last)
		}
	}
	if f.open != nil {
		return nil
	}
	if err := f.mayChange(); err != nil {
		return err
	}
	if err := f.fs.MkdirAll(f.dir, 0o700); err != nil {
		return err
	}
	if err := f.mayChange(); err != nil {
		return err
	}
	file, err := f.fs.OpenFile(fileName(f.dir, f.kind, last.number+1), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		f.listed, f.list, f.total = false, nil, 0
	}
	if err == nil {
		f.open, f.list = file, append(f.list, fileInfo{number: last.number + 1})
	}
	return err
}

func (f *files) reopen(last fileInfo) vfs.File {
	file, err := f.fs.OpenFile(fileName(f.dir, f.kind, last.number), os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	return file
}

func (f *files) close() {
	if f.open != nil {
		_ = f.open.Close() // a reader finds the blocks that are missing
		f.open = nil
	}
}
