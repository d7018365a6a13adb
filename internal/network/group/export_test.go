package group

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// WrapStore puts a test's wrapper between the member and etcd.
func (s *Service) WrapStore(wrap func(node.Store) node.Store) {
	s.openStore = func(c node.Config, log *zerolog.Logger) node.Store { return wrap(node.Open(c, log)) }
}

// SetAwaitLimit sets how long a command waits for the other members to apply its change.
func (s *Service) SetAwaitLimit(limit time.Duration) { s.awaitLimit = limit }

// Manager returns the member's queue manager.
func (s *Service) Manager() *qmgr.Manager { return s.manager }

// BeginRecovery leaves a structure as RECOVER CFSTRUCT has it while it runs.
func (s *Service) BeginRecovery(name string) error {
	return s.setStructureStatus(name, statusRecovering)
}
