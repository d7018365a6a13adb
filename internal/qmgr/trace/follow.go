package trace

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Context is a W3C trace context: the properties traceparent and tracestate.
type Context struct{ Parent, State string }

// Sampled is the part of an event that only a message with a sampled Context has.
type Sampled struct {
	Context
	Setting  string    // the OTELTRAC of the queue; empty for a topic
	Dynamic  bool      // the queue was created from a model
	Arrived  time.Time // when the message was put
	Began    time.Time // when the operation began; it ends with its unit of work
	Backouts int
	Partner  string // the queue manager at the other end, if the party is a message channel
}

// Follower receives the events of sampled messages, whether or not a trace is running. Its methods must not block.
// They take values, because pointers would move their callers' variables to the heap.
type Follower interface {
	// ContextOf returns the context of a message, and whether it is valid and sampled. props are the encoded properties beside the body.
	ContextOf(queue string, md mqi.MD, props, body []byte) (Context, bool)
	// Wants reports whether events with this Sampled.Setting are recorded.
	Wants(setting string) bool
	Record(now time.Time, e Event)
}

// Follow attaches the follower.
func (h *Hub) Follow(f Follower) { h.follower.Store(&f) }

// Follower returns nil unless one is attached. The hub may be nil.
func (h *Hub) Follower() Follower {
	if h != nil {
		if f := h.follower.Load(); f != nil {
			return *f
		}
	}
	return nil
}

// Observed reports whether any message may have events.
func (h *Hub) Observed() bool { return h.Active() || h.Follower() != nil }
