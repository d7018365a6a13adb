package amqp

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// put puts a message to the link's node, or to its own address.
func (p *producer) put(m *incoming, syncpoint int32) error {
	c := p.s.c
	if p.node.handle != 0 {
		return c.putTo(p.node.handle, nil, !p.node.queue, m, syncpoint)
	}
	to, kind := m.to, m.toKind
	if p.temporaryTopic != "" {
		to, kind = p.temporaryTopic, topicNode
	}
	if to == "" {
		return codec.Errorf(codec.InvalidField, "a message on a link without an address needs the property 'to'")
	}
	asQueue := func(od *mqi.OD) error { return c.putTo(0, od, c.e.isTopicAlias(od), m, syncpoint) }
	return c.e.resolve(c.mq, to, kind, asQueue, func() error {
		if err := c.checkTemporaryTopic(to, false); err != nil {
			return err
		}
		return c.putTo(0, c.topicDescriptor(to), true, m, syncpoint)
	})
}

// putTo puts a message to a handle, or to od if that is not nil.
func (c *conn) putTo(handle qmgr.Handle, od *mqi.OD, publishes bool, m *incoming, syncpoint int32) (err error) {
	pmo, properties := mqi.DefaultPMO(), m.properties
	pmo.Options = syncpoint | mqi.MQPMO_NEW_MSG_ID | mqi.MQPMO_SYNC_RESPONSE
	if publishes {
		properties = append(properties, mqi.Property{Name: originProperty, Value: mqi.PropString(c.origin)})
	}
	if len(properties) > 0 {
		list, err := c.mq.CreateMsgHandle(mqi.MQCMHO_NO_VALIDATION)
		if err != nil {
			return err
		}
		defer c.mq.DeleteMsgHandle(list)
		for _, property := range properties {
			if err := c.mq.SetProperty(list, mqi.MQSMPO_SET_FIRST, property.Name, mqi.DefaultPD(), property.Value); err != nil {
				return err
			}
		}
		pmo.Version, pmo.Action, pmo.OriginalMsgHandle = 3, mqi.MQACTP_NEW, int64(list)
	}
	if od != nil && m.due != 0 {
		if c.e.isLocal(od) && c.e.qm.IsModel(od.ObjectName) { // as MQPUT1 does; opening it would create a queue
			return mqi.E("MQPUT1", od.ObjectName, mqi.MQRC_Q_TYPE_ERROR)
		}
		if handle, err = c.mq.Open(c.Ctx, od, mqi.MQOO_OUTPUT); err != nil {
			return err
		}
		defer node{handle: handle}.close(c.mq)
	}
	md := m.md
	switch {
	case m.due != 0:
		return failure(c.mq.PutAt(handle, &md, &pmo, m.body, m.due))
	case od != nil:
		return failure(c.mq.Put1(c.Ctx, od, &md, &pmo, m.body))
	}
	return failure(c.mq.Put(c.Ctx, handle, &md, &pmo, m.body))
}

func (e *Engine) isLocal(od *mqi.OD) bool {
	return od.ObjectQMgrName == "" || od.ObjectQMgrName == e.qm.Name()
}

// isTopicAlias reports whether a put to a queue is a publication.
func (e *Engine) isTopicAlias(od *mqi.OD) bool {
	d := e.lookup(objdef.ClassQueue, od.ObjectName)
	return d != nil && d.Kind == "QALIAS" && d.Get("TARGTYPE") == "TOPIC" && e.isLocal(od)
}
