package recovery

import "github.com/qmgrd/qmgrd/internal/pubsub"

// Publication is what Gate needs to know of a publication.
type Publication struct {
	Topic      string
	Persistent bool
	Replay     bool
	Queued     bool // it has been read from the publication queue; otherwise a local application is putting it
}

// Verdict is what happens to a publication's copies for other queue managers.
type Verdict uint8

const (
	// Pass sends them.
	Pass Verdict = iota
	// PassAndStartLimit sends them, and starts the time limit of the waits.
	PassAndStartLimit
	// CheckRoom starts the time limit, and sends them if each peer that WaitsForRoom has room. Otherwise NoRoom follows.
	CheckRoom
	// Hold puts the publication on the publication queue.
	Hold
	// HoldAndStartLimit leaves it there. It starts the time limit, because the queue's reader now waits for the end of the hold.
	HoldAndStartLimit
)

// Gate judges a publication. noRoom says that a NoRoom event is due, which Step has not seen yet.
func (s State) Gate(p Publication, noRoom bool) Verdict {
	switch {
	case s.Phase == Idle && !noRoom:
		return Pass
	case p.Queued && s.Holds():
		return HoldAndStartLimit
	case pubsub.IsAdminTopic(p.Topic):
		return Pass
	case !p.Queued && p.Persistent && (s.HasBacklog() || noRoom): // a nonpersistent one would be lost there at a stop
		return Hold
	case s.Resumable && p.Persistent && !p.Replay:
		return CheckRoom
	case s.mayWait():
		return PassAndStartLimit
	}
	return Pass
}
