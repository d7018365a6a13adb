package qmgr

import (
	"bytes"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/events"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Event messages: PCF messages on the SYSTEM.ADMIN.*.EVENT queues. They are put outside of any unit of work of an
// application, cause no events themselves, and are dropped when their queue does not take them.

// instrument connects the packages that only watch the queue manager.
func (m *Manager) instrument() {
	m.events = events.New(events.Options{QMgr: m.opt.Name, Def: m.QmgrDef, Put: m.putPCF, Queue: func(name string) *Def {
		if o := m.Lookup(ClassQueue, name); o != nil {
			return o.Def()
		}
		return nil
	}})
	m.statistics = statistics.New(statistics.Options{QMgr: m.opt.Name, Clock: m.opt.Clock, Def: m.QmgrDef,
		Put:         func(queue, format string, msgs ...mqi.CFMsg) { m.putPCF(queue, format, mqi.ID{}, msgs...) },
		Connections: func() int { return len(m.conns.list()) }})
}

// RaiseEvent puts an event message, if the queue manager's attributes ask for its kind.
func (m *Manager) RaiseEvent(e mqi.Event) { m.events.Raise(e) }

// ownHead is the descriptor of a message the queue manager makes itself, with the defaults of the queue it is for.
func (m *Manager) ownHead(queue, format string) (*msghead.Head, mqi.RC) {
	now := m.opt.Clock.Now()
	h := &msghead.Head{MD: mqi.EventMD(m.opt.Name, m.ccsid()), Serial: m.newSerial(), PutNanos: now.UnixNano()}
	md := &h.MD
	md.MsgID = m.newID("AMQ ")
	md.Format = format
	md.ReplyToQMgr = m.opt.Name
	md.PutDate, md.PutTime = msghead.PutDateTime(now)
	md.Priority, md.Persistence = 0, mqi.MQPER_NOT_PERSISTENT
	o := m.Lookup(ClassQueue, queue)
	if o == nil {
		return h, mqi.MQRC_UNKNOWN_OBJECT_NAME
	}
	d := o.Def()
	md.Priority = int32(min(objdef.NumAttr(d, "DEFPRTY", 0), 9))
	if d.Get("DEFPSIST") == "YES" {
		md.Persistence = mqi.MQPER_PERSISTENT
	}
	return h, 0
}

// putPCF puts PCF messages of the queue manager's own, all or none. A queue that cannot take them loses them.
func (m *Manager) putPCF(queue, format string, correlID mqi.ID, msgs ...mqi.CFMsg) {
	u := &uow{quiet: true}
	defer m.leftover(u)
	rc := mqi.RC(0)
	dropped := discard.Event{Reason: discard.EventMessage, Count: len(msgs), Object: queue}
	for i := range msgs {
		var head *msghead.Head
		if head, rc = m.ownHead(queue, format); rc != 0 {
			break
		}
		head.MD.CorrelID, dropped.Persistent = correlID, head.MD.Persistence == mqi.MQPER_PERSISTENT
		body, err := msgs[i].Append(nil, mqi.NativeCoding(m.ccsid()))
		if err != nil {
			_, rc = mqi.Reason(err)
			break
		}
		body = bytes.Clone(body) // the store would keep the spare capacity too
		if rc = m.putAs(u, queue, "", head, body); rc != 0 {
			break
		}
	}
	if rc != 0 {
		m.withdraw(u)
		m.Discarded(dropped)
		m.opt.Log.Debug().Str("queue", queue).Int32("rc", int32(rc)).Msg("event message dropped")
		return
	}
	if err := m.commit(u); err != nil {
		m.Discarded(dropped)
		m.opt.Log.Warn().Err(err).Str("queue", queue).Msg("event message dropped")
	}
}

// startEvents tells that the queue manager works, and starts the statistics interval.
func (m *Manager) startEvents() {
	m.RaiseEvent(mqi.Event{Reason: mqi.MQRC_Q_MGR_ACTIVE})
	m.statistics.Start()
}

// stopEvents tells that the queue manager ends; the last statistics go out.
func (m *Manager) stopEvents(mode store.StopMode) {
	m.statistics.Stop()
	why := int32(mqi.MQRQ_Q_MGR_STOPPING)
	if mode == store.Quiesce {
		why = mqi.MQRQ_Q_MGR_QUIESCING
	}
	m.RaiseEvent(mqi.Event{Reason: mqi.MQRC_Q_MGR_NOT_ACTIVE, Qualifier: why})
}

// event begins an event about what this application did.
func (c *Conn) event(rc mqi.RC) mqi.Event {
	return mqi.Event{Reason: rc, ApplType: c.opt.ApplType, ApplName: c.opt.ApplName, Channel: c.opt.Channel,
		ConnName: c.opt.ConnName}
}

// inhibited raises Put Inhibited or Get Inhibited.
func (c *Conn) inhibited(name string, rc mqi.RC) {
	if c.probing.Load() == probingAgain {
		return
	}
	e := c.event(rc)
	e.QName = name
	c.m.RaiseEvent(e)
}

// openRefused raises the event of a name that could not be resolved.
func (c *Conn) openRefused(od *mqi.OD, rc mqi.RC) {
	if c.probing.Load() == probingAgain {
		return
	}
	e := c.event(rc)
	e.QName, e.ObjectQMgr = mqi.Cut(od.ObjectName, mqi.MQ_Q_NAME_LENGTH), mqi.Cut(od.ObjectQMgrName, mqi.MQ_Q_MGR_NAME_LENGTH)
	c.m.events.OpenFailed(e, od)
}
