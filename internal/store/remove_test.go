package store

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// removalDisk counts how segments are deleted.
type removalDisk struct {
	*spillDisk
	atOnce, inSteps atomic.Int32
}

func (d *removalDisk) Remove(name string) error {
	if strings.HasSuffix(name, segSuffix) {
		d.atOnce.Add(1)
	}
	return d.spillDisk.Remove(name)
}

func (d *removalDisk) RemoveInSteps(name string) error {
	d.inSteps.Add(1)
	return vfs.RemoveInSteps(vfs.OS(), name)
}

func TestOnlyACheckpointThatNothingAwaitsDeletesInSteps(t *testing.T) {
	for name, c := range map[string]struct {
		free    func(*spillRig)
		inSteps bool
	}{
		"background": {func(r *spillRig) { r.s.ck.ask(); synctest.Wait() }, true},
		"request":    {func(r *spillRig) { r.ok(r.s.Checkpoint(r.Context())) }, false},
		"stop":       {func(r *spillRig) { r.ok(r.s.Close(Immediate, nil)) }, false},
		"commits wait": {func(r *spillRig) {
			r.ok(r.s.com.Between(func() { _, _ = r.s.awaitCheckpoint(false) }).Wait(r.Context()))
		}, false},
	} {
		for _, pinned := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newSpillRig(t, Options{CheckpointBytes: 1 << 40})
					r.ok(r.s.Close(Immediate, nil))
					disk := &removalDisk{spillDisk: r.disk}
					r.opt.FS = disk
					r.open()
					const messages = 40
					for seq := range Seq(messages) {
						r.ok(r.commit(func(tx *Tx) { tx.Put(1, seq+1, Rec{Body: make([]byte, 100<<10), Persistent: true}) }))
					}
					if pinned {
						r.ok(r.s.Checkpoint(t.Context()))
					}
					for seq := range Seq(messages) {
						r.ok(r.commit(func(tx *Tx) { tx.Remove(1, seq+1, true) }))
					}
					disk.atOnce.Store(0)
					c.free(r)
					if atOnce, inSteps := disk.atOnce.Load(), disk.inSteps.Load(); inSteps > 0 != c.inSteps || atOnce > 0 == c.inSteps {
						t.Errorf("pinned %t: %d segments were deleted at once, and %d in steps", pinned, atOnce, inSteps)
					}
				})
			})
		}
	}
}
