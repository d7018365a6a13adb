package load

import (
	"math"
	"time"
)

// Counts says what became of the messages of a run. Probes are not counted.
type Counts struct {
	Sent      int64 `json:"sent"`     // the put succeeded, or is in progress
	Received  int64 `json:"received"` // each message once
	Lost      int64 `json:"lost"`     // sent, not received by the end of the wait, and on no queue of the route
	Doubled   int64 `json:"doubled"`
	Reordered int64 `json:"reordered"` // a consumer had already got a later message of the same producer
	Altered   int64 `json:"altered"`

	Outstanding  int64 `json:"outstanding"`  // sent and not received, but may still arrive: the sum of the next two
	Pending      int64 `json:"pending"`      // found on a queue of the route
	NotArrived   int64 `json:"notArrived"`   // not found, but the wait was cut short or the route cannot be seen
	PutsInDoubt  int64 `json:"putsInDoubt"`  // they may have arrived, and are never lost
	GetsInDoubt  int64 `json:"getsInDoubt"`  // missing messages that interrupted gets may have removed
	Redelivered  int64 `json:"redelivered"`  // repeats that interrupted commits of gets account for
	Unrecognized int64 `json:"unrecognized"` // arrivals without a stamp of this run
}

// Faulty reports whether a message is missing or wrong.
func (c Counts) Faulty() bool { return c.Lost+c.Outstanding+c.Doubled+c.Reordered+c.Altered > 0 }

// Locate divides the missing messages of a Result. found is how many messages of the run wait on the route.
// The others stay lost only if the caller has seen the whole route.
func (c *Counts) Locate(found int64, sawRoute bool) {
	missing := c.Lost + c.Outstanding
	c.Pending = min(found, missing)
	if c.Lost > 0 && sawRoute {
		c.Lost = missing - c.Pending
	} else {
		c.Lost = 0
	}
	c.Outstanding = missing - c.Lost
	c.NotArrived = c.Outstanding - c.Pending
}

// Result is the outcome of a run.
type Result struct {
	Counts
	Seconds      float64 `json:"seconds"` // from the start of the sending to the last arrival
	Rate         float64 `json:"rate"`    // messages received in a second
	LongestPause float64 `json:"longestPauseSeconds"`
	Watched      float64 `json:"watchedSeconds"` // how long the run looked for duplicates after its last arrival
	Latency      Latency `json:"latency"`
}

// Latency is the time from put to get.
type Latency struct {
	Median    float64  `json:"medianSeconds"`
	P99       float64  `json:"p99Seconds"`
	Highest   float64  `json:"highestSeconds"`
	Histogram []Bucket `json:"histogram"`
}

// Bucket counts the latencies above the bound of the previous bucket, and up to its own.
type Bucket struct {
	UpTo     float64 `json:"upToSeconds"`
	Messages int64   `json:"messages"`
}

// Consumer counts the messages of one consumer. Only one goroutine may use it at a time.
type Consumer struct {
	run    *Run
	latest []int64 // the highest sequence number from each producer
}

// Consumer adds a consumer.
func (r *Run) Consumer() *Consumer { return &Consumer{r, make([]int64, r.plan.Producers)} }

// Got counts a message that was got at the given time, and has left its queue. One that was backed out before may be out of order.
func (c *Consumer) Got(body []byte, at time.Time, backedOut bool) {
	r := c.run
	m, ours := r.template.read(body)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !ours || int(m.producer) >= len(r.producers) || m.sequence > r.producers[m.producer].sent {
		r.counts.Unrecognized++
		return
	}
	if m.id == probeID {
		if !r.Probed() {
			close(r.probed)
		}
		return
	}
	if !m.intact {
		r.counts.Altered++
	}
	inDoubt, expected := r.pending[m.id]
	if !expected {
		r.counts.Doubled++
		return
	}
	delete(r.pending, m.id)
	r.counts.Received++
	if inDoubt {
		r.doubtful--
	} else if m.sequence < c.latest[m.producer] && !backedOut {
		r.counts.Reordered++
	}
	c.latest[m.producer] = max(c.latest[m.producer], m.sequence)
	if p := &r.producers[m.producer]; m.sequence > p.arrived {
		r.backlog -= int(m.sequence - p.arrived)
		p.arrived = m.sequence
		r.room.Signal()
	}
	r.time(at, at.Sub(r.epoch)-m.put)
}

// time records the latency of an arrival, and the pause before it. The caller holds the lock.
func (r *Run) time(at time.Time, latency time.Duration) {
	_ = r.latencies.Add(max(latency.Seconds()*1e6, 1)) // the value is in range
	r.highest = max(r.highest, latency)
	pause := at.Sub(r.lastArrival)
	if r.lastArrival.IsZero() || r.plan.Rate > 0 { // the time before a message was due is no pause
		pause = min(pause, latency)
	}
	r.longestPause = max(r.longestPause, pause, at.Sub(r.quietSince)) // an earlier message may have been due, and lost
	if at.After(r.lastArrival) {
		r.lastArrival = at
	}
	if at.After(r.quietSince) {
		r.quietSince = at
	}
}

// Reconnected begins the check of the order again, because other consumers' messages have returned to the queue too.
func (c *Consumer) Reconnected() { clear(c.latest) }

// GetInDoubt notes a get outside syncpoint that may have removed a message without delivering it.
func (c *Consumer) GetInDoubt() {
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	c.run.interruptedGets++
}

// CommitInDoubt notes that the last n messages, which Got has counted, may be delivered again.
func (c *Consumer) CommitInDoubt(n int) {
	c.Reconnected()
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	c.run.mayRepeat += int64(n)
}

// Result returns the figures so far. It does not know the route, so the caller must Locate any missing messages.
func (r *Run) Result() Result {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := Result{Counts: r.counts, LongestPause: r.longestPause.Seconds(), Watched: r.watched.Seconds(),
		Latency: Latency{Histogram: []Bucket{}}}
	missing := int64(len(r.pending) - r.doubtful)
	out.GetsInDoubt = min(missing, r.interruptedGets)
	if r.waited {
		out.Lost = missing - out.GetsInDoubt
	} else {
		out.Outstanding = missing - out.GetsInDoubt
		out.NotArrived = out.Outstanding
	}
	out.Redelivered = min(out.Doubled, r.mayRepeat)
	out.Doubled -= out.Redelivered
	if out.Received == 0 {
		return out
	}
	out.Seconds = max(r.lastArrival.Sub(r.start), time.Microsecond).Seconds()
	out.Rate = float64(out.Received) / out.Seconds
	out.Latency = Latency{Median: r.percentile(50), P99: r.percentile(99), Highest: r.highest.Seconds(), Histogram: r.histogram()}
	return out
}

// percentile returns the latency of the nearest rank, in seconds. A message must have arrived.
func (r *Run) percentile(percent int64) float64 {
	n := r.counts.Received
	rank := (percent*n + 99) / 100
	// The sketch multiplies a quantile by n-1, and rounds down to a rank that counts from 0.
	micros, _ := r.latencies.GetValueAtQuantile(min((float64(rank)-0.5)/float64(max(n-1, 1)), 1)) // the quantile is in range
	return min(micros/1e6, r.highest.Seconds())
}

// histogram has buckets that end at 1, 2 and 5 times a power of ten, from the first that has a message to the last.
func (r *Run) histogram() (buckets []Bucket) {
	bound := func(i int) float64 { return [...]float64{1, 2, 5}[i%3] * math.Pow10(i/3) }
	next := 0
	r.latencies.ForEach(func(micros, count float64) (stop bool) { // a dense store goes through its values in ascending order
		for ; len(buckets) == 0 || micros > bound(next-1); next++ {
			if len(buckets) > 0 || micros <= bound(next) {
				buckets = append(buckets, Bucket{UpTo: bound(next) / 1e6})
			}
		}
		buckets[len(buckets)-1].Messages += int64(count)
		return false
	})
	return buckets
}
