package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
)

// What the core reports to package statistics.

// application describes the connection for accounting. It returns nil for the queue manager's own.
func (c *Conn) application() *statistics.Application {
	if c.has(notAnApplication) {
		return nil
	}
	return &statistics.Application{ID: c.id, Name: c.opt.ApplName, User: contextUser(c.who.User), PID: c.opt.PID, TID: c.opt.TID,
		Channel: c.opt.Channel, ConnName: c.opt.ConnName, Options: c.opt.Options, Connected: c.born}
}

// count counts a call of the connection on a queue, which may be nil.
func (c *Conn) count(q *Queue, call *statistics.Call) {
	if q == nil {
		c.m.statistics.Count(c.app, nil, call)
	} else {
		c.m.statistics.Count(c.app, q.watched, call)
	}
}

// countRemoved counts messages that expired or were purged.
func (q *Queue) countRemoved(kind statistics.Kind, n int) {
	q.m.statistics.Count(nil, q.watched, &statistics.Call{Kind: kind, Messages: n})
}

// putDone counts MQPUT and MQPUT1, and raises the event that a failure causes.
func (c *Conn) putDone(op string, h *handle, md *mqi.MD, size int, err error) {
	c.updateSummary()
	c.recordRefusedMessage(op, h, md, err)
	cc, rc := mqi.Reason(err)
	if rc == mqi.MQRC_PUT_INHIBITED {
		c.inhibited(h.name, rc)
	}
	call := statistics.Call{Kind: statistics.Put, ObjectType: h.objType, Failed: cc == mqi.CCFailed, Size: size,
		Persistent: md.Persistence == mqi.MQPER_PERSISTENT}
	if op == "MQPUT1" {
		call.Kind = statistics.Put1
	}
	c.count(h.queue, &call)
}

// getDone counts MQGET, and raises the event that a failure causes.
func (c *Conn) getDone(h *handle, md *mqi.MD, gmo *mqi.GMO, size int, err error) {
	h.rememberGet(md, gmo, err)
	if err == ErrHeld { // the get continues when the application asks for the message
		return
	}
	if gmo.Options&mqi.GetProbe != 0 {
		return
	}
	c.updateSummary()
	c.recordRefusedMessage("MQGET", h, md, err)
	cc, rc := mqi.Reason(err)
	if rc == mqi.MQRC_GET_INHIBITED {
		c.inhibited(h.name, rc)
	}
	call := statistics.Call{Kind: statistics.Get, ObjectType: h.objType, Failed: cc == mqi.CCFailed || rc == mqi.MQRC_TRUNCATED_MSG_FAILED,
		Size: size, Persistent: md.Persistence == mqi.MQPER_PERSISTENT, PutDate: md.PutDate, PutTime: md.PutTime}
	if gmo.Options&getBrowse != 0 {
		call.Kind = statistics.Browse
	}
	c.count(h.queue, &call)
}

// handleDone counts a call that moves no message. h is nil if an open failed.
func (c *Conn) handleDone(kind statistics.Kind, h *handle, objType int32, err error) {
	cc, _ := mqi.Reason(err)
	var q *Queue
	if h != nil {
		objType, q = h.objType, h.queue
	}
	c.count(q, &statistics.Call{Kind: kind, ObjectType: objType, Failed: cc == mqi.CCFailed})
}

// unitDone counts MQCMIT and MQBACK.
func (c *Conn) unitDone(kind statistics.Kind, err error) { c.handleDone(kind, nil, 0, err) }

// endKind is how a connection ended that did not disconnect.
func (c *Conn) endKind() int32 {
	if c.end == mqi.MQRC_Q_MGR_STOPPING || c.m.conns.stopping.Load() {
		return mqi.MQDISCONNECT_Q_MGR
	}
	return mqi.MQDISCONNECT_IMPLICIT
}
