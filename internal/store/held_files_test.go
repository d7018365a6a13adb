package store_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

type countedOpens struct {
	*fewDescriptors
	opens map[string]int
}

func (c countedOpens) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	c.opens[filepath.Base(name)]++
	return c.fewDescriptors.OpenFile(name, flag, perm)
}

func TestCheckOpensEachPinnedFileOnce(t *testing.T) {
	const firstSegment, queues = "0000000000000001.seg", 4
	dir := scratch(t)
	s := mustOpen(t, shortOptions(vfs.OS(), dir))
	var tx store.Tx
	for seq := store.Seq(1); seq <= 1600; seq++ { // every file has bodies of every queue
		tx.Put(store.QID(seq%queues+1), seq, store.Rec{Head: []byte("head"), Body: shortBody(seq, shortSize), Persistent: true})
	}
	noError(t, s.Commit(t.Context(), &tx), s.Checkpoint(t.Context()), s.Close(store.Immediate, nil))
	check := func(descriptors int64) (problems []store.Problem, opens map[string]int) {
		disk := countedOpens{&fewDescriptors{FS: errfs.New(vfs.OS())}, map[string]int{}}
		disk.free.Store(descriptors)
		problems, err := store.Check(dir, disk)
		if err != nil || disk.free.Load() != descriptors {
			t.Fatalf("%d of %d descriptors are free after the check: %v", disk.free.Load(), descriptors, err)
		}
		return problems, disk.opens
	}
	if problems, opens := check(100); len(problems) > 0 || opens[firstSegment] != 1 {
		t.Errorf("problems %v, opens %v", problems, opens)
	}
	if problems, opens := check(3); len(problems) > 0 || opens[firstSegment] < 2 {
		t.Errorf("with fewer descriptors than files: problems %v, opens %v", problems, opens)
	}
	noError(t, os.Remove(filepath.Join(dir, "log", firstSegment)))
	if problems, _ := check(100); len(problems) == 0 {
		t.Error("the check misses a deleted file")
	}
}
