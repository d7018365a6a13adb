package store

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/vfs"
	"github.com/qmgrd/qmgrd/internal/vfs/errfs"
)

const testJoin = time.Millisecond

// companions is a store with one queue, and what was told of units that were left.
type companions struct {
	t   *testing.T
	s   *logStore
	clk *clock.Fake
	q   QID
	seq Seq
	got Seq
	was chan error
}

func newCompanions(t *testing.T, fs vfs.FS) *companions {
	clk := clock.NewFake(time.Unix(1_000_000, 0))
	s, err := Open(Options{Dir: t.TempDir(), FS: fs, NoYield: true, Clock: clk, SegmentSize: 1 << 20, JoinDelay: testJoin})
	if err != nil {
		t.Fatal(err)
	}
	c := &companions{t: t, s: s.(*logStore), clk: clk, q: 7, was: make(chan error, 1)}
	t.Cleanup(func() { _ = c.s.Close(Immediate, nil) })
	return c
}

func (c *companions) put() Ticket {
	c.seq++
	var tx Tx
	tx.Put(c.q, c.seq, Rec{Head: []byte("head"), Body: []byte("body"), Persistent: true})
	tx.Await()
	return c.s.Submit(&tx)
}

func (c *companions) get() Ticket {
	c.got++
	var tx Tx
	tx.Remove(c.q, c.got, true)
	tx.Await()
	return c.s.Submit(&tx)
}

// leave waits for a unit in another goroutine, and reports whether it waits for company. If so, left gives its result.
func (c *companions) leave(submit func() Ticket) bool {
	synctest.Wait() // otherwise the committer's goroutine would take it
	u := submit()
	go func() { c.was <- u.Wait(context.Background()) }()
	if !c.finished() {
		return true
	}
	<-c.was
	return false
}

// finished reports whether the unit that was passed to leave has a result, once the store has nothing more to do.
func (c *companions) finished() bool {
	synctest.Wait()
	return len(c.was) > 0
}

func (c *companions) wait(u Ticket) {
	c.t.Helper()
	if err := u.Wait(context.Background()); err != nil {
		c.t.Fatal(err)
	}
}

// left returns the result of the unit that waited for company.
func (c *companions) left() error {
	c.t.Helper()
	if !c.finished() {
		c.t.Fatal("the unit was forgotten")
	}
	return <-c.was
}

// A get alone after a put waits for the next put, and both share a sync.
func TestGetWaitsForPut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompanions(t, nil)
		c.wait(c.put())
		if !c.leave(c.get) {
			t.Fatal("a get right after a put is not left")
		}
		before := c.s.syncs.Load()
		c.wait(c.put())
		if x := c.left(); x != nil {
			t.Errorf("%v", x)
		}
		if n := c.s.syncs.Load() - before; n != 1 {
			t.Errorf("%d syncs for a put and a get", n)
		}
		if !c.leave(c.put) {
			t.Error("a put after a batch of both is not left")
		}
		before = c.s.syncs.Load()
		c.wait(c.get())
		if x := c.left(); x != nil {
			t.Errorf("%v", x)
		}
		if n := c.s.syncs.Load() - before; n != 1 {
			t.Errorf("%d syncs for a get and a put", n)
		}
	})
}

// Nobody comes: the wait ends with its time, and the next one is not tried.
func TestWaitInVain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompanions(t, nil)
		c.wait(c.put())
		if !c.leave(c.get) {
			t.Fatal("not left")
		}
		if c.finished() {
			t.Fatalf("committed at once: %v", <-c.was)
		}
		c.clk.Advance(testJoin)
		if x := c.left(); x != nil {
			t.Errorf("%v", x)
		}
		c.wait(c.put())
		var u Ticket
		if c.leave(func() Ticket { u = c.get(); return u }) {
			t.Error("left again right after a wait in vain")
		}
		c.wait(u)
		c.wait(c.put())
		if !c.leave(c.get) {
			t.Error("not left although one was left out")
		}
		c.clk.Advance(testJoin)
		c.left()
	})
}

// A timer that was set for an earlier wait does not cut a later one short.
func TestAlarmOfEarlierWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompanions(t, nil)
		c.wait(c.put())
		c.leave(c.get)
		c.wait(c.put())
		c.left()
		c.clk.Advance(testJoin / 2)
		if !c.leave(c.get) {
			t.Fatal("not left")
		}
		c.clk.Advance(testJoin / 2) // the first one's
		if c.finished() {
			t.Fatalf("committed too early: %v", <-c.was)
		}
		c.clk.Advance(testJoin / 2)
		c.left()
	})
}

// One who waits in his goroutine is joined by who comes next, or goes on when the time is over.
func TestPutWaitsForGet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompanions(t, nil)
		both := func() {
			c.wait(c.put())
			c.leave(c.get)
			c.wait(c.put())
			c.left()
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

// A clean shutdown commits a unit that waits for company.
func TestCloseEndsWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompanions(t, nil)
		c.wait(c.put())
		if !c.leave(c.get) {
			t.Fatal("not left")
		}
		if err := c.s.Close(Quiesce, func(QID) bool { return false }); err != nil {
			t.Fatal(err)
		}
		if x := c.left(); x != nil {
			t.Errorf("%v", x)
		}
	})
}

// A failed sync is told to the one who was left as to who waits.
func TestLeftUnitFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := errfs.New(vfs.OS())
		c := newCompanions(t, fs)
		c.wait(c.put())
		if !c.leave(c.get) {
			t.Fatal("not left")
		}
		fs.Set(&errfs.Rule{Kind: errfs.Sync, N: 1, Err: syscall.EIO})
		if err := c.put().Wait(context.Background()); !errors.Is(err, ErrFailed) {
			t.Errorf("the put: %v", err)
		}
		if x := c.left(); !errors.Is(x, ErrFailed) {
			t.Errorf("%v", x)
		}
	})
}

// With a clock that may stand still nobody waits unless it is asked for.
func TestNoCompanyByOtherClock(t *testing.T) {
	s, err := Open(Options{Dir: t.TempDir(), NoYield: true, JoinDelay: -1, Clock: clock.NewFake(time.Unix(1, 0)), SegmentSize: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(Immediate, nil)
	if s.(*logStore).com.Delay() != 0 {
		t.Error("units wait")
	}
}
