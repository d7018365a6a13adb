package mover

import "time"

const (
	// congestionLimit is as long as a receiving channel retries by default.
	congestionLimit = 10 * time.Second
	// maxCongested is how many destinations are remembered. Further ones get no wait.
	maxCongested = 1000
)

// Congestion lets a mover that has no retry settings wait for a transmission queue that is full but draining. A queue that
// stays full costs one wait, not one for each message. The zero value is ready for use by one goroutine.
type Congestion struct{ since map[Destination]time.Time }

// Waits notes that the way to a destination is full, and reports whether the message should be tried again.
func (c *Congestion) Waits(to Destination, now time.Time) bool {
	if since, known := c.since[to]; known {
		return now.Sub(since) < congestionLimit
	}
	if len(c.since) >= maxCongested {
		return false
	}
	if c.since == nil {
		c.since = map[Destination]time.Time{}
	}
	c.since[to] = now
	return true
}

// Moved notes that a destination has accepted a message.
func (c *Congestion) Moved(to Destination) { delete(c.since, to) }
