package group

import (
	"errors"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// Commit implements backend.Queues. It counts the unit's intra-group messages.
func (s *Service) Commit(u backend.Unit) error { return s.counted(u, s.Member.Commit(u)) }

// counted counts a unit's messages once its commit in etcd has succeeded.
func (s *Service) counted(u backend.Unit, outcome error) error {
	if pending, late := errors.AsType[*backend.Pending](outcome); late {
		return &backend.Pending{Wait: func() error { return s.counted(u, pending.Wait()) }}
	}
	if outcome == nil {
		s.traffic.Stored(u.Puts)
	}
	return outcome
}

// PutForChannel implements qmgr.Sharing.
func (s *Service) PutForChannel(qmgrName string) bool {
	peer := s.isPeer(qmgrName)
	if peer {
		s.traffic.PutForChannel(qmgrName)
	}
	return peer
}

// Sent implements qmgr.Sharing.
func (s *Service) Sent() (list []backend.Sent) {
	for _, member := range s.Peers() {
		list = append(list, s.traffic.SentTo(member))
	}
	return list
}
