package qmgr

import "github.com/qmgrd/qmgrd/internal/mqi"

// Retrigger generates a trigger message if a triggered queue has enough messages and nothing has it open for input.
// Unlike the automatic check at MQCLOSE, it also applies to TRIGTYPE(EVERY).
func (m *Manager) Retrigger(queue string) {
	o := m.Lookup(ClassQueue, queue)
	if o == nil || o.Queue == nil || o.Queue.cfg.Load().watch.trigger == mqi.MQTT_NONE {
		return
	}
	due := false
	o.Queue.under(func() { due = o.Queue.triggerDue() })
	if u := (&uow{}); due && m.trigger(u, o.Queue, true) {
		m.fireAlone(u.fired)
	}
}
