package store_test

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// On a disk that stays full to the last block everything can be taken away, whatever a kill leaves: no step of it waits for room that
// others may have taken.
func TestTakeWithoutAFreeBlock(t *testing.T) {
	testtier.Long(t)
	for _, tt := range []struct {
		size    int // of a message
		segment int64
		every   store.Seq // a kill after so many gets
		inside  bool      // the state file has free pages
		early   bool      // what was put first is in the state file
		mode    store.StopMode
	}{
		{size: 3 << 10, segment: 256 << 10, every: 7, mode: store.Preempt},
		{size: 100, segment: 256 << 10, every: 500, mode: store.Preempt},
		{size: 100, segment: 64 << 10, every: 499, mode: store.Preempt},
		{size: 3 << 10, segment: 256 << 10, every: 7, inside: true, early: true, mode: store.Preempt},
		{size: 100, segment: 64 << 10, every: 1003, inside: true, early: true, mode: store.Preempt},
		{size: 100, segment: 1 << 20, every: 1003, inside: true, early: true, mode: store.Immediate},
		{size: 20 << 10, segment: 256 << 10, every: 3, inside: true, mode: store.Immediate},
		{size: 20 << 10, segment: 256 << 10, every: 1, mode: store.Preempt},
	} {
		t.Run(fmt.Sprintf("%d/%d/%d/%v", tt.size, tt.segment, tt.every, tt.inside), func(t *testing.T) {
			dir := scratch(t)
			efs := errfs.New(vfs.OS())
			efs.SetRoom(3<<20 + 512<<10) // with the free pages that the state file keeps
			o := store.Options{Dir: dir, FS: efs, SegmentSize: tt.segment, LogSegments: 64,
				Clock: clock.NewFake(time.Unix(0, 0)), CheckpointBytes: 1 << 40}
			s, err := store.Start(o)
			if err != nil {
				t.Fatal(err)
			}
			least := store.Seq(40)
			if tt.early {
				for n := range least {
					if err := putOne(s, n+1_000_000, tt.size); err != nil {
						t.Fatal(err)
					}
				}
				if err := s.Checkpoint(context.Background()); err != nil {
					t.Fatal(err)
				}
			}
			if !tt.inside { // the state file takes nothing, so the messages stay in the log
				efs.Set(&errfs.Rule{Kind: errfs.Durable, N: 1, Sticky: true, Err: syscall.ENOSPC})
			}
			last := fill(t, s, 100_000, tt.size, least)
			efs.SetInside(tt.inside)
			efs.SetRoom(0) // others have taken the rest
			efs.Set(nil)
			again := func(mode store.StopMode) {
				t.Helper()
				if err := s.Close(mode, nil); err != nil {
					t.Fatal(err)
				}
				if s, err = store.Start(o); err != nil {
					t.Fatalf("start on a full disk: %v", err)
				}
			}
			take := func(n store.Seq) {
				t.Helper()
				if err := takeOne(s, n); err != nil {
					t.Fatalf("take %d of %d away: %v", n, last, err)
				}
			}
			every := tt.every * store.Seq(testtier.Stride(11))
			for n := store.Seq(1); n <= last; n++ {
				if n%every == 1%every {
					again(tt.mode)
					for size := range 3 { // refused as soon as the segment is full
						if err := putOne(s, 2_000_000+n, 1<<(6*size)); err == nil {
							take(2_000_000 + n)
						} else if !errors.Is(err, store.ErrFull) {
							t.Fatal(err)
						}
					}
				}
				take(n)
				efs.SetRoom(0) // what came back is taken at once
			}
			if tt.early {
				for n := range least {
					take(n + 1_000_000)
				}
			}
			efs.SetRoom(8 << 20)
			efs.SetInside(false)
			if err := s.Checkpoint(context.Background()); err != nil {
				t.Fatal(err)
			}
			if err := putOne(s, 3_000_000, tt.size); err != nil {
				t.Fatalf("put on a disk with room: %v", err)
			}
			if err := s.Close(store.Quiesce, nil); err != nil {
				t.Fatal(err)
			}
			if ps, err := store.Check(dir, nil); err != nil || len(ps) > 0 {
				t.Fatalf("check: %v, %v", ps, err)
			}
		})
	}
}
