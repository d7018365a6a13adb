package commit

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

var errStopped, errDropped = errors.New("stopped"), errors.New("dropped")

type job struct {
	Request
	order   uint64
	written bool
}

// rig is a queue with a writer that checks the order and the limits of its batches.
type rig struct {
	*Queue[*job]
	t       *testing.T
	during  func() // runs within each write
	writing atomic.Bool
	last    uint64
	sizes   []int
}

func newRig(t *testing.T, delay time.Duration) *rig {
	r := &rig{t: t, during: func() {}}
	r.Queue = New(Config[*job]{Write: r.write, Drop: (*job).Complete, ErrStopped: errStopped, Delay: delay, Clock: clock.Real()})
	return r
}

func (r *rig) exclusively(fn func()) {
	if r.writing.Swap(true) {
		r.t.Error("two leaders")
	}
	fn()
	r.writing.Store(false)
}

func (r *rig) write(batch []*job) {
	r.exclusively(func() {
		r.during()
		bytes := 0
		for _, j := range batch {
			if j.order != r.last+1 {
				r.t.Errorf("request %d follows %d", j.order, r.last)
			}
			r.last, j.written = j.order, true
			bytes += j.Bytes
			j.Complete(nil)
		}
		if len(batch) > maxBatchRequests || len(batch) > 1 && bytes > MaxBatchBytes {
			r.t.Errorf("a batch has %d requests and %d bytes", len(batch), bytes)
		}
		r.sizes = append(r.sizes, len(batch))
	})
}

func (r *rig) submit(request Request, place Reservation) *job {
	j := &job{Request: request}
	if err := r.Submit(&j.Request, j, &place, func(order uint64) { j.order = order }); err != nil {
		j.Complete(err)
	}
	return j
}

// client makes random calls, and then checks that each result tells whether the request was written.
func (r *rig) client(rnd *rand.Rand) {
	ctx := context.Background()
	var jobs []*job
	for range 60 {
		request := Request{Bytes: rnd.IntN(1 << rnd.IntN(29)), Kind: Get << rnd.IntN(2), Awaited: rnd.IntN(4) > 0}
		var place Reservation
		switch rnd.IntN(10) {
		case 0:
			ran, before := false, uint64(0)
			if len(jobs) > 0 {
				before = jobs[len(jobs)-1].order
			}
			err := r.Between(func() { r.exclusively(func() { ran = r.last >= before }) }).Wait(ctx)
			if ran != (err == nil) {
				r.t.Errorf("Between: %v, ran in order: %v", err, ran)
			}
		case 1:
			unused := r.Reserve(request.Bytes)
			r.Release(&unused)
		case 2:
			place = r.Reserve(request.Bytes + rnd.IntN(100))
		case 3:
			time.Sleep(time.Duration(rnd.IntN(500)) * time.Microsecond)
		}
		j := r.submit(request, place)
		jobs = append(jobs, j)
		if j.Awaited {
			_ = j.Wait(ctx) // checked below
		}
	}
	for _, j := range jobs {
		err := j.Wait(ctx)
		if j.written != (err == nil) || j.Queued() == (err == errStopped) {
			r.t.Errorf("request %d: %v, written: %v", j.order, err, j.written)
		}
	}
}

// A request that is never completed shows as a deadlock of the bubble.
func TestRandomHistories(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rnd := rand.New(rand.NewPCG(seed, 0))
				r := newRig(t, time.Duration(rnd.IntN(2))*200*time.Microsecond)
				syncTime := time.Duration(rnd.IntN(3)) * 50 * time.Microsecond
				r.during = func() { time.Sleep(syncTime) }
				r.Start()
				var clients sync.WaitGroup
				for n := range 1 + rnd.Uint64N(8) {
					clients.Go(func() { r.client(rand.New(rand.NewPCG(seed, n+1))) })
				}
				if seed%2 == 0 {
					clients.Wait()
				}
				time.Sleep(time.Duration(rnd.IntN(4000)) * time.Microsecond)
				dropErr := []error{nil, errDropped}[rnd.IntN(2)]
				r.Stop(dropErr)
				clients.Wait()
				if dropErr == nil && r.last != r.order {
					t.Errorf("%d of %d requests were written", r.last, r.order)
				}
				if r.bytes != 0 || r.reserved != 0 || len(r.entries) != 0 {
					t.Errorf("%d bytes, %d reservations and %d requests remain", r.bytes, r.reserved, len(r.entries))
				}
			})
		})
	}
}

func TestStopDropsOnlyQueuedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, proceed := newRig(t, 0), make(chan struct{})
		r.during = func() { <-proceed }
		r.Start()
		writing := r.submit(Request{}, Reservation{})
		synctest.Wait()
		queued := r.submit(Request{}, Reservation{})
		go r.Stop(errDropped)
		synctest.Wait()
		close(proceed)
		<-r.Ended()
		for j, want := range map[*job]error{writing: nil, queued: errDropped, r.submit(Request{}, Reservation{}): errStopped} {
			if err := j.Wait(t.Context()); err != want {
				t.Errorf("request %d: %v, want %v", j.order, err, want)
			}
		}
	})
}

func TestFullQueueBlocksAllButReservations(t *testing.T) {
	for name, load := range map[string]struct{ requests, bytes int }{"bytes": {1, maxQueuedBytes - 100}, "requests": {maxQueuedRequests - 1, 0}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, 0)
				place := r.Reserve(100)
				for range load.requests {
					r.submit(Request{Bytes: load.bytes}, Reservation{})
				}
				var passed atomic.Int32
				go func() { r.submit(Request{Bytes: 1}, Reservation{}); passed.Add(1) }()
				go func() { late := r.Reserve(1); r.Release(&late); passed.Add(1) }()
				synctest.Wait()
				if n := passed.Load(); n != 0 {
					t.Errorf("%d calls passed a full queue", n)
				}
				r.submit(Request{Bytes: 100}, place)
				r.Between(func() {})
				r.Start()
				synctest.Wait()
				if n := passed.Load(); n != 2 {
					t.Errorf("%d of 2 calls passed an empty queue", n)
				}
				r.Stop(nil)
			})
		})
	}
}
