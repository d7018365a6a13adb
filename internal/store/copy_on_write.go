package store

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// On a full disk, the store goes on by overwriting space that its files already have. btrfs allows that only in a file that was
// created with copy-on-write turned off, so a start replaces other files with such copies.

const (
	// rewriteName is the copy until it is complete.
	rewriteName   = "rewrite.new"
	rewriteBuffer = 1 << 20
	// rewriteMargin is the free space that a copy must leave.
	rewriteMargin = 16 << 20
)

// disableCopyOnWrite runs before any file is open. A crash leaves each file or its identical copy, and resync makes the names
// durable before anything is written to them.
func (s *logStore) disableCopyOnWrite() {
	if s.opt.ReadOnly {
		return
	}
	var failure error
	for _, dir := range []string{s.opt.Dir, s.files.dir, s.files.big} {
		failure = cmp.Or(failure, vfs.DisableCopyOnWrite(dir))
	}
	for _, name := range s.overwrittenFiles() {
		if vfs.CopiesOnWrite(name) && !vfs.CopiesOnWrite(filepath.Dir(name)) {
			failure = cmp.Or(failure, s.replaceWithCopy(name))
			vfs.AwaitFreed(filepath.Dir(name))
		}
	}
	if failure != nil {
		s.notice(Housekeeping, fmt.Sprintf("copy-on-write cannot be turned off: %v. If other programs fill the disk, gets can fail and "+
			"NPMCLASS(HIGH) messages can be lost. The next start tries again", failure))
	}
}

// overwrittenFiles lists the files that outlast a start and are overwritten. Earlier segments and big files are only read.
func (s *logStore) overwrittenFiles() []string {
	names := []string{s.reserveName(), s.files.durableName(), cleanPath(s.opt.Dir), statePath(s.opt.Dir), keptPath(s.opt.Dir),
		keptSpillPath(s.opt.Dir)}
	segments, _ := s.files.numbers(s.files.dir, segSuffix) // recovery reports a log that cannot be listed
	if len(segments) > 0 {
		names = append(names, s.files.segName(uint32(segments[len(segments)-1])))
	}
	return names
}

func (s *logStore) replaceWithCopy(name string) error {
	fsys, dir := s.opt.FS, filepath.Dir(name)
	temporary := filepath.Join(dir, rewriteName)
	if err := removeIfPresent(fsys, temporary); err != nil {
		return err
	}
	from, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer from.Close()
	size, sizeErr := from.Size()
	free, freeErr := fsys.Free(dir)
	if err := cmp.Or(sizeErr, freeErr); err != nil {
		return err
	}
	if needed := uint64(size) + rewriteMargin; free < needed {
		return fmt.Errorf("a copy of %s needs %d bytes, and %d are free", name, needed, free)
	}
	to, err := fsys.OpenFile(temporary, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if name == keptPath(s.opt.Dir) || name == keptSpillPath(s.opt.Dir) { // it may become the spill file
		to = vfs.WithSmallExtents(to)
	}
	err = errors.Join(s.copyAndSync(to, from, size), to.Close())
	if err == nil {
		err = fsys.Rename(temporary, name)
	}
	if err != nil {
		return errors.Join(err, fsys.Remove(temporary))
	}
	return nil
}

func (s *logStore) copyAndSync(to, from vfs.File, size int64) error {
	step := s.opt.Progress.begin("turning off copy-on-write for "+filepath.Base(from.Name()), size)
	defer step.end()
	buf := make([]byte, min(size, rewriteBuffer))
	for off := int64(0); off < size; off += rewriteBuffer {
		part := buf[:min(size-off, rewriteBuffer)]
		if err := readFull(from, part, off); err != nil {
			return err
		}
		if _, err := to.WriteAt(part, off); err != nil {
			return err
		}
		step.add(int64(len(part)))
	}
	return to.Sync()
}
