package store

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// takeKept restores the messages that the last stop saved. It is the last step of a start, so a start that fails leaves them saved.
// It needs no space: a kept file that is too large for memory becomes the spill file. Damaged messages are reported and dropped,
// because nonpersistent messages must not keep a queue manager down.
func (s *logStore) takeKept() error {
	fsys, name := s.opt.FS, keptPath(s.opt.Dir)
	if s.opt.ReadOnly {
		return s.loadKept(true)
	}
	said, err := s.state.keptSaid()
	if err != nil {
		return err
	}
	if said > 0 { // first: if this start is interrupted, the next must not miss the file
		if err := s.state.sayKept(0); err != nil && !isFull(err) {
			return err
		}
	}
	info, err := fsys.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		if said > 0 {
			s.notice(WideDamage,
				fmt.Sprintf("%s is missing: the %d nonpersistent messages saved in it at the last shutdown are lost", name, said))
		}
		return nil
	}
	if err != nil {
		return err
	}
	if err := s.loadKept(info.Size() <= s.vol.limit/4); errors.Is(err, ErrCorrupt) {
		n, _ := s.vol.stats()
		s.notice(WideDamage,
			fmt.Sprintf("%v: %d of the nonpersistent messages saved at the last shutdown were restored; damaged ones are discarded", err, n))
	} else if err != nil {
		return err
	}
	if err := s.spill.adopt(name, info.Size()); err != nil {
		return fmt.Errorf("store: consume the saved messages: %w", err)
	}
	return nil
}

// loadKept adds the saved messages to memory, or else as extents of the kept file.
func (s *logStore) loadKept(toMemory bool) error {
	v := s.vol
	return readKept(s.opt.FS, s.opt.Dir, s.state.describe, func(q QID, seq Seq, off int64, head, body []byte) error {
		v.mu.Lock()
		defer v.mu.Unlock()
		var r stagedPut
		if toMemory {
			rec := Rec{Head: head, Body: body}.clone()
			r.vrec = vrec{rec.Head, rec.Body}
			v.mem += r.size()
		} else {
			r = stagedPut{spilled: true, at: extent{off, uint32(len(head)), uint32(len(body)),
				crc32.Checksum(head, castagnoli), crc32.Checksum(body, castagnoli)}}
			v.spill.live++
			v.spill.used += r.at.size()
			v.spill.adopted = off + r.at.size() + keptHeaderLen
		}
		v.insert(q, seq, &r)
		return nil
	})
}

// adopt durably takes the kept file's name away, and makes it the spill file if an extent refers to it.
func (s *spill) adopt(kept string, size int64) error {
	f, err := s.fs.OpenFile(kept, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	f = vfs.WithSmallExtents(f)
	s.name = filepath.Join(s.dir, spillName)
	if err = s.fs.Rename(kept, s.name); isFull(err) { // a directory on a full XFS volume may have no space for another name
		err = s.fs.Remove(kept)
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		return errors.Join(err, f.Close(), s.fs.Rename(s.name, kept), s.fs.SyncDir(s.dir))
	}
	if s.live == 0 {
		_ = errors.Join(f.Close(), s.fs.Remove(s.name)) // otherwise the first spilled message truncates it
		return nil
	}
	s.f, s.files, s.end = f, 1, pageEnd(size)
	return nil
}
