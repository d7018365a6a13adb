package direct

import "time"

const (
	limitCommits = 6 // commit times of etcd
	minLimit     = 25 * time.Millisecond
	maxLimit     = time.Second

	// Each of these would take etcd about one more transaction.
	commitMessages = 100
	commitBytes    = 256 << 10

	minRest = 10 * time.Millisecond
	maxRest = time.Second

	// Attempts is how often a sender offers a frame to a target that answers Busy.
	Attempts = 4
	// maxSlow is how many answers in a row may take over half their limit.
	maxSlow = 8
	// maxSkipped is how many probes in a row may find the target busy before a frame tries to wait for its backlog again.
	maxSkipped = 64

	// SampleAge is how old the estimate of the commit time may be while frames are not quick.
	SampleAge = time.Second
)

// CommitTime updates the estimate of etcd's commit time with a sample. The estimate rises slowly, because a sample may span an outage.
func CommitTime(estimate, sample time.Duration) time.Duration {
	switch {
	case estimate == 0:
		return min(sample, maxLimit)
	case sample < estimate:
		return (estimate + sample) / 2
	}
	return min(estimate+min(sample-estimate, estimate)/8, maxLimit)
}

// Limit is how long a sender waits for the answer to a frame.
func Limit(commitTime time.Duration, messages, bytes int) time.Duration {
	commits := 1 + max(messages/commitMessages, bytes/commitBytes)
	return min(max(limitCommits*commitTime, minLimit)*time.Duration(commits), maxLimit)
}

// Quick reports whether a frame was in good time for any commit time.
func Quick(took time.Duration) bool { return took <= minLimit/2 }

// Health decides whether a sender uses its link to a target. A new link is down.
type Health struct {
	up          bool
	slow        int // answers in a row
	pausedUntil time.Time
	rest        time.Duration
	toSkip      int // Busy answers to probes that do not bring the link up
	skipped     int // of those
}

// Up is false from a failure until a probe has succeeded.
func (h *Health) Up() bool { return h.up }

// Usable reports whether a unit of work may take the link.
func (h *Health) Usable(now time.Time) bool { return h.up && !now.Before(h.pausedUntil) }

// Rest is the time to wait before the next probe.
func (h *Health) Rest() time.Duration { return h.rest }

// Failed takes the link down after a refusal or a missing answer. The rest grows until messages are delivered in good time again,
// because a target may pass probes and still fail every frame.
func (h *Health) Failed() { h.up, h.rest = false, min(max(2*h.rest, minRest), maxRest) }

// Delivered notes how long a frame with messages took. It returns false if the target keeps its senders waiting for longer than etcd
// would, although it answers within the limit.
func (h *Health) Delivered(took, limit time.Duration) (well bool) {
	if took <= limit/2 {
		h.slow, h.rest, h.toSkip = 0, 0, 0
		return true
	}
	h.slow = min(h.slow+1, maxSlow)
	return h.slow < maxSlow
}

// StayedBusy notes a frame that got Busy at each attempt. If holding this sender's callers back does not end the backlog, other
// senders cause it, so that is tried less and less often.
func (h *Health) StayedBusy() {
	if h.rest == maxRest {
		h.toSkip, h.skipped = min(max(2*h.toSkip, 1), maxSkipped), 0
	}
}

// Probed brings the link up after a probe, or lengthens its rest. A probe without an answer counts as Refused.
func (h *Health) Probed(answer Answer) {
	switch {
	case answer == Busy && h.skipped < h.toSkip:
		h.skipped++
	case answer == Busy, answer == Delivered:
		h.up = true
	default:
		h.Failed()
	}
}

// Bypassed pauses the link after a unit that can only go through etcd. A frame would have to wait until that unit is delivered,
// which takes longer than following it.
func (h *Health) Bypassed(now time.Time, commitTime time.Duration) {
	h.pausedUntil = now.Add(Limit(commitTime, 0, 0))
}
