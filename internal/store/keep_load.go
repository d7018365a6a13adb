package store

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// takeKept restores the messages that the last stop saved. It is the last step of a start, so a start that fails leaves them saved.
// It needs no space: kept.spill, or a kept file that is too large for memory, becomes the spill file. Damaged messages are reported
// and dropped, because nonpersistent messages must not keep a queue manager down.
func (s *logStore) takeKept() error {
	fsys, name := s.opt.FS, keptPath(s.opt.Dir)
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
	inPlace, err := s.spill.useKeptSpill()
	if err != nil {
		return err
	}
	load, consume := s.vol.loadAsExtent, s.spill.adoptKept
	if inPlace {
		load, consume = (&inPlaceLoader{vol: s.vol}).load, s.discardKept
	} else if info.Size() <= s.vol.limit/4 {
		load, consume = s.vol.loadToMemory, s.discardKept
	}
	if err := s.loadKept(load); err != nil {
		return err
	}
	if err := consume(info.Size()); err != nil {
		return fmt.Errorf("store: consume the saved messages: %w", err)
	}
	if inPlace {
		s.spill.adoptKeptSpill()
		if s.spill.freed > s.spill.used/16 { // this run does not reuse the space of messages that the last one consumed
			s.vol.trimSpill()
		}
	}
	for _, q := range s.vol.qids() {
		s.SetClass(q, restored)
	}
	return nil
}

// discardKept ends the restoration from a kept file to which no extent refers. The next stop needs its space again, and another
// program could take that at once. So it first allocates as much, and if it cannot, the file itself becomes the next kept file.
func (s *logStore) discardKept(size int64) error {
	s.resizeNewKept(pageEnd(size))
	if s.keptAllocated.Load() >= size {
		return s.spill.discardKept()
	}
	renamed, err := consumeKept(s.opt.FS, s.opt.Dir, newKeptPath(s.opt.Dir))
	if renamed {
		s.keptAllocated.Store(size)
	}
	return err
}

// loadKept passes the intact messages to load, and reports the others.
func (s *logStore) loadKept(load func(keptRecord)) error {
	step := s.opt.Progress.begin("verifying the saved nonpersistent messages", countsMessages)
	defer step.end()
	in := &keptReader{fs: s.opt.FS, dir: s.opt.Dir, describe: s.state.describe, spilled: s.spill.f}
	err := in.each(func(r keptRecord) {
		step.add(1)
		load(r)
	})
	if !errors.Is(err, ErrCorrupt) {
		return err
	}
	n, _ := s.vol.stats()
	s.notice(WideDamage,
		fmt.Sprintf("%v: %d of the nonpersistent messages saved at the last shutdown were restored; damaged ones are discarded", err, n))
	return nil
}

func (v *volatile) loadToMemory(r keptRecord) {
	rec := Rec{Head: r.head, Body: r.body}.clone()
	put := stagedPut{vrec: vrec{rec.Head, rec.Body}}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.mem += put.size()
	v.insert(r.q, r.s, &put)
}

// loadAsExtent leaves a message in the kept file.
func (v *volatile) loadAsExtent(r keptRecord) {
	v.loadSpilled(r, spillRef{at: r.extent(), adopted: true})
}

// extent returns the place of a message that is in the kept file.
func (r keptRecord) extent() extent {
	return extent{r.off, uint32(len(r.head)), uint32(len(r.body)), crc32.Checksum(r.head, castagnoli), crc32.Checksum(r.body, castagnoli)}
}

// loadSpilled adds a message that is in the future spill file. They come in the order of their offsets.
func (v *volatile) loadSpilled(r keptRecord, ref spillRef) {
	v.mu.Lock()
	defer v.mu.Unlock()
	s := v.spill
	s.live++
	s.used += ref.at.size()
	if ref.adopted {
		s.adopted = ref.occupies().end() + keptHeaderLen
	}
	s.end = max(s.end, s.adopted, ref.occupies().end())
	v.insert(r.q, r.s, &stagedPut{at: ref.at, spilled: true})
	if ref.newHead {
		v.holdHead(v.queues[r.q], r.s, slices.Clone(r.head))
	}
}

// inPlaceLoader restores the messages of a stop that has left kept.spill. Nothing else uses the store yet.
type inPlaceLoader struct {
	vol  *volatile
	next int64 // the end of the last message in kept.spill
}

func (l *inPlaceLoader) load(r keptRecord) {
	v, s := l.vol, l.vol.spill
	if r.ref.q != 0 {
		occupied := r.ref.occupies()
		if gap := (byteRange{l.next, occupied.off - l.next}); gap.size > 0 { // for trimSpill
			s.consumed, s.freed = append(s.consumed, gap), s.freed+gap.size
		}
		l.next = occupied.end()
		v.loadSpilled(r, r.ref)
		return
	}
	if v.mem+(vrec{r.head, r.body}).size() > v.limit { // it has been lowered
		at := extent{off: s.end, head: uint32(len(r.head)), body: uint32(len(r.body))}
		err := at.fill(s.f, r.head, r.body) // no reference reaches this far, so the start can still be repeated
		if err == nil {
			v.loadSpilled(r, spillRef{at: at})
			return
		}
	}
	v.loadToMemory(r)
}

// useKeptSpill opens kept.spill as the spill file, if it exists. The file keeps its name until adoptKeptSpill, so close leaves it alone.
func (s *spill) useKeptSpill() (found bool, err error) {
	f, err := openKeptSpill(s.fs, s.dir, os.O_RDWR)
	if f == nil {
		return false, err
	}
	s.f, s.name, s.files = vfs.WithSmallExtents(f), filepath.Join(s.dir, spillName), 1
	size, err := f.Size()
	s.end = pageEnd(size)
	return true, err
}

// adoptKeptSpill gives kept.spill the name of the spill file, once the kept file is gone.
func (s *spill) adoptKeptSpill() {
	if err := s.fs.Rename(keptSpillPath(s.dir), s.name); err != nil {
		_ = errors.Join(s.fs.Remove(s.name), s.fs.Remove(keptSpillPath(s.dir))) // otherwise the next start removes them
		// The old kept file may still have the first name. The next stop must find no file to rename, so that it copies.
		s.name = s.nextName()
		s.files++
	}
	s.live++
	s.release() // frees the file if it has no message
}

// adoptKept ends the restoration from the kept file, which becomes the spill file if an extent refers to it.
func (s *spill) adoptKept(size int64) error {
	f, err := s.fs.OpenFile(keptPath(s.dir), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	f, s.name = vfs.WithSmallExtents(f), filepath.Join(s.dir, spillName)
	if _, err := consumeKept(s.fs, s.dir, s.name); err != nil {
		return errors.Join(err, f.Close())
	}
	if s.live == 0 {
		_ = errors.Join(f.Close(), s.fs.Remove(s.name)) // otherwise the first spilled message truncates it
		return nil
	}
	s.f, s.files, s.end = f, 1, pageEnd(size)
	return nil
}

// discardKept removes the kept file by way of the spill file's name, so that a failed sync can be undone.
func (s *spill) discardKept() error {
	name := filepath.Join(s.dir, spillName)
	if _, err := consumeKept(s.fs, s.dir, name); err != nil {
		return err
	}
	_ = s.fs.Remove(name) // otherwise the next spill file replaces or truncates it
	return nil
}

// consumeKept durably gives the kept file another name, or else removes it. From then on no crash can bring its messages back.
func consumeKept(fsys vfs.FS, dir, name string) (renamed bool, err error) {
	kept := keptPath(dir)
	err = fsys.Rename(kept, name)
	renamed = err == nil
	if isFull(err) { // a directory on a full XFS volume may have no space for another name
		err = fsys.Remove(kept)
	}
	if err != nil {
		return false, err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return false, errors.Join(err, fsys.Rename(name, kept), fsys.SyncDir(dir))
	}
	return renamed, nil
}
