package store

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	bolt "go.etcd.io/bbolt"
)

// Range is a part of a file.
type Range struct{ Offset, Length int64 }

// OmitUnused leaves out of Files the free pages of the state file, whatever precedes the log and is not a queued message's body, and
// the free parts of kept.spill. The store must be intact: only undamaged references tell what is in use.
func (s *Snapshot) OmitUnused() error {
	if s.state != nil {
		err := s.omitUnused(s.state)
		return cmp.Or(context.Cause(s.valid), err)
	}
	st, err := openState(Options{FS: s.fs, Dir: s.dir, ReadOnly: true})
	if err != nil {
		return err
	}
	defer st.close()
	if err := st.loadPins(); err != nil {
		return err
	}
	return s.omitUnused(st)
}

func (s *Snapshot) omitUnused(st *state) error {
	start, err := st.replayFrom()
	if err != nil {
		return err
	}
	free, err := st.freeRanges()
	if err != nil {
		return err
	}
	segments, err := st.names.numbers(st.names.dir, segSuffix)
	if err != nil {
		return err
	}
	files := map[string]*SnapshotFile{}
	for i := range s.Files {
		files[filepath.Join(s.dir, s.Files[i].Name)] = &s.Files[i]
	}
	if err := st.view(func(tx *bolt.Tx) error { files[st.path].Size = tx.Size(); return nil }); err != nil {
		return err
	}
	files[st.path].omit(free)
	obsolete := map[string]bool{}
	for _, n := range segments {
		no := uint32(n)
		f := files[st.names.segName(no)]
		if f == nil || no > start.seg {
			continue
		}
		used := st.pins.usedPages(fileID{seg: no})
		if no == start.seg {
			used = mergeRanges(append(used, byteRange{0, filePage}, byteRange{pageStart(start.off), f.Size}))
		}
		obsolete[f.Name] = len(used) == 0
		f.omit(gapsBetween(used, f.Size))
	}
	if f := files[keptSpillPath(s.dir)]; f != nil {
		used, err := keptSpillRanges(st)
		if err != nil {
			return err
		}
		obsolete[f.Name] = len(used) == 0
		f.omit(gapsBetween(used, f.Size))
	}
	s.Files = slices.DeleteFunc(s.Files, func(f SnapshotFile) bool { return obsolete[f.Name] })
	return nil
}

// minOmitted is the least that is worth a list of ranges.
const minOmitted = 64 << 10

func (f *SnapshotFile) omit(unused []byteRange) {
	if totalSize(unused) < min(minOmitted, f.Size/8+1) {
		return
	}
	for _, r := range gapsBetween(unused, f.Size) {
		f.Used = append(f.Used, Range{r.off, r.size})
	}
}
