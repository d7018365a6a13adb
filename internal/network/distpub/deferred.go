package distpub

import (
	"cmp"
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// maxDeferred limits the messages that others can pass. Beyond it, all wait.
const maxDeferred = 20_000

// delayPerKey limits the rate of retries when many keys fail.
const delayPerKey = 5 * time.Millisecond

// After failuresAtOnce failed retries, a pass through the list lets other messages go first for passInterruption.
const (
	failuresAtOnce   = 10
	passInterruption = 20 * time.Millisecond
)

// deferred lists the messages that wait for a retry: those that failed, and later ones with the same order key. They
// stay on their queue, marked for the reader's handle.
type deferred struct {
	list []waiting // in the order of the queue
	keys map[string]bool
	due  time.Time
	// passed counts the first messages of the list, which an interrupted pass has dealt with.
	passed int

	failing int                        // keys whose first message has failed for another cause than a draining queue
	full    map[mover.Destination]bool // draining queues that messages in the list wait for
}

type waiting struct {
	token     mqi.Token
	key       string
	due       time.Time          // zero if it only waits for an earlier message
	exhausted bool               // it has reached the backout threshold
	draining  *mover.Destination // the full queue that it waits for, if that is draining
}

// hasFailed reports whether the message may itself be at fault.
func (w waiting) hasFailed() bool { return !w.due.IsZero() && w.draining == nil }

func (r *reader) keyOf(m *message) string {
	if r.orderKey == nil {
		return ""
	}
	return r.orderKey(m)
}

// postpone adds a message that is on the queue to the deferred ones.
func (r *reader) postpone(ctx context.Context, w waiting) error {
	r.deferred.add(w)
	return r.mark(ctx, w.token)
}

func (d *deferred) add(w waiting) {
	if len(d.list) == 0 {
		d.keys, d.full, d.due = map[string]bool{}, map[mover.Destination]bool{}, w.due
	}
	if !d.keys[w.key] && w.due.Before(d.due) {
		d.due = w.due
	}
	if !d.keys[w.key] && w.hasFailed() {
		d.failing++
	}
	if w.draining != nil {
		d.full[*w.draining] = true
	}
	d.list, d.keys[w.key] = append(d.list, w), true
}

func (d *deferred) addAll(list []waiting) {
	for _, w := range list {
		d.add(w)
	}
}

// holdsUp reports whether a message must wait for one in the list.
func (d *deferred) holdsUp(w waiting) bool {
	return d.keys[w.key] || w.draining != nil && d.full[*w.draining]
}

// pause is the shortest time between two passes through the list.
func (d *deferred) pause() time.Duration {
	pause := time.Duration(d.failing+len(d.full)) * delayPerKey
	if len(d.full) > 0 {
		pause = max(pause, mover.DrainInterval)
	}
	return min(pause, maxRetryDelay)
}

func (r *reader) mark(ctx context.Context, token mqi.Token) error {
	defer r.memory.Release()
	_, err := r.in.get(ctx, mqi.MQGMO_BROWSE_FIRST|mqi.MQGMO_MARK_BROWSE_HANDLE, token)
	return err
}

// next takes the next message that need not wait for a deferred one. wait is MQGMO_WAIT or 0. It returns nil when a retry is due.
func (r *reader) next(ctx context.Context, wait int32) (*message, error) {
	d := &r.deferred
	if len(d.list) == 0 {
		return r.in.get(ctx, mqi.MQGMO_SYNCPOINT|wait, mqi.Token{})
	}
	for ctx.Err() == nil {
		in, left := r.in, d.due.Sub(r.clock.Now())
		if left <= 0 || r.orderKey == nil || len(d.list) >= maxDeferred {
			clock.Sleep(ctx, r.clock, left)
			break
		}
		in.waitMillis = int32(min(left, retryDelay).Milliseconds()) + 1
		m, err := in.get(ctx, mqi.MQGMO_BROWSE_FIRST|mqi.MQGMO_UNMARKED_BROWSE_MSG|wait, mqi.Token{})
		if m == nil {
			return nil, err
		}
		w := waiting{token: m.Token, key: r.keyOf(m)}
		if !d.keys[w.key] {
			return r.in.get(ctx, mqi.MQGMO_SYNCPOINT, w.token)
		}
		if err := r.postponeRun(ctx, w, senderOf(m)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// postponeRun postpones a message, and those of its sender that follow it and must wait too. That saves a scan of the
// marked messages for each. It stops at another sender, whose earlier messages the cursor may have passed while uncommitted.
func (r *reader) postponeRun(ctx context.Context, w waiting, sender string) error {
	defer r.memory.Release()
	for {
		if err := r.postpone(ctx, w); err != nil || len(r.deferred.list) >= maxDeferred {
			return err
		}
		m, err := r.in.get(ctx, mqi.MQGMO_BROWSE_NEXT|mqi.MQGMO_UNMARKED_BROWSE_MSG, mqi.Token{})
		if m == nil {
			return err
		}
		if w = (waiting{token: m.Token, key: r.keyOf(m)}); !r.deferred.keys[w.key] || senderOf(m) != sender {
			return nil
		}
	}
}

func senderOf(m *message) string {
	header, _, err := proxysub.Decode(m.Data)
	if err != nil {
		return ""
	}
	return header.From
}

// retryDeferred processes the deferred messages, if that is due, up to the first failure for each key and for each
// queue that is draining. Each failure costs a sync, so it interrupts a pass with many, and the next call continues that.
func (r *reader) retryDeferred(ctx context.Context) error {
	if len(r.deferred.list) == 0 || r.clock.Now().Before(r.deferred.due) {
		return nil
	}
	d := &r.deferred
	passed, list := d.list[:d.passed], d.list[d.passed:]
	*d = deferred{}
	d.addAll(passed)
	for failures := 0; len(list) > 0; {
		if failures == failuresAtOnce {
			d.passed = len(d.list)
			d.addAll(list)
			d.due = r.clock.Now().Add(passInterruption)
			return nil
		}
		if w := list[0]; d.holdsUp(w) || w.draining == nil && r.clock.Now().Before(w.due) {
			d.add(w)
			list = list[1:]
			continue
		}
		before := len(d.list)
		done, err := r.retryBatch(ctx, list)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		failures += len(d.list) - before
		list = list[done:]
	}
	if earliest := r.clock.Now().Add(d.pause()); d.due.Before(earliest) {
		d.due = earliest
	}
	return nil
}

// retryBatch processes the first messages of a list in one unit of work. A message that has failed before goes alone. It
// returns how many it has dealt with, which is 0 if they must be tried again one at a time.
func (r *reader) retryBatch(ctx context.Context, list []waiting) (done int, err error) {
	var batch []*message
	size, alone := 0, r.singly > 0 || list[0].hasFailed()
	for _, w := range list[:min(len(list), r.batchSize)] {
		if done > 0 && (alone || size >= maxBatchBytes || w.hasFailed() || r.deferred.holdsUp(w)) {
			break
		}
		m, err := r.in.get(ctx, mqi.MQGMO_SYNCPOINT, w.token)
		if err != nil {
			return 0, err
		}
		done++
		if m != nil {
			batch, size = append(batch, m), size+len(m.Data)
		}
	}
	if len(batch) == 0 {
		return done, nil
	}
	failure := r.process(ctx, batch, list[0].exhausted)
	if err := r.settle(ctx, batch, failure); err != nil || failure == nil || len(batch) == 1 {
		return done, err
	}
	for _, m := range batch { // the get has removed its mark
		if err := r.mark(ctx, m.Token); err != nil {
			return 0, err
		}
	}
	return 0, nil
}
