package portchannel

import "github.com/qmgrd/qmgrd/internal/qmgr/hosted"

// resume listens for a channel that was running before a restart. If its port is busy, it is tried again as a listener is.
// The caller holds s.control.
func (s *Set) resume(name string) {
	ch, why := s.channel(name), ""
	if d := s.definition(name); d != nil {
		if err := s.listen(d); err != nil {
			why = err.Error()
		}
	}
	if s.locked(func() { ch.unbound = why }); why == "" {
		return
	}
	s.qm.Clock().AfterFunc(hosted.RetryInterval, func() {
		s.control.Lock()
		defer s.control.Unlock()
		if s.running && s.unboundReason(ch) != "" {
			s.resume(name)
		}
	})
}

func (s *Set) unboundReason(ch *Channel) (why string) {
	s.locked(func() { why = ch.unbound })
	return why
}

// Unbound calls fn for each channel that is waiting for its port, in the order of their names.
func (s *Set) Unbound(fn func(channel, why string)) {
	for _, ch := range s.allChannels() {
		if why := s.unboundReason(ch); why != "" {
			fn(ch.Name, why)
		}
	}
}

// OpenPort is the address on which a channel listens.
type OpenPort struct{ Channel, Address string }

// Listening returns the open ports, in the order of their channels' names.
func (s *Set) Listening() (list []OpenPort) {
	for _, ch := range s.allChannels() {
		if p := s.portOf(ch.Name); p != nil {
			list = append(list, OpenPort{ch.Name, p.addr})
		}
	}
	return list
}

// IsListening reports whether a channel has its port.
func (s *Set) IsListening(channel string) bool { return s.portOf(channel) != nil }
