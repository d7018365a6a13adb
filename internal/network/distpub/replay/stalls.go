package replay

import (
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Stall describes a replay that waits for its transmission queue.
type Stall struct {
	Peer  pubsub.Peer
	Since time.Time
	Queue string // blank if the peer's name resolves to none
	Err   error  // a qmgr.NoRoomError, or an error with a reason code
}

// noteStall records the outcome of an attempt to send a part. A stall keeps its start until the replay advances.
func (s *Service) noteStall(attempt Stall, advanced bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if advanced || attempt.Err == nil {
		delete(s.stalls, attempt.Peer)
		return
	}
	if earlier, ok := s.stalls[attempt.Peer]; ok {
		attempt.Since = earlier.Since
	}
	s.stalls[attempt.Peer] = attempt
}

// Stalls lists the replays that wait.
func (s *Service) Stalls() []Stall {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.stalls))
}
