package stranded

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestSalvageAcceptsOnlyDamageToSingleMessages(t *testing.T) {
	for _, c := range []struct {
		name string
		wide bool
		free int64
	}{{"body", false, 1 << 30}, {"frame", true, 1 << 30}, {"body on a nearly full disk", false, 4 << 20}} {
		t.Run(c.name, func(t *testing.T) {
			must := func(errs ...error) {
				t.Helper()
				if err := errors.Join(errs...); err != nil {
					t.Fatal(err)
				}
			}
			live, dir := t.TempDir(), t.TempDir()
			s, err := store.Start(store.Options{Dir: live, SegmentSize: 1 << 20})
			must(err)
			defer s.Close(store.Preempt, nil)
			for n, body := range []string{"consumed", "victim", "later", "last"} {
				tx := &store.Tx{}
				tx.Put(1, store.Seq(n+1), store.Rec{Head: []byte("head of " + body), Body: []byte("body of " + body), Persistent: true})
				if body == "later" {
					tx.Remove(1, 1, true)
				}
				must(s.Commit(t.Context(), tx))
			}
			must(os.CopyFS(dir, os.DirFS(live)))
			segments, err := filepath.Glob(filepath.Join(dir, "*", "*"))
			must(err)
			for _, name := range segments {
				data, err := os.ReadFile(name)
				must(err)
				if at := bytes.Index(data, []byte("body of victim")); at >= 0 {
					if c.wide {
						at = bytes.Index(data, []byte("head of victim")) - 10
					}
					data[at] ^= 1
					must(os.WriteFile(name, data, 0o600))
				}
			}
			disk := errfs.New(vfs.OS())
			disk.SetRoom(c.free)
			damage, err := salvageDir(disk, dir)
			if c.wide && !errors.Is(err, ErrWideDamage) || !c.wide && (err != nil || len(damage.Notices) != 1) {
				t.Errorf("%v\n%q", err, damage.Notices)
			}
			warned := false
			must(store.Salvage(store.Options{Dir: dir, FS: disk, Notice: func(n store.Notice) { warned = n.Kind == store.Housekeeping }}))
			if nearlyFull := c.free < 1<<30; warned != nearlyFull {
				t.Errorf("with %d bytes free, the store warns of disk space: %v", c.free, warned)
			}
		})
	}
}
