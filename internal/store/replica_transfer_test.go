package store

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// A message moves to another queue between a freeze and its checkpoint.
func TestExactExportHoldsWholeUnitsOfWork(t *testing.T) {
	for _, c := range []struct {
		name                string
		earlier, full, want bool
	}{
		{name: "its own checkpoint", want: true},
		{name: "an earlier checkpoint", earlier: true},
		{name: "a full disk", full: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			h, disk := smallDisk(t)
			disk.SetRoom(-1)
			h.ok(h.convert())
			s := h.activateWith(ampleReplicaSpace())
			put, move, rec := &Tx{}, &Tx{}, Rec{Head: []byte("h"), Body: []byte("b"), Persistent: true}
			put.Put(1, 1, rec)
			move.Remove(1, 1, true)
			move.Put(2, 1, rec)
			h.ok(s.Submit(put).Wait(t.Context()))
			h.freeze(false)
			h.ok(s.Submit(move).Wait(t.Context()))

			h.preventFreeze(true)
			h.s.noReserve.Store(c.full)
			if c.earlier {
				h.ok(s.Checkpoint(t.Context()))
			}
			if exact, n := h.exportedMessages(); exact != c.want || exact != (n == 1) {
				t.Errorf("the export has %d messages; exact: %v", n, exact)
			}
			h.preventFreeze(false)
			if exact, n := h.exportedMessages(); !exact || n != 1 {
				t.Errorf("the next export has %d messages; exact: %v", n, exact)
			}
		})
	}
}

// preventFreeze has the effect of a large unit of work that is in progress.
func (h *handLog) preventFreeze(prevent bool) {
	h.s.ck.mu.Lock()
	defer h.s.ck.mu.Unlock()
	h.staging = prevent
}

func (h *handLog) exportedMessages() (exact bool, n int) {
	o := Options{Dir: filepath.Join(h.t.TempDir(), "copy"), FS: vfs.OS()}
	h.ok(h.Export(func(_ Applied, size int64, file io.Reader) error {
		exact = h.ExportIsExact()
		return ReceiveCopy(o, size, file)
	}))
	copied, err := OpenCopy(o)
	h.ok(err)
	defer copied.Close(Preempt, nil)
	h.ok(copied.Live(func(Live) error { n++; return nil }))
	return exact, n
}
