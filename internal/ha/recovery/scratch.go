package recovery

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The directories that hold a full copy until it is loaded.

// scratchDir holds a copy while it is received and loaded.
const scratchDir = "rebase"

// These name the directories of a copy that is to replace the one in scratchDir, and of the replaced one while it is deleted.
const nextScratchSuffix, oldScratchSuffix = ".new", ".old"

// headerFile has a copy's stamp and time, in case the leader ends before it records them.
const headerFile = "header"

func (l *Link) scratch() store.Options {
	o := l.cfg.Store
	return store.Options{Dir: filepath.Join(o.Dir, scratchDir), FS: o.FS, Clock: o.Clock, Progress: o.Progress}
}

func (l *Link) removeScratch() error {
	l.hasCopy = false
	return l.removeScratchFiles()
}

func (l *Link) removeScratchFiles() error {
	o := l.scratch()
	return errors.Join(o.FS.RemoveAll(o.Dir+nextScratchSuffix), o.FS.RemoveAll(o.Dir+oldScratchSuffix), o.FS.RemoveAll(o.Dir))
}

// removeStaleScratch frees the copy of a former leader, once another leader has whole data.
func (l *Link) removeStaleScratch() {
	fsys, dir := l.cfg.Store.FS, l.scratch().Dir
	exists := func(name string) bool { _, err := fsys.Stat(name); return err == nil }
	if !slices.ContainsFunc([]string{dir, dir + nextScratchSuffix, dir + oldScratchSuffix}, exists) {
		return
	}
	for clock.Sleep(l.ctx, l.clk, tick) && l.record.Load() == nil {
		if s := l.Status(); s.InSync() || s.Local.Serving {
			l.ownScratch.Do(func() { _ = l.removeScratchFiles() }) // the next start tries again
			return
		}
	}
}

func receiveCopy(dir store.Options, h copyHeader, in io.Reader) error {
	if err := store.ReceiveCopy(dir, h.size, in); err != nil {
		return err
	}
	return writeCopyHeader(dir, h)
}

// replaceScratch is receiveCopy, but keeps the copy in scratch until the new one is complete.
func (l *Link) replaceScratch(scratch store.Options, h copyHeader, in io.Reader) error {
	fsys, next := scratch.FS, scratch
	next.Dir += nextScratchSuffix
	if err := finishReplacement(scratch); err != nil {
		return err
	}
	if err := fsys.RemoveAll(next.Dir); err != nil {
		return err
	}
	if err := l.receiveNewer(next, h, in); err != nil {
		return errors.Join(err, fsys.RemoveAll(next.Dir))
	}
	// Renames only, so that an interruption leaves a whole copy.
	if err := fsys.Rename(scratch.Dir, scratch.Dir+oldScratchSuffix); err != nil {
		return err
	}
	return finishReplacement(scratch)
}

// receiveNewer receives a copy, and checks that it opens and may replace this group's data.
func (l *Link) receiveNewer(next store.Options, h copyHeader, in io.Reader) error {
	if err := receiveCopy(next, h, in); err != nil {
		return err
	}
	copied, state, err := openCopy(next)
	if err != nil {
		return err
	}
	if err := copied.Close(store.Preempt, nil); err != nil || !l.stored.Follows(state) {
		return cmp.Or(err, errOlderCopy)
	}
	return nil
}

// finishReplacement completes an interrupted replaceScratch. It deletes the replaced copy only once the new one has its name.
func finishReplacement(scratch store.Options) error {
	fsys := scratch.FS
	_, err := fsys.Stat(scratch.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = fsys.Rename(scratch.Dir+nextScratchSuffix, scratch.Dir)
	}
	if err != nil {
		return err
	}
	if err := fsys.SyncDir(filepath.Dir(scratch.Dir)); err != nil {
		return err
	}
	return fsys.RemoveAll(scratch.Dir + oldScratchSuffix)
}

// mayBeComplete reports whether a directory may hold a copy that was received to its end, even one that cannot be opened now.
func mayBeComplete(dir store.Options) bool {
	_, err := dir.FS.Stat(filepath.Join(dir.Dir, headerFile))
	return !errors.Is(err, fs.ErrNotExist)
}

func writeCopyHeader(dir store.Options, h copyHeader) error {
	f, err := dir.FS.OpenFile(filepath.Join(dir.Dir, headerFile), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(h.frame().payload, 0)
	return errors.Join(err, f.Sync(), f.Close(), dir.FS.SyncDir(dir.Dir))
}

func readCopyHeader(dir store.Options) (copyHeader, error) {
	f, err := dir.FS.OpenFile(filepath.Join(dir.Dir, headerFile), os.O_RDONLY, 0)
	if err != nil {
		return copyHeader{}, err
	}
	defer f.Close()
	payload := make([]byte, copyFrameLen)
	if _, err := f.ReadAt(payload, 0); err != nil {
		return copyHeader{}, err
	}
	return parseCopyHeader(payload)
}
