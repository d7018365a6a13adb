package qmgr

import (
	"archive/zip"
	"io/fs"
	"os"
	"testing"
	"time"
)

// openReleased opens a copy of a data directory that the first release wrote (testdata/upgrade).
func openReleased(t *testing.T, name string) *rig {
	t.Helper()
	archive, err := zip.OpenReader("../../testdata/upgrade/format2.zip")
	wantRC(t, err, 0)
	defer archive.Close()
	files, err := fs.Sub(archive, name)
	wantRC(t, err, 0)
	dir := t.TempDir()
	wantRC(t, os.CopyFS(dir, files), 0)
	r := newRig(t, started, fromFiles(dir))
	return r
}

func TestReleasedDataOpensWhole(t *testing.T) {
	t.Parallel()
	for name, nonpersistent := range map[string]string{"stopped": "nonpersistent", "killed": ""} {
		t.Run(name, func(t *testing.T) {
			r := openReleased(t, name)
			equal := func(what, got, want string) {
				t.Helper()
				if got != want {
					t.Errorf("%s: %q, want %q", what, got, want)
				}
			}
			holds := func(queue, want string) {
				t.Helper()
				equal(queue, r.all(r.c, openFor(t, r.c, queue, inOut)), want)
			}
			equal("description", r.field("DISPLAY QLOCAL(PLAIN)", "DESCR"), "format 2")
			equal("authority", r.field("DISPLAY AUTHREC PROFILE(PLAIN) GROUP('apps')", "AUTHLIST"), "PUT")
			holds("PLAIN", "checkpointed logged")
			holds("HIGH", nonpersistent)

			r.pub("price/c", "c1", 0, persistent)
			holds("BACKLOG", "a1 b1 c1")
			for topic, want := range map[string]string{"price/a": "a1", "price/b": "b1"} {
				h, _ := r.managed(r.c, topic, 0)
				equal("retained on "+topic, r.all(r.c, h), want)
			}

			holds("XA.IN", "")
			holds("XA.OUT", "")
			wantXA(t, r.c.XAOpen(bg, ""), XAOK)
			wantXA(t, r.c.XACommit(bg, xid("1"), TMNoFlags), XAOK)
			holds("XA.IN", "")
			holds("XA.OUT", "reply")

			holds("DELAYED", "")
			r.eventually("the delayed message", func() bool {
				r.clk.Advance(time.Minute)
				return r.field("DISPLAY QLOCAL(DELAYED)", "CURDEPTH") == "1"
			})
			text, _ := r.arrives(r.c, openFor(t, r.c, "DELAYED", inOut))
			equal("delayed", text, "later")
		})
	}
}
