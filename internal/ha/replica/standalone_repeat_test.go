package replica

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// failsOnceOrdinary opens no file after the store in dir has become an ordinary one.
type failsOnceOrdinary struct {
	*errfs.FS
	dir string
}

func (f failsOnceOrdinary) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	if kind, _ := store.KindOf(f.FS, f.dir); kind == store.Ordinary {
		return nil, syscall.EIO
	}
	return f.FS.OpenFile(name, flag, perm)
}

func TestRepeatedStandaloneKeepsSavedMessages(t *testing.T) {
	o := store.Options{Dir: t.TempDir()}
	s, err := store.Start(o)
	must(t, err)
	tx := &store.Tx{}
	tx.Put(1, 1, store.Rec{Head: []byte("h"), Body: make([]byte, 20<<20)})
	must(t, s.Submit(tx).Wait(t.Context()))
	must(t, s.Close(store.Immediate, func(store.QID) bool { return true }))
	must(t, store.Replicate(o, store.Applied{Index: 1, Term: 1}))

	if Standalone(store.Options{Dir: o.Dir, FS: failsOnceOrdinary{errfs.New(vfs.OS()), o.Dir}}) == nil {
		t.Fatal("the first attempt succeeded")
	}
	tight := errfs.New(vfs.OS())
	tight.SetRoom(512 << 10)
	if err := Standalone(store.Options{Dir: o.Dir, FS: tight}); !errors.Is(err, store.ErrFull) {
		t.Fatalf("on a tight disk: %v", err)
	}
	must(t, Standalone(o))
	s, err = store.Start(o)
	must(t, err)
	defer s.Close(store.Preempt, nil)
	if n := s.Stats().MemoryMessages; n != 1 {
		t.Errorf("%d messages were kept", n)
	}
}
