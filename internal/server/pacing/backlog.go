package pacing

import (
	"slices"
	"time"
)

// Consumers that are about as fast as the producer never empty a backlog. So the producer tries to let them drain it: it waits, and then
// lets one message pass for each drainShare that they took meanwhile. The attempt lasts only while they take more messages a second than
// the producer put before it. It succeeds with the first handoff. After a failure the producer runs freely for restFactor times as
// long as it has waited, so consumers that never catch up cost it at most a tenth of its time.
const (
	window     = 4096 // messages between two looks at the queue, outside an attempt
	drainShare = 4

	// slowestGet keeps slow consumers from passing for fast ones beside a producer that was idle.
	slowestGet = MaxWait / 128

	// The slack is how far the consumers are ahead of the required rate. It lets them stall briefly.
	firstSlack = 2 * MaxWait
	maxSlack   = 50 * time.Millisecond

	restFactor = 9
	minRest    = 200 * time.Millisecond
)

type backlog struct {
	passed int // messages since the last look

	at     time.Time // of the last look, or the end of the last wait
	counts Counts    // at that time

	perPut    [3]time.Duration // in the last windows with consumers; 0 if unknown
	restUntil time.Time

	// During an attempt.
	share     int // messages to let pass before the next wait
	slack     time.Duration
	paused    time.Duration
	waitBegan time.Time
	gotBefore uint64 // when the wait began
}

func (b *backlog) draining() bool { return b.share > 0 }

func (b *backlog) isDue() bool { return b.passed >= window || b.draining() && b.passed >= b.share }

// look measures the last window, and may begin an attempt.
func (b *backlog) look(now time.Time, c Counts) {
	b.passed, b.waitBegan, b.gotBefore = 0, now, c.Got
	if b.draining() {
		return
	}
	put, got := c.Put-b.counts.Put, c.Got-b.counts.Got
	consuming := drainShare*got >= put // a producer that has the queue to itself is faster, and sets no fair rate for consumers
	if !b.at.IsZero() && c.Put > b.counts.Put && consuming {
		b.perPut = [...]time.Duration{now.Sub(b.at) / time.Duration(put), b.perPut[0], b.perPut[1]}
	}
	b.at, b.counts = now, c
	if c.Depth > nearDepth && consuming && b.perGet() > 0 && !now.Before(b.restUntil) {
		b.share, b.slack, b.paused = minRun, firstSlack, 0
	}
}

// perGet is the time that the consumers may take for a message. The best window counts, because the producer may have idled in others.
func (b *backlog) perGet() time.Duration { return min(slices.Min(b.perPut[:]), slowestGet) }

func (b *backlog) waited(now time.Time, c Counts) {
	earned := time.Duration(gotSince(c, b.counts.Got)) * b.perGet()
	b.slack = min(b.slack+earned-now.Sub(b.at), maxSlack)
	b.paused += now.Sub(b.waitBegan)
	b.at, b.counts, b.share = now, c, max(minRun, gotSince(c, b.gotBefore)/drainShare)
	if b.slack < 0 {
		b.share, b.restUntil = 0, now.Add(max(restFactor*b.paused, minRest))
	}
}

// gotSince returns 0 if the queue has been closed meanwhile.
func gotSince(c Counts, before uint64) int { return int(max(c.Got, before) - before) }

// drained notes a handoff. Only windows without one show the rate of a producer whose messages are queued.
func (b *backlog) drained() {
	b.passed = 0
	if !b.at.IsZero() {
		*b = backlog{restUntil: b.restUntil}
	}
}
