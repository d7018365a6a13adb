package store_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// fewDescriptors opens a file only while free is positive.
type fewDescriptors struct {
	*errfs.FS
	free atomic.Int64
}

type descriptor struct {
	vfs.File
	of *fewDescriptors
}

func (d *fewDescriptors) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	for {
		free := d.free.Load()
		if free <= 0 {
			return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.EMFILE}
		}
		if d.free.CompareAndSwap(free, free-1) {
			break
		}
	}
	f, err := d.FS.OpenFile(name, flag, perm)
	if err != nil {
		d.free.Add(1)
		return nil, err
	}
	return descriptor{f, d}, nil
}

func (d descriptor) Close() error {
	d.of.free.Add(1)
	return d.File.Close()
}

func TestBacklogDrainsWithoutAFreeDescriptor(t *testing.T) {
	for _, c := range []struct {
		size  int
		count store.Seq // in more than four segments; the last has space for the gets
	}{{shortSize, 1200}, {20_000, 80}} {
		disk := &fewDescriptors{FS: errfs.New(vfs.OS())}
		disk.free.Store(100)
		s := mustOpen(t, shortOptions(disk, scratch(t)))
		putShort(t, s, 1, c.count, c.size)
		noError(t, s.Checkpoint(t.Context()))
		read := func(seq store.Seq) {
			if r, err := s.Read(1, seq); !bytes.Equal(r.Body, shortBody(seq, c.size)) {
				t.Errorf("message %d of %d bytes: %v", seq, c.size, err)
			}
		}
		disk.free.Store(0)
		var readers sync.WaitGroup
		for first := range store.Seq(8) {
			readers.Go(func() {
				for i := store.Seq(0); i < c.count && !t.Failed(); i++ {
					read((first*c.count/8+i)%c.count + 1)
				}
			})
		}
		readers.Wait()
		for seq := store.Seq(1); seq <= c.count && !t.Failed(); seq++ {
			disk.free.Store(0) // connections take whatever the store has closed
			read(seq)
			noError(t, takeOne(s, seq))
			if seq%(c.count/16) == 0 {
				noError(t, s.Checkpoint(t.Context()))
			}
		}
	}
}

func TestDeletedPinnedFileIsNoticedThoughItIsOpen(t *testing.T) {
	for name, notice := range map[string]func(store.Store){
		"checkpoint": func(s store.Store) { noError(t, s.Checkpoint(t.Context())) },
		"scrub":      func(s store.Store) { _ = s.(store.Scrubber).Scrub(t.Context()) },
	} {
		o := shortOptions(vfs.OS(), scratch(t))
		s := mustOpen(t, o)
		putShort(t, s, 1, shortCount, shortSize)
		noError(t, s.Checkpoint(t.Context()), holdsShort(s, 1), os.Remove(filepath.Join(o.Dir, "log", "0000000000000001.seg")))
		if notice(s); s.Stats().Damaged == 0 {
			t.Errorf("a %s misses the loss", name)
		}
	}
}
