package store

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
)

const testJoin = time.Millisecond

// delayRig is a store with one queue, and the result of the unit of work that was delayed.
type delayRig struct {
	t      *testing.T
	s      *logStore
	clk    *clock.Fake
	q      QID
	seq    Seq
	got    Seq
	result chan error
}

func newDelayRig(t *testing.T, fs vfs.FS) *delayRig {
	clk := clock.NewFake(time.Unix(1_000_000, 0))
	s, err := Start(Options{Dir: t.TempDir(), FS: fs, Clock: clk, SegmentSize: 1 << 20, JoinDelay: testJoin})
	if err != nil {
		t.Fatal(err)
	}
	c := &delayRig{t: t, s: s.(*logStore), clk: clk, q: 7, result: make(chan error, 1)}
	t.Cleanup(func() { _ = c.s.Close(Immediate, nil) })
	return c
}

func (c *delayRig) put() Ticket {
	c.seq++
	var tx Tx
	tx.Put(c.q, c.seq, Rec{Head: []byte("head"), Body: []byte("body"), Persistent: true})
	tx.Await()
	return c.s.Submit(&tx)
}

func (c *delayRig) get() Ticket {
	c.got++
	var tx Tx
	tx.Remove(c.q, c.got, true)
	tx.Await()
	return c.s.Submit(&tx)
}

// isDelayed waits for a unit of work in another goroutine, and reports whether it is delayed. If so, delayedResult gives its result.
func (c *delayRig) isDelayed(submit func() Ticket) bool {
	synctest.Wait() // otherwise the committer's goroutine would take it
	u := submit()
	go func() { c.result <- u.Wait(context.Background()) }()
	if !c.finished() {
		return true
	}
	<-c.result
	return false
}

// finished reports whether the unit that was passed to isDelayed has a result, once the store has nothing more to do.
func (c *delayRig) finished() bool {
	synctest.Wait()
	return len(c.result) > 0
}

func (c *delayRig) wait(u Ticket) {
	c.t.Helper()
	if err := u.Wait(context.Background()); err != nil {
		c.t.Fatal(err)
	}
}

// delayedResult returns the result of the delayed unit of work.
func (c *delayRig) delayedResult() error {
	c.t.Helper()
	if !c.finished() {
		c.t.Fatal("the unit was forgotten")
	}
	return <-c.result
}

// A get alone after a put waits for the next put, and both share a sync.
func TestGetWaitsForPut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDelayRig(t, nil)
		c.wait(c.put())
		if !c.isDelayed(c.get) {
			t.Fatal("a get right after a put is not delayed")
		}
		before := c.s.syncs.Load()
		c.wait(c.put())
		if x := c.delayedResult(); x != nil {
			t.Errorf("%v", x)
		}
		if n := c.s.syncs.Load() - before; n != 1 {
			t.Errorf("%d syncs for a put and a get", n)
		}
		if !c.isDelayed(c.put) {
			t.Error("a put after a batch of both is not delayed")
		}
		before = c.s.syncs.Load()
		c.wait(c.get())
		if x := c.delayedResult(); x != nil {
			t.Errorf("%v", x)
		}
		if n := c.s.syncs.Load() - before; n != 1 {
			t.Errorf("%d syncs for a get and a put", n)
		}
	})
}

// Without a put, the delay ends at its limit, and the next one is skipped.
func TestUnsuccessfulDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDelayRig(t, nil)
		c.wait(c.put())
		if !c.isDelayed(c.get) {
			t.Fatal("not delayed")
		}
		if c.finished() {
			t.Fatalf("committed at once: %v", <-c.result)
		}
		c.clk.Advance(testJoin)
		if x := c.delayedResult(); x != nil {
			t.Errorf("%v", x)
		}
		c.wait(c.put())
		var u Ticket
		if c.isDelayed(func() Ticket { u = c.get(); return u }) {
			t.Error("delayed again right after an unsuccessful delay")
		}
		c.wait(u)
		c.wait(c.put())
		if !c.isDelayed(c.get) {
			t.Error("not delayed after one delay was skipped")
		}
		c.clk.Advance(testJoin)
		c.delayedResult()
	})
}

// A timer that was set for an earlier wait does not cut a later one short.
func TestTimerOfAnEarlierDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDelayRig(t, nil)
		c.wait(c.put())
		c.isDelayed(c.get)
		c.wait(c.put())
		c.delayedResult()
		c.clk.Advance(testJoin / 2)
		if !c.isDelayed(c.get) {
			t.Fatal("not delayed")
		}
		c.clk.Advance(testJoin / 2) // the first one's
		if c.finished() {
			t.Fatalf("committed too early: %v", <-c.result)
		}
		c.clk.Advance(testJoin / 2)
		c.delayedResult()
	})
}

// A delayed put shares the sync of the next get, or is committed at the limit.
func TestPutWaitsForGet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDelayRig(t, nil)
		both := func() {
			c.wait(c.put())
			c.isDelayed(c.get)
			c.wait(c.put())
			c.delayedResult()
		}
		both()
		waits := func(u Ticket) chan error {
			done := make(chan error, 1)
			go func() { done <- u.Wait(context.Background()) }()
			if synctest.Wait(); len(done) > 0 {
				t.Fatal("the put did not wait")
			}
			return done
		}
		done := waits(c.put())
		before := c.s.syncs.Load()
		c.wait(c.get())
		if err := <-done; err != nil {
			t.Error(err)
		}
		if n := c.s.syncs.Load() - before; n != 1 {
			t.Errorf("%d syncs", n)
		}
		done = waits(c.put())
		c.clk.Advance(testJoin)
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// A clean shutdown commits a delayed unit of work.
func TestCloseEndsWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDelayRig(t, nil)
		c.wait(c.put())
		if !c.isDelayed(c.get) {
			t.Fatal("not delayed")
		}
		if err := c.s.Close(Quiesce, func(QID) bool { return false }); err != nil {
			t.Fatal(err)
		}
		if x := c.delayedResult(); x != nil {
			t.Errorf("%v", x)
		}
	})
}

// A failed sync is reported to the delayed caller too.
func TestDelayedUnitFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := errfs.New(vfs.OS())
		c := newDelayRig(t, fs)
		c.wait(c.put())
		if !c.isDelayed(c.get) {
			t.Fatal("not delayed")
		}
		fs.Set(&errfs.Rule{Kind: errfs.Sync, N: 1, Err: syscall.EIO})
		if err := c.put().Wait(context.Background()); !errors.Is(err, ErrFailed) {
			t.Errorf("the put: %v", err)
		}
		if x := c.delayedResult(); !errors.Is(x, ErrFailed) {
			t.Errorf("%v", x)
		}
	})
}
