package store

import (
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/clock"
)

const lingerCount, lingerSize = 12, 200 << 10

// lingering returns a store whose background checkpoint waits for messages 1 to lingerCount. tick lets it look once more, and
// reports whether it still waits.
func lingering(t *testing.T) (s *logStore, tick func() bool) {
	t.Helper()
	clk := clock.NewFake(time.Unix(1000, 0))
	s, err := openLog(Options{Dir: t.TempDir(), Clock: clk, SegmentSize: 1 << 20, CheckpointBytes: 1 << 40, JoinDelay: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close(Preempt, nil) })
	for seq := Seq(1); seq <= lingerCount; seq++ {
		if _, err := s.Commit(t.Context(), putOf(lingerSize, seq)); err != nil {
			t.Fatal(err)
		}
	}
	waits := func() bool {
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
			if s.ck.count.Load() > 0 {
				return false
			}
			if clk.Waits(clk.Now().Add(lingerTick)) {
				return true
			}
		}
		t.Fatal("the checkpoint neither waits nor ends")
		return false
	}
	if s.ck.ask(); !waits() {
		t.Fatal("the checkpoint did not wait")
	}
	return s, func() bool { clk.Advance(lingerTick); return waits() }
}

func TestCheckpointWaitsForConsumers(t *testing.T) {
	s, tick := lingering(t)
	before := stateWritten(s)
	for seq := Seq(1); seq <= lingerCount; seq++ {
		if _, err := s.Commit(t.Context(), removalOf(seq)); err != nil {
			t.Fatal(err)
		}
		if waits := tick(); waits != (seq < lingerCount) {
			t.Fatalf("after get %d: waits %v", seq, waits)
		}
	}
	if n := stateWritten(s) - before; n >= lingerSize {
		t.Errorf("%d bytes were written to the state file", n)
	}
}

func TestCheckpointGoesOnWithoutConsumers(t *testing.T) {
	s, tick := lingering(t)
	for n := 1; tick(); n++ {
		if n == lingerIdle {
			t.Fatal("the checkpoint still waits")
		}
	}
	if _, err := s.state.read(1, lingerCount, nil); err != nil {
		t.Fatal(err)
	}
}

func TestRequestedCheckpointDoesNotWaitForConsumers(t *testing.T) {
	s, _ := lingering(t)
	_, err := s.Commit(t.Context(), putOf(lingerSize, lingerCount+1))
	if err == nil {
		err = s.Checkpoint(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, seq := range []Seq{1, lingerCount + 1} {
		if rec, err := s.state.read(1, seq, nil); err != nil || !slices.Equal(rec.Body, numberedBody(seq, lingerSize)) {
			t.Errorf("message %d has %d bytes in the state file: %v", seq, len(rec.Body), err)
		}
	}
}
