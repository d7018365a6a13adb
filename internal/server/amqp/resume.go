package amqp

import "github.com/qmgrd/qmgrd/internal/qmgr/hosted"

// resume listens for a channel that was running before a restart. If its port is busy, it is tried again as a listener is.
// The caller holds e.control.
func (e *Engine) resume(name string) {
	ch, why := e.channel(name), ""
	if d := e.definition(name); d != nil {
		if err := e.listen(d); err != nil {
			why = err.Error()
		}
	}
	if e.locked(func() { ch.unbound = why }); why == "" {
		return
	}
	e.clock.AfterFunc(hosted.RetryInterval, func() {
		e.control.Lock()
		defer e.control.Unlock()
		if e.running && e.unboundReason(ch) != "" {
			e.resume(name)
		}
	})
}

func (e *Engine) unboundReason(ch *channel) (why string) {
	e.locked(func() { why = ch.unbound })
	return why
}

// Unbound calls fn for each channel that is waiting for its port, in the order of their names.
func (e *Engine) Unbound(fn func(channel, why string)) {
	for _, ch := range e.allChannels() {
		if why := e.unboundReason(ch); why != "" {
			fn(ch.name, why)
		}
	}
}

// Listening returns the number of channels whose port is open.
func (e *Engine) Listening() (n int) {
	for _, ch := range e.allChannels() {
		if e.portOf(ch.name) != nil {
			n++
		}
	}
	return n
}

// IsListening reports whether a channel has its port.
func (e *Engine) IsListening(channel string) bool { return e.portOf(channel) != nil }
