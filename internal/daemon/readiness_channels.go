package daemon

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// servingChannels remembers the channels that need something of the machine: a port or a certificate of their own.
// Readiness asks for them every second, and a queue manager may have thousands of others.
type servingChannels struct {
	current atomic.Bool
	defs    []*objdef.Def
}

func (s *servingChannels) addFeature(f *features) error {
	changed := func(_, _ *objdef.Def) { s.current.Store(false) }
	f.options.Hooks = append(f.options.Hooks, qmgr.ObjectHook{Class: objdef.ClassChannel, Changed: changed})
	return nil
}

// list reads the definitions again if a channel has changed. One goroutine calls it.
func (s *servingChannels) list(m *qmgr.Manager) []*objdef.Def {
	if s.current.Load() {
		return s.defs
	}
	s.current.Store(true) // first, so that a change during the reading is not missed
	s.defs = nil
	for _, def := range m.Definitions("*", objdef.ClassChannel) {
		if objdef.HasOwnPort(def.Get("CHLTYPE")) || !objdef.Blank(def.Get("CERTLABL")) {
			s.defs = append(s.defs, def)
		}
	}
	return s.defs
}
