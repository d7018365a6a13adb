package qmgr

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/instrument/events"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// change is what a unit does to one object: old is nil when it is created, now when it is deleted.
type change struct {
	o        *Object
	old, now *Def
	messages int // that a deletion discards
}

// origin is where a command or change comes from.
func (x *exec) origin() int32 {
	switch {
	case x.c == nil && x.id.User == "":
		return mqi.MQEVO_INTERNAL
	case x.c == nil:
		return mqi.MQEVO_MQSET
	case strings.HasPrefix(x.id.Origin, "channel"), x.id.Origin == OriginCommandQueue:
		return mqi.MQEVO_MSG
	case x.id.Origin == "qmgr":
		return mqi.MQEVO_INIT
	}
	return mqi.MQEVO_CONSOLE
}

// eventSource gives all events of the command one CorrelId.
func (x *exec) eventSource() events.Source {
	if x.eventID.IsZero() {
		x.eventID = x.m.newID("AMQ ")
	}
	return events.Source{User: strings.TrimSpace(x.id.User), Origin: x.origin(), CorrelID: x.eventID}
}

// changed does what changes of objects cause, after they are in force and nothing is latched for them: configuration
// events, and trigger messages for what queues hold already.
func (m *Manager) changed(u *unit, err error) {
	if err != nil {
		return
	}
	for _, c := range u.changes {
		m.events.Changed(u.source, c.o.Class, c.old, c.now)
	}
	for _, c := range u.changes {
		if c.o.Class == ClassQmgr && c.old != nil && c.old.Get("STATINT") != c.now.Get("STATINT") {
			m.statistics.Reschedule()
		}
		if c.old != nil && c.now != nil && c.o.Queue != nil {
			m.queueChanged(c.o.Queue, c.old, c.now)
		}
	}
}

// commandDone raises the command event of a command that has succeeded.
func (m *Manager) commandDone(p *Pending) {
	if x := p.cmd; x != nil && p.reply != nil && !p.reply.Failed() {
		m.events.Command(x.eventSource(), x.c)
	}
}
