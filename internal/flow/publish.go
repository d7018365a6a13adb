package flow

import (
	"cmp"
	"errors"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// publish is the PUBLISH node.
func (n *node) publish(w *worker, a assembly) error {
	m, err := w.outgoing(a.root)
	if err != nil {
		return err
	}
	od, pmo := mqi.DefaultOD(), mqi.DefaultPMO()
	od.Version, od.ObjectType, od.ObjectName = mqi.MQOD_VERSION_4, mqi.MQOT_TOPIC, n.Get("TOPICOBJ")
	if od.ObjectString = cmp.Or(message.Text(a.root, "Properties", "Topic"), n.Get("TOPIC")); od.ObjectString+od.ObjectName == "" {
		return errors.New("the message has no Properties.Topic, and the node has no TOPIC or TOPICOBJ")
	}
	// Any other topic may come from the sender, whose identity in the MQMD is not proof of authority.
	if topic := od.ObjectString; w.flow.user == "" && topic != n.Get("TOPIC") && topic != w.owner.Attrs["TOPIC"] {
		return errors.New("to publish to a topic that the message names, the flow needs a USERID with +pub authority")
	}
	resolved := od
	if err := w.probe(&resolved, 0); err != nil {
		return err
	}
	if strings.HasPrefix(resolved.ResObjectString, "$SYS") {
		return errors.New("a flow cannot publish to the system topics under $SYS")
	}
	pmo.Options = mqi.MQPMO_WARN_IF_NO_SUBS_MATCHED | mqi.MQPMO_SYNC_RESPONSE | either[int32](w.transactional, mqi.MQPMO_SYNCPOINT, mqi.MQPMO_NO_SYNCPOINT)
	call := func() error { return w.session.conn.Put1(w.session.ctx, &od, &m.MD, &pmo, m.Data) }
	err = w.put(mover.Destination{Topic: resolved.ResObjectString}, od.ObjectString != n.Get("TOPIC"), len(m.Data), call)
	cc, rc := mqi.Reason(err)
	if cc == mqi.CCFailed {
		return w.catchable(2667, err)
	}
	w.sent(w.transactional)
	if w.spy != nil {
		w.reportPublication(resolved.ResObjectString, m.MD, m.Data)
	}
	return w.propagate(n, either(rc == mqi.MQRC_NO_SUBS_MATCHED, "NOMATCH", "OUT"), a)
}
