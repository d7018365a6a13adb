package piecewise

import (
	"crypto/rand"
	"strings"
	"time"
)

const (
	keepTime     = 2 * time.Minute // longer than a client repeats a piece
	maxEnded     = 32 << 10
	maxEndedData = 2 * bulkSize // bytes of their last pieces
)

// endedCalls remembers the calls that have ended, so that a repeated opening does not run again, and a lost last piece can be fetched.
// The server's lock guards it.
type endedCalls struct {
	// run identifies this memory. While it stays the same, a call that is neither in progress nor remembered has not run.
	// It begins with serverOf, which changes only at a restart.
	run string

	byID     map[string]*endedCall
	order    []*endedCall // the oldest first
	stripped int          // how many of the oldest have had to give up their last piece
	size     int          // of the last pieces
}

// serverOf returns the part of a run that identifies the Server.
func serverOf(run string) string {
	server, _, _ := strings.Cut(run, ".")
	return server
}

type endedCall struct {
	id   string
	at   time.Time
	last *numbered // nil if the call was broken off, or the piece is no longer kept
}

func (e *endedCalls) add(call *endedCall) {
	e.expire(call.at)
	if len(e.order) == maxEnded {
		e.dropOldest()
		e.run = serverOf(e.run) + "." + rand.Text()
	}
	e.byID[call.id], e.order = call, append(e.order, call)
	if call.last != nil {
		e.size += cap(call.last.data)
	}
	for ; e.size > maxEndedData; e.stripped++ {
		e.strip(e.order[e.stripped])
	}
}

func (e *endedCalls) expire(now time.Time) {
	for len(e.order) > 0 && now.Sub(e.order[0].at) >= keepTime {
		e.dropOldest()
	}
}

func (e *endedCalls) dropOldest() {
	e.strip(e.order[0])
	delete(e.byID, e.order[0].id)
	e.order[0] = nil
	e.order, e.stripped = e.order[1:], max(e.stripped-1, 0)
}

func (e *endedCalls) strip(call *endedCall) {
	if call.last != nil {
		e.size -= cap(call.last.data)
		call.last = nil
	}
}
