package store

import (
	"context"
	"errors"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
)

func newStagingLog(t *testing.T) (*handLog, Store) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.allow(formatStaged)
	return h, h.activate()
}

// after runs fn as the committer, once n more entries have been applied.
func (h *handLog) after(n int, fn func()) {
	h.proposed = func([]byte) {
		if n--; n == 0 {
			fn()
		}
	}
}

func TestSmallCommitOvertakesAHugeUnitOfWork(t *testing.T) {
	h, st := newStagingLog(t)
	var small Ticket
	h.after(3, func() {
		small = st.Submit(putOf(10, 9))
		h.after(2, func() { // its own entry, and the next of the huge unit
			select {
			case <-small.(*unit).Done():
			default:
				t.Error("the small commit waits for the huge one")
			}
			h.requireSeqs(9)
			h.checkpoint()
		})
	})
	huge := putOf(100_000, 1, 2, 3)
	err := st.Commit(context.Background(), huge)
	h.ok(errors.Join(err, small.Wait(context.Background())))
	if written := st.Stats().BytesWritten; written > 310_000 {
		t.Errorf("%d bytes were written", written)
	}
	for range 2 { // from the log, then from the state file
		h.requireSeqs(1, 2, 3, 9)
		h.ok(h.Close())
		if problems, err := Check(h.opt.Dir, h.opt.FS); err != nil || len(problems) > 0 {
			t.Fatal(problems, err)
		}
		h.reopen()
		h.ok(h.applyAll())
		h.checkpoint()
	}
	h.requireSeqs(1, 2, 3, 9)
}

func TestStagedUnitOfWorkHasNoEffectUntilItIsSubmitted(t *testing.T) {
	for _, outcome := range []string{"new term", "refused", "standalone"} {
		h, st := newStagingLog(t)
		huge := putOf(100_000, 1, 2)
		st.Admit(huge, 0)
		err := st.Commit(context.Background(), putOf(10, 9))
		h.ok(err)
		h.checkpoint()
		switch outcome {
		case "refused":
			huge.Set(TableMeta, make([]byte, keyRoom+1), nil)
			if err := st.Commit(context.Background(), huge); err == nil {
				t.Fatal("an invalid unit of work was committed")
			}
		case "standalone":
			h.ok(errors.Join(h.Close(), Unreplicate(h.opt), Replicate(h.opt, Applied{Index: 1, Term: 1})))
			fallthrough
		default:
			h.reopen()
			h.ok(h.applyAll())
			st = h.activate()
		}
		err = st.Commit(context.Background(), putOf(100_000, 10))
		h.ok(err)
		h.checkpoint()
		if at, err := h.s.state.applied(); err != nil || at.Index != h.Applied().Index {
			t.Errorf("%s: the checkpoint is at entry %d of %d: %v", outcome, at.Index, h.Applied().Index, err)
		}
		h.reopen()
		h.requireSeqs(9, 10)
	}
}

func TestNothingIsStagedUntilAllInstancesReadIt(t *testing.T) {
	h, st := newStagingLog(t)
	h.allow(formatPlain)
	h.proposed = func(data []byte) {
		if data[0] != formatPlain || data[1]&flagStaged != 0 {
			t.Errorf("an entry has format %d and flags %d", data[0], data[1])
		}
	}
	err := st.Commit(context.Background(), putOf(100_000, 1, 2))
	h.ok(err)
	h.requireSeqs(1, 2)
}
