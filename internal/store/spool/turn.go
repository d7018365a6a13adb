package spool

import (
	"context"
	"io"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// retrySpill is how often a waiting spool checks whether the disk has space again.
const retrySpill = time.Second

// overflow is held by the one Turn whose arriving messages may stay in memory on a full disk.
var overflow = make(chan struct{}, 1)

// Turn is a connection's right to receive large messages into memory while the disk is full. One connection has it at a
// time. All its spools share it, because their segments may alternate. Only one goroutine may call Await, Keep and Release.
type Turn struct {
	mu    invariants.Mutex
	holds int
	kept  bool
}

// join adds a hold if the turn is already held.
func (t *Turn) join() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.holds == 0 {
		return false
	}
	t.holds++
	return true
}

func (t *Turn) add(holds int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.holds += holds; t.holds == 0 {
		<-overflow
	}
}

// Keep extends the turn, if it is held, beyond the life of its spools, until Release.
func (t *Turn) Keep() { t.kept = t.kept || t.join() }

// Release undoes Keep.
func (t *Turn) Release() {
	if t.kept {
		t.kept = false
		t.add(-1)
	}
}

// MustWait reports whether an arriving message needs Await before more is appended.
func (s *Spool) MustWait() bool { return s.excess && s.turn == nil }

// Await returns once s may grow: it has the turn, which it holds until it is freed, or the disk has space.
func (t *Turn) Await(ctx context.Context, s *Spool) error {
	for s.MustWait() {
		if t.join() {
			s.turn = t
			break
		}
		select {
		case overflow <- struct{}{}:
			t.add(1)
			s.turn = t
		case <-time.After(retrySpill):
			s.excess = !s.spillLast()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// Receive appends what r delivers, and waits for a turn of its own if the disk is full.
func (s *Spool) Receive(ctx context.Context, r io.Reader) error {
	var t Turn
	scratch := make([]byte, 32<<10)
	for {
		n, err := r.Read(scratch)
		if s.Append(scratch[:n]); err == io.EOF {
			return nil
		}
		if err == nil {
			err = t.Await(ctx, s)
		}
		if err != nil {
			return err
		}
	}
}
