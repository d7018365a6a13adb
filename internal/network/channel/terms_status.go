package channel

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// What a sender would do with a message, for qmgrd explain and qmgrd network.

// SendersTo returns the channels that take the messages for a queue manager from a transmission queue.
func (e *Engine) SendersTo(queue, manager string) (names []string) {
	for _, d := range e.qm.Definitions("*", objdef.ClassChannel) {
		if d.Get("XMITQ") == queue {
			names = append(names, d.Name)
		}
	}
	for _, ch := range e.all() {
		if d := e.definition(ch.name); d != nil && d.typ == typeClusterSender && d.xmitQ == queue && d.partner == manager {
			names = append(names, ch.name)
		}
	}
	return names
}

// MaxLength returns the MAXMSGL that the ends of a running channel have agreed on, or else that of this end.
// It is 0 for an unknown channel.
func (e *Engine) MaxLength(name string) (limit int, agreed bool) {
	if s := e.runningSession(name); s != nil {
		return s.maxMessage, true
	}
	if d := e.definition(name); d != nil {
		limit = cmp.Or(d.number("MAXMSGL"), int(e.qm.QmgrDef().Int("MAXMSGL")))
	}
	return limit, false
}

// Disposal reports whether a channel has USEDLQ(YES) and NPMSPEED(FAST), which decide about a message that it cannot send.
func (e *Engine) Disposal(name string) (useDLQ, fast bool) {
	if s := e.runningSession(name); s != nil {
		return s.def.text("USEDLQ") != "NO", s.fast
	}
	d := e.definition(name)
	return d != nil && d.text("USEDLQ") != "NO", d != nil && d.text("NPMSPEED") == "FAST"
}

// MayBeForeign reports whether a channel could lead to another product.
func (e *Engine) MayBeForeign(name string) bool {
	s := e.runningSession(name)
	return e.opt.ForeignPartners && (s == nil || s.peer.foreign)
}

func (e *Engine) runningSession(name string) *session {
	if ch := e.known(name); ch != nil {
		for _, i := range e.instances(ch) {
			if i.state == Running {
				return i.session
			}
		}
	}
	return nil
}
