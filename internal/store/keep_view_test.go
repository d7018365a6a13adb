package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
)

func TestOpenReadsSavedMessagesAndLeavesThemSaved(t *testing.T) {
	for _, way := range savingWays[:3] {
		for _, readOnly := range []bool{false, true} {
			t.Run(fmt.Sprint(way.name, ", read-only: ", readOnly), func(t *testing.T) {
				r := newSavingRig(t, way)
				r.end(Immediate)
				before, err := os.ReadFile(keptPath(r.opt.Dir))
				r.ok(err)
				o, read := r.opt, r.disk.read.Load()
				o.ReadOnly = readOnly
				r.s, err = openLog(o)
				r.ok(err)
				if read = r.disk.read.Load() - read; read > 0 {
					t.Errorf("it has read %d saved bytes before a message was asked for", read)
				}
				var listed []Seq
				r.ok(r.s.Live(func(l Live) error {
					if want := r.want[l.S]; l.Persistent || !bytes.Equal(l.Head, want.Head) || int(l.BodyLen) != len(want.Body) {
						t.Errorf("message %d is not listed as it was saved", l.S)
					}
					listed = append(listed, l.S)
					return nil
				}))
				r.checkAll()
				if _, err := r.s.Read(1, 1000); !errors.Is(err, ErrNotFound) || !slices.Equal(listed, r.seqs) || r.s.Stats().MemoryBytes > 0 {
					t.Errorf("it lists %v, has %d bytes in memory, and reads an absent message with %v", listed, r.s.Stats().MemoryBytes, err)
				}
				if r.put(10) == nil || r.commit(func(tx *Tx) { tx.Remove(1, 1, false) }) == nil || r.s.Stash(nil, []byte("x")) == nil {
					t.Error("work on a nonpersistent message was accepted")
				}
				r.ok(r.s.Close(Immediate, nil))
				if after, err := os.ReadFile(keptPath(r.opt.Dir)); err != nil || !bytes.Equal(before, after) {
					t.Errorf("the kept file has changed: %v", err)
				}
				r.start()
				r.checkAll()
			})
		}
	}
}

// Commands reach a stopped store through Open, Check and Unreplicate.
func TestCrashAtEachWriteOfAnOfflineCommandKeepsSavedMessages(t *testing.T) {
	writeTable := func(o Options) error {
		s, err := Open(o)
		if err != nil {
			return err
		}
		tx := &Tx{}
		tx.Set(TableMeta, []byte("key"), []byte("value"))
		return errors.Join(s.Commit(t.Context(), tx), s.Close(Immediate, nil))
	}
	readOnly := func(o Options) error {
		o.ReadOnly = true
		s, err := Open(o)
		if err != nil {
			return err
		}
		err = errors.Join(s.Live(func(Live) error { return nil }), s.Close(Preempt, nil))
		_, checkErr := Check(o.Dir, o.FS)
		return errors.Join(err, checkErr)
	}
	standalone := func(o Options) error {
		if kind, _ := KindOf(o.FS, o.Dir); kind == Ordinary {
			return FinishUnreplicate(o)
		}
		return Unreplicate(o)
	}
	crashes := map[string]crashfs.Keep{"kill": crashfs.All}
	if !testing.Short() {
		crashes["power cut"], crashes["torn writes"] = crashfs.None, crashfs.Random
	}
	for name, command := range map[string]func(Options) error{"write a table": writeTable, "read": readOnly, "standalone": standalone} {
		for crash, keep := range crashes {
			for step, crashed := 1, true; crashed; step++ {
				crashed = false
				t.Run(fmt.Sprint(name, ", ", crash, " ", step), func(t *testing.T) {
					r := newFaultRigAfterAStop(t)
					if name == "standalone" {
						r.ok(Replicate(r.opt, Applied{Index: 1, Term: 1}))
					}
					r.power.CrashAt(step)
					err := command(r.opt)
					if crashed = r.power.Dead(); !crashed {
						r.ok(err)
					}
					r.cutPower(keep, step)
					if name == "standalone" { // the queue manager cannot start before the command has succeeded
						r.ok(command(r.opt))
					}
					r.open()
					r.checkRestored(true)
				})
			}
		}
	}
}
