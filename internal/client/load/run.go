package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/DataDog/sketches-go/ddsketch"
)

const (
	// missingBacklogs limits the messages that have not arrived, in multiples of the backlog. It bounds the memory of a run.
	missingBacklogs = 10
	// nudgeInterval is the shortest time between nudges. A nudge is one message beyond a full backlog. If the backlog was lost,
	// the arrival of the nudge shows it.
	nudgeInterval = time.Second
	// After the last expected arrival, a run waits for duplicates, and longer for messages that are in doubt.
	duplicateWait = 200 * time.Millisecond
	doubtWait     = 2 * time.Second
	pollInterval  = 10 * time.Millisecond
	// latencyAccuracy is the relative error of the median and of p99.
	latencyAccuracy = 0.01
)

// ErrInDoubt is the result of a Sender that does not know whether its messages were put. They are not sent again.
var ErrInDoubt = errors.New("the outcome of the put is unknown")

// A Sender puts the bodies in order. After an error other than ErrInDoubt, none of them was put, unless ctx has ended.
type Sender func(ctx context.Context, bodies [][]byte) error

// Plan describes a run.
type Plan struct {
	Pace
	Window
	Size int           // of a body; at least MinSize
	Wait time.Duration // for the next arrival, before the run gives up
}

// Window limits the messages that are on their way to the sum of its fields.
type Window struct {
	Backlog int // at least Batch
	Spare   int // for nudges
}

// Run counts the messages of one run. Its methods may be called concurrently.
type Run struct {
	plan     Plan
	template template
	epoch    time.Time     // of the times in stamps
	probed   chan struct{} // closed by the first probe

	mu        sync.Mutex
	room      *sync.Cond
	producers []progress
	pending   map[id]bool // the messages that have not arrived; true if their put is in doubt
	doubtful  int         // entries of pending that are true
	backlog   int         // messages that are later than the latest arrival from their producer
	counts    Counts
	latencies *ddsketch.DDSketch // in microseconds

	start, lastArrival, lastNudge time.Time
	quietSince                    time.Time // the last arrival, or the put that ended an empty backlog
	highest, longestPause         time.Duration
	watched                       time.Duration // from the last arrival to the end of Send
	interruptedGets, mayRepeat    int64
	waited                        bool // Send has waited to the end, so what is missing counts as lost
}

// progress has the highest sequence numbers of a producer.
type progress struct{ sent, arrived int64 }

// New prepares a run. Start its consumers, and then call Probe and Send.
func New(plan Plan) *Run {
	r := &Run{plan: plan, template: newTemplate(plan.Size), epoch: time.Now(), probed: make(chan struct{}),
		producers: make([]progress, plan.Producers), pending: map[id]bool{}}
	r.room = sync.NewCond(&r.mu)
	r.latencies, _ = ddsketch.LogUnboundedDenseDDSketch(latencyAccuracy) // the accuracy is valid
	return r
}

// SetWindow replaces the window of the plan. Call it before Send.
func (r *Run) SetWindow(w Window) { r.plan.Window = w }

// Probed reports whether a probe has arrived.
func (r *Run) Probed() bool {
	select {
	case <-r.probed:
		return true
	default:
		return false
	}
}

// Probe sends a message that is not counted at each interval, until one has arrived. It sends no more than the backlog.
func (r *Run) Probe(ctx context.Context, send Sender, interval time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, r.plan.Wait, fmt.Errorf("the probe did not arrive within %v", r.plan.Wait))
	defer cancel()
	body := r.template.newBody()
	r.template.stamp(body, probeID, 0)
	for sent := 0; ctx.Err() == nil; sent++ {
		if sent < r.plan.Backlog {
			if err := send(ctx, [][]byte{body}); err != nil && !errors.Is(err, ErrInDoubt) && ctx.Err() == nil {
				return err
			}
		}
		select {
		case <-r.probed:
			return nil
		case <-time.After(interval):
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}

// Send sends the load with a Sender for each producer, and waits for its arrival. The end of sending, which must be derived
// from ctx, only stops further puts. The end of ctx also abandons the puts in progress and the wait.
func (r *Run) Send(ctx, sending context.Context, senders []Sender) error {
	defer r.finish(ctx)
	ctx, abandon := context.WithCancel(ctx)
	defer abandon()
	sending, stopSending := context.WithCancel(sending)
	defer stopSending()
	r.mu.Lock()
	r.start, r.quietSince = time.Now(), time.Now()
	r.mu.Unlock()

	bodies := make([][][]byte, len(senders))
	driven := make(chan error, 1)
	go func() {
		driven <- r.plan.Drive(sending, func(sending context.Context, producer, n int, due time.Time) error {
			for len(bodies[producer]) < n {
				bodies[producer] = append(bodies[producer], r.template.newBody())
			}
			for n > 0 { // a nudge splits the batch
				first, granted, err := r.reserve(sending, uint32(producer), n)
				if granted > 0 {
					err = r.sendBatch(ctx, senders[producer], id{uint32(producer), first}, bodies[producer][:granted], due)
				}
				if granted == 0 || err != nil {
					return err
				}
				n -= granted
			}
			return nil
		})
	}()
	var stalled error
	for {
		select {
		case err := <-driven:
			for !r.drained() && Sleep(ctx, pollInterval) {
			}
			return errors.Join(err, stalled)
		case <-time.After(pollInterval):
		}
		if stalled == nil && r.stalled() {
			stalled = fmt.Errorf("the run ended early, because no message arrived for %v", r.plan.Wait)
			stopSending()
			abandon()
		}
		r.room.Broadcast() // waiting producers check the time and their context
	}
}

// finish notes the end of Send, and a pause that has lasted until then.
func (r *Run) finish(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waited = ctx.Err() == nil
	if !r.lastArrival.IsZero() {
		r.watched = time.Since(r.lastArrival)
	}
	if r.backlog > 0 && len(r.pending) > 0 {
		r.longestPause = max(r.longestPause, time.Since(r.quietSince))
	}
}

// sendBatch stamps and sends messages that reserve has granted.
func (r *Run) sendBatch(ctx context.Context, send Sender, first id, bodies [][]byte, due time.Time) error {
	if due.IsZero() {
		due = time.Now()
	}
	for i, body := range bodies {
		r.template.stamp(body, id{first.producer, first.sequence + int64(i)}, due.Sub(r.epoch))
	}
	err := send(ctx, bodies)
	if err == nil {
		return nil
	}
	inDoubt := errors.Is(err, ErrInDoubt) || ctx.Err() != nil
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts.Sent -= int64(len(bodies))
	for i := range bodies {
		m := id{first.producer, first.sequence + int64(i)}
		if _, missing := r.pending[m]; missing && inDoubt {
			r.pending[m] = true
			r.doubtful++
		} else {
			delete(r.pending, m)
		}
	}
	if !inDoubt {
		return err
	}
	r.counts.PutsInDoubt += int64(len(bodies))
	return nil
}

// reserve waits until the backlog has room for n messages, or a nudge is due. It returns the first sequence number, and how many
// messages the producer may send. That is 0 after an error, and if ctx has ended first.
func (r *Run) reserve(ctx context.Context, producer uint32, n int) (first int64, granted int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.backlog+n > r.plan.Backlog {
		if ctx.Err() != nil {
			return 0, 0, nil
		}
		if r.nudgeIsDue() {
			r.lastNudge, n = time.Now(), 1
			break
		}
		r.room.Wait()
	}
	if overtaken := len(r.pending) - r.backlog; overtaken > missingBacklogs*r.plan.Backlog {
		return 0, 0, fmt.Errorf("the run ended early, because %d messages had not arrived although later ones had", overtaken)
	}
	if r.backlog == 0 {
		r.quietSince = time.Now()
	}
	p := &r.producers[producer]
	for range n {
		p.sent++
		r.pending[id{producer, p.sent}] = false
	}
	r.backlog += n
	r.counts.Sent += int64(n)
	return p.sent - int64(n) + 1, n, nil
}

// nudgeIsDue reports whether one more message may exceed the backlog. The intervals grow with the outage, so that the spare
// messages last: with 100 of them, each is a tenth of the time without an arrival. The caller holds the lock.
func (r *Run) nudgeIsDue() bool {
	if r.backlog >= r.plan.Backlog+r.plan.Spare {
		return false
	}
	interval := max(nudgeInterval, r.lastNudge.Sub(r.quietSince)/time.Duration(max(1, r.plan.Spare/10)))
	return min(time.Since(r.quietSince), time.Since(r.lastNudge)) >= interval
}

func (r *Run) stalled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.backlog > 0 && time.Since(r.quietSince) > r.plan.Wait
}

// drained reports whether a run that has sent everything has waited long enough.
func (r *Run) drained() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	wait := r.plan.Wait
	switch {
	case len(r.pending) == 0:
		wait = min(wait, duplicateWait)
	case int64(len(r.pending)-r.doubtful) <= r.interruptedGets:
		wait = min(wait, doubtWait)
	}
	return time.Since(r.quietSince) >= wait
}
