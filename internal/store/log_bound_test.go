package store

import (
	"runtime"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// A start replays the log after the checkpoint, so the log's bound is also that of a restart.
func TestCrashOfAProducerThatNeverPauses(t *testing.T) {
	testtier.Long(t)
	segment, segments := 256<<10, 64/testtier.Stride(2)
	if testtier.FullSize() {
		segment = defaultSegmentSize / 2
	}
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	for name, c := range map[string]struct {
		size, keepEvery int
		copyBodies      bool
	}{"copied": {segment / 256, 1, true}, "pinned": {segment / 64, 1, false}, "mostly consumed": {segment / 64, 4, false}} {
		t.Run(name, func(t *testing.T) {
			o := Options{Dir: t.TempDir(), SegmentSize: int64(segment), CopyBodies: c.copyBodies, LogSegments: 8}
			s, before, queued, count := openForTest(t, o), heap(), 0, segments*segment/c.size
			var longest uint64
			var pinned int
			for n := 0; n < count; {
				tx := &Tx{}
				for range 16 {
					n++
					tx.Put(1, Seq(n), Rec{Body: make([]byte, c.size), Persistent: true})
					if queued++; n > 256 && n%c.keepEvery != 0 {
						tx.Remove(1, Seq(n-256), true)
						queued--
					}
				}
				if err := s.Commit(t.Context(), tx); err != nil {
					t.Fatal(err)
				}
				longest, pinned = max(longest, s.Stats().LogSegments), max(pinned, PinnedFiles(s))
			}
			grown := heap() - before
			s.Close(Preempt, nil)
			s = openForTest(t, o)
			replayed := s.Stats().LogSegments
			t.Logf("%d segments written: at most %d of log and %d pinned, %d replayed, %d MiB more heap", segments, longest, pinned, replayed, grown>>20)
			if max(longest, replayed) > uint64(o.LogSegments)+1 || grown > 64<<20 || c.keepEvery > 1 && pinned > 5*o.LogSegments {
				t.Error("a bound was exceeded")
			}
			if (pinned == 0) != c.copyBodies {
				t.Errorf("%d pinned files", pinned)
			}
			if err := s.Live(func(Live) error { queued--; return nil }); err != nil || queued != 0 {
				t.Errorf("%d messages are missing: %v", queued, err)
			}
		})
	}
}
