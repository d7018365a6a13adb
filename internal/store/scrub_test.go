package store

import (
	"bytes"
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
)

// damageBody changes every copy of a body in the state file.
func damageBody(t *testing.T, o Options, body []byte) {
	f, err := o.FS.(vfs.Native).OpenNative(statePath(o.Dir), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	contents, err := io.ReadAll(f)
	if err != nil || !bytes.Contains(contents, body) {
		t.Fatal("the body is not in the state file: ", err)
	}
	if _, err := f.WriteAt(bytes.ReplaceAll(contents, body, append([]byte("?"), body[1:]...)), 0); err != nil {
		t.Fatal(err)
	}
}

func TestReplicaFindsDamageAfterItsStart(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.commit(putOf(5000, 1, 2, 3, 4, 5, 6))
	h.checkpoint()
	h.ok(h.Close())
	damageBody(t, h.opt, numberedBody(4, 5000))
	h.reopen() // it reads no bodies
	if h.ok(h.Scrub(context.Background())); h.s.Stats().Damaged != 1 {
		t.Fatal("the scrub has not noted the body")
	}
	damageBody(t, h.opt, []byte("head"))
	if h.Fail(h.Scrub(context.Background())); !IsDamage(h.Err()) {
		t.Fatalf("after the scrub: %v", h.Err())
	}
	h.ok(h.Close())
	if _, err := OpenReplica(h.opt); !IsDamage(err) {
		t.Fatalf("the next start: %v", err)
	}
}

func TestScrubIsPacedAndReachesTheLastMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Dir: "/qm", FS: crashfs.New(t.TempDir()), SegmentSize: 1 << 20}
		s, err := startLog(o)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close(Preempt, nil)
		tx := putOf(300_000, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12)
		tx.Join(putOf(100, 13, 14))
		if err := s.Commit(t.Context(), tx); err != nil || s.Checkpoint(t.Context()) != nil {
			t.Fatal("cannot fill the store: ", err)
		}
		began := time.Now()
		if err := s.Scrub(t.Context()); err != nil || time.Since(began) < 3*checkPiece*time.Second/scrubRate {
			t.Fatalf("the scrub took %v of simulated time: %v", time.Since(began), err)
		}
		damageBody(t, o, numberedBody(13, 100))
		if err := s.Scrub(t.Context()); !IsDamage(err) {
			t.Fatalf("scrub: %v", err)
		}
		if _, err := s.Read(1, 12); err != nil {
			t.Fatalf("an intact message of an ordinary store: %v", err)
		}
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestReceivedCopyShowsProgressAndIsCheckedOnce(t *testing.T) {
	sender := newHandLog(t, crashfs.New(t.TempDir()))
	sender.commit(putOf(5000, 7, 8))
	file := bytes.NewReader(sender.export())
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.ok(h.Close())
	h.opt.Progress = &Progress{}
	var shown string
	_, err := Receive(h.opt, file.Size(), readerFunc(func(p []byte) (int, error) { shown = h.opt.Progress.String(); return file.Read(p) }))
	if h.ok(err); !strings.HasPrefix(shown, "receiving a copy of the data (1 of 1 MB)") || h.opt.Progress.String() != "" {
		t.Errorf("the progress was %q, and is %q", shown, h.opt.Progress)
	}
	h.ok(Install(h.opt.FS, h.opt.Dir))
	if h.reopen(); !h.s.state.wasClean {
		t.Error("the start has checked the copy again")
	}
	h.requireSeqs(7, 8)
}

func TestStoppingInstanceLeavesNoLogToReplay(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	st := h.activate()
	err := st.Commit(context.Background(), putOf(5000, 1, 2))
	h.ok(err)
	h.ok(st.Close(Immediate, nil))
	h.checkpoint()
	h.reopen()
	if _, last := h.Bounds(); h.Applied().Index != last || !h.s.state.wasClean {
		t.Errorf("the checkpoint is at entry %d of %d; clean: %v", h.Applied().Index, last, h.s.state.wasClean)
	}
}

func TestSalvageReportsNoConsumedMessage(t *testing.T) {
	h, _ := smallDisk(t)
	s := h.openOrdinary()
	h.ok(s.Submit(putOf(100, 1)).Wait(t.Context()))
	h.ok(s.Checkpoint(t.Context()))
	h.ok(s.Submit(removalOf(1)).Wait(t.Context()))
	h.ok(s.Close(Preempt, nil))
	damageBody(t, h.opt, numberedBody(1, 100))
	h.opt.Notice = func(n Notice) { t.Error(n.Text) }
	h.ok(Salvage(h.opt))
}

func TestInterruptedRequestForACopyReportsTheEndOfTheInstance(t *testing.T) {
	h := newHandLog(t, crashfs.New(t.TempDir()))
	h.commit(putOf(5000, 1))
	h.checkpoint()
	damageBody(t, h.opt, numberedBody(1, 5000))
	h.UseCopies(func(QID, Seq, func(Rec) bool) (Rec, bool) {
		h.Fail(errReplicaClosed)
		return Rec{}, false
	})
	if _, err := h.activate().Read(1, 1); err != ErrFailed {
		t.Error(err)
	}
}
