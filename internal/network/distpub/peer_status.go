package distpub

import (
	"maps"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// peerStatus says how well the control messages for a peer get through. The zero value is healthy.
type peerStatus struct {
	unreachable mqi.RC    // why the last maintenance run could not put them
	silentSince time.Time // since when it has owed a receipt for proxy subscriptions
}

// peerStatuses has the peers that are not healthy. Findings read it without the turn.
type peerStatuses struct {
	mu     invariants.Ranked[invariants.Leaf]
	byPeer map[pubsub.Peer]peerStatus
}

func (s *peerStatuses) of(peer pubsub.Peer) peerStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byPeer[peer]
}

func (s *peerStatuses) all() map[pubsub.Peer]peerStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.byPeer)
}

func (s *peerStatuses) replace(byPeer map[pubsub.Peer]peerStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byPeer = byPeer
}

// noteReceipt ends a peer's silence.
func (s *peerStatuses) noteReceipt(peer pubsub.Peer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if status, ok := s.byPeer[peer]; ok {
		s.byPeer[peer] = peerStatus{unreachable: status.unreachable}
	}
}
