package commit

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// A single producer and a single consumer tend to alternate, which costs two syncs per message. The first to arrive waits briefly, so
// that they share one. A lone get waits if the last batch had a put, and a lone put only if the last batch had both. The wait does not
// spin, because the counterpart may need this thread to arrive.

// Kind says which counterpart a request may wait for. Kinds combine as a set.
type Kind uint8

const (
	Get Kind = 1 << iota // only removes data
	Put                  // any other work
)

const (
	recentDelays = 10 // the last batch is recent for this many times the limit, which allows for its sync
	maxSkips     = 256
)

// delay decides whether a lone request waits. Queue.mu guards it.
type delay struct {
	clk     clock.Clock
	limit   time.Duration
	onTimer func()
	timer   clock.Timer
	armed   bool

	lastKinds Kind // of the last batch
	lastTaken time.Time
	get, put  backoff
}

// backoff skips delays after one that was unsuccessful, twice as many each time.
type backoff struct{ remaining, skips int }

func (b *backoff) allows() bool {
	if b.remaining > 0 {
		b.remaining--
		return false
	}
	return true
}

func (b *backoff) record(success bool) {
	if success {
		b.skips = 0
		return
	}
	b.skips = min(2*b.skips+1, maxSkips)
	b.remaining = b.skips
}

// noteBatch records a batch of n requests when it is taken, and whether the delay of its first request was successful.
func (d *delay) noteBatch(first *Request, n int, kinds Kind) {
	d.lastKinds, d.lastTaken = kinds, d.clk.Now()
	if first.backoff != nil {
		first.backoff.record(n > 1 && d.lastTaken.Sub(first.delayedAt) <= d.limit)
		first.backoff = nil
	}
}

// begin reports whether a lone request is to wait, and if so starts its delay.
func (d *delay) begin(r *Request) bool {
	var b *backoff
	switch {
	case r.backoff != nil: // a second caller of Wait
		return false
	case r.Kind == Get && d.lastKinds&Put != 0:
		b = &d.get
	case r.Kind == Put && d.lastKinds == Get|Put:
		b = &d.put
	default:
		return false
	}
	now := d.clk.Now()
	if now.Sub(d.lastTaken) > recentDelays*d.limit || !b.allows() {
		return false
	}
	r.backoff, r.delayedAt = b, now
	if !d.armed { // resetting a timer can wake a thread, so endDelay corrects one that fires too early
		d.arm(d.limit)
	}
	return true
}

func (d *delay) arm(after time.Duration) {
	d.armed = true
	if d.timer == nil {
		d.timer = d.clk.AfterFunc(after, d.onTimer)
	} else {
		d.timer.Reset(after)
	}
}

// beginDelay reports whether r is alone and is to wait for its counterpart. The caller is the leader, and must then stop leading.
func (q *Queue[T]) beginDelay(r *Request) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.delay != nil && !q.stopped && len(q.entries) == 1 && q.entries[0].Request == r && q.delay.begin(r)
}

// endDelay runs when the timer fires. It has a request written that has waited long enough.
func (q *Queue[T]) endDelay() {
	q.mu.Lock()
	defer q.mu.Unlock()
	d := q.delay
	d.armed = false
	if len(q.entries) == 0 || q.entries[0].backoff == nil {
		return
	}
	if left := d.limit - d.clk.Now().Sub(q.entries[0].delayedAt); left > 0 {
		d.arm(left)
		return
	}
	q.wakeGoroutine()
}

// SetDelay replaces Config.Delay, if that was positive.
func (q *Queue[T]) SetDelay(limit time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.delay != nil {
		q.delay.limit = limit
	}
}
