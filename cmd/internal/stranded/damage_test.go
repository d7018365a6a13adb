package stranded

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

func TestSalvageAcceptsOnlyDamageToSingleMessages(t *testing.T) {
	for _, c := range []struct {
		name string
		wide bool
	}{{"body", false}, {"frame", true}} {
		t.Run(c.name, func(t *testing.T) {
			must := func(errs ...error) {
				t.Helper()
				if err := errors.Join(errs...); err != nil {
					t.Fatal(err)
				}
			}
			live, dir := t.TempDir(), t.TempDir()
			s, err := store.Open(store.Options{Dir: live, SegmentSize: 1 << 20})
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
			damage, err := salvageDir(dir)
			if c.wide && !errors.Is(err, ErrWideDamage) || !c.wide && (err != nil || len(damage.Notices) != 1) {
				t.Errorf("%v\n%q", err, damage.Notices)
			}
		})
	}
}

func TestANoticeAboutDiskSpaceIsNoDamage(t *testing.T) {
	log := &damageLog{}
	log.notice("disk space is low: puts will be refused after about 3 MB more. Consume messages or free other space")
	log.notice("message 7 is discarded")
	if got := log.damage.Notices; len(got) != 1 || got[0] != "message 7 is discarded" {
		t.Errorf("the damage is %q", got)
	}
}
