// Package events builds the messages for the SYSTEM.ADMIN.*.EVENT queues, if the queue manager's attributes ask for them.
package events

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// The queues of configuration and command events.
const (
	ConfigQueue  = "SYSTEM.ADMIN.CONFIG.EVENT"
	CommandQueue = "SYSTEM.ADMIN.COMMAND.EVENT"
)

// Options connect a Raiser to its queue manager.
type Options struct {
	QMgr  string
	Def   func() *objdef.Def            // of the queue manager
	Queue func(name string) *objdef.Def // nil if there is no such queue
	// Put puts all of the messages or none, outside any application's unit of work.
	Put func(queue, format string, correlID mqi.ID, msgs ...mqi.CFMsg)
}

// Raiser raises the events of one queue manager. It is safe for concurrent use, but no lock may be held.
type Raiser struct {
	opt      Options
	switches atomic.Pointer[switches]
}

// New returns a Raiser.
func New(o Options) *Raiser { return &Raiser{opt: o} }

// switches caches the queue manager's attributes.
type switches struct {
	def *objdef.Def // that they were read from

	perfm, inhibit, local, remote, authority, startStop, config, ssl, autoDef bool
	command, channel                                                          string
}

func (r *Raiser) current() *switches {
	d := r.opt.Def()
	s := r.switches.Load()
	if s == nil || s.def != d {
		on := func(k string) bool { return d.Get(k) == "ENABLED" }
		s = &switches{def: d, perfm: on("PERFMEV"), inhibit: on("INHIBTEV"), local: on("LOCALEV"), remote: on("REMOTEEV"),
			authority: on("AUTHOREV"), startStop: on("STRSTPEV"), config: on("CONFIGEV"), ssl: on("SSLEV"), autoDef: on("CHADEV"),
			command: d.Get("CMDEV"), channel: d.Get("CHLEV")}
		r.switches.Store(s)
	}
	return s
}

// Performance reports whether PERFMEV is enabled.
func (r *Raiser) Performance() bool { return r.current().perfm }

// Raise puts the message of an event, if its kind is enabled.
func (r *Raiser) Raise(e mqi.Event) {
	if !r.current().wants(&e) {
		return
	}
	e.QMgr = r.opt.QMgr
	if msg, queue, ok := e.Message(); ok {
		r.opt.Put(queue, mqi.MQFMT_EVENT, mqi.ID{}, msg)
	}
}

// wants says whether an event is switched on.
func (c *switches) wants(e *mqi.Event) bool {
	switch rc := e.Reason; rc {
	case mqi.MQRC_Q_DEPTH_HIGH, mqi.MQRC_Q_DEPTH_LOW, mqi.MQRC_Q_FULL, mqi.MQRC_Q_SERVICE_INTERVAL_HIGH,
		mqi.MQRC_Q_SERVICE_INTERVAL_OK:
		return c.perfm
	case mqi.MQRC_Q_MGR_ACTIVE, mqi.MQRC_Q_MGR_NOT_ACTIVE:
		return c.startStop
	case mqi.MQRC_GET_INHIBITED, mqi.MQRC_PUT_INHIBITED:
		return c.inhibit
	case mqi.MQRC_NOT_AUTHORIZED:
		return c.authority
	case mqi.MQRC_CHANNEL_AUTO_DEF_OK, mqi.MQRC_CHANNEL_AUTO_DEF_ERROR:
		return c.autoDef
	case mqi.MQRC_CHANNEL_SSL_ERROR:
		return c.ssl
	case mqi.MQRC_CHANNEL_STOPPED:
		// EXCEPTION leaves out what went as it was meant to.
		return c.channel == "ENABLED" || c.channel == "EXCEPTION" && e.Qualifier != mqi.MQRQ_CHANNEL_STOPPED_OK
	case mqi.MQRC_CHANNEL_NOT_ACTIVATED, mqi.MQRC_CHANNEL_CONV_ERROR, mqi.MQRC_CHANNEL_BLOCKED,
		mqi.MQRC_CHANNEL_BLOCKED_WARNING, mqi.MQRC_CHANNEL_NOT_AVAILABLE:
		return c.channel == "ENABLED" || c.channel == "EXCEPTION"
	case mqi.MQRC_CHANNEL_STARTED, mqi.MQRC_CHANNEL_ACTIVATED, mqi.MQRC_CHANNEL_STOPPED_BY_USER:
		return c.channel == "ENABLED"
	default:
		return c.local && localReasons[rc] || c.remote && remoteReasons[rc]
	}
}

// localReasons and remoteReasons are the failed opens that LOCALEV and REMOTEEV report.
var (
	localReasons = map[mqi.RC]bool{mqi.MQRC_UNKNOWN_OBJECT_NAME: true, mqi.MQRC_UNKNOWN_ALIAS_BASE_Q: true,
		mqi.MQRC_ALIAS_BASE_Q_TYPE_ERROR: true}
	remoteReasons = map[mqi.RC]bool{mqi.MQRC_UNKNOWN_REMOTE_Q_MGR: true, mqi.MQRC_UNKNOWN_XMIT_Q: true,
		mqi.MQRC_UNKNOWN_DEF_XMIT_Q: true, mqi.MQRC_XMIT_Q_TYPE_ERROR: true, mqi.MQRC_XMIT_Q_USAGE_ERROR: true,
		mqi.MQRC_DEF_XMIT_Q_TYPE_ERROR: true, mqi.MQRC_DEF_XMIT_Q_USAGE_ERROR: true, mqi.MQRC_REMOTE_Q_NAME_ERROR: true}
)

// OpenFailed raises the event of a name that could not be resolved. e has the reason, the application and the names.
func (r *Raiser) OpenFailed(e mqi.Event, od *mqi.OD) {
	if !r.current().wants(&e) {
		return
	}
	name, kind := r.culprit(od, e.Reason)
	e.BaseObject, e.XmitQ, e.QType, e.BaseType = name, name, kind, mqi.MQOT_Q
	r.Raise(e)
}

// queueTypes are MQQT_* of the kinds of queues.
var queueTypes = map[string]int32{"QLOCAL": mqi.MQQT_LOCAL, "QMODEL": mqi.MQQT_MODEL, "QALIAS": mqi.MQQT_ALIAS,
	"QREMOTE": mqi.MQQT_REMOTE}

// culprit is the queue that a name could not be resolved for, with its type: the base of an alias, or the transmission
// queue.
func (r *Raiser) culprit(od *mqi.OD, rc mqi.RC) (name string, kind int32) {
	o := r.opt.Queue(od.ObjectName)
	if od.ObjectQMgrName != "" && od.ObjectQMgrName != r.opt.QMgr {
		name, o = od.ObjectQMgrName, r.opt.Queue(od.ObjectQMgrName)
	}
	for o != nil && o.Kind == "QALIAS" {
		name = o.Get("TARGET")
		t := r.opt.Queue(name)
		if t == nil || t.Kind == "QALIAS" {
			break
		}
		o = t
	}
	if o != nil && o.Kind == "QREMOTE" {
		if name = o.Get("XMITQ"); name == "" {
			name = o.Get("RQMNAME")
		}
	}
	switch rc {
	case mqi.MQRC_UNKNOWN_DEF_XMIT_Q, mqi.MQRC_DEF_XMIT_Q_TYPE_ERROR, mqi.MQRC_DEF_XMIT_Q_USAGE_ERROR:
		name = r.opt.Def().Get("DEFXMITQ")
	}
	if t := r.opt.Queue(name); t != nil {
		kind = queueTypes[string(t.Kind)]
	}
	return name, kind
}
