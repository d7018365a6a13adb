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
	durable := m.md.Persistence == mqi.MQPER_PERSISTENT
	publishOptions := func(guessed bool) int32 {
		if guessed && durable && m.due == 0 {
			return syncpoint | mqi.MQPMO_WARN_IF_NO_SUBS_MATCHED
		}
		return syncpoint
	}
	if p.node.handle != 0 {
		return p.putTo(p.node.handle, nil, !p.node.queue, m, publishOptions(p.guessed))
	}
	to, kind := m.to, m.toKind
	if p.temporaryTopic != "" {
		to, kind = p.temporaryTopic, topicNode
	}
	if to == "" {
		return codec.Errorf(codec.InvalidField, "a message on a link without an address needs the property 'to'")
	}
	asQueue := func(od *mqi.OD) error { return p.putTo(0, od, c.e.isTopicAlias(od), m, syncpoint) }
	return c.e.resolve(c.mq, to, kind, asQueue, func() error {
		if err := c.checkTemporaryTopic(to, false); err != nil {
			return err
		}
		if kind == queueOrTopic {
			if err := c.refuseMisspelled(to, durable); err != nil {
				return err
			}
		}
		return p.putTo(0, c.topicDescriptor(to), true, m, publishOptions(kind == queueOrTopic))
	})
}

// putTo puts a message to a handle, or to od if that is not nil.
func (p *producer) putTo(handle qmgr.Handle, od *mqi.OD, publishes bool, m *incoming, options int32) (err error) {
	c, pmo, properties := p.s.c, mqi.DefaultPMO(), m.properties
	pmo.Options = options | mqi.MQPMO_NEW_MSG_ID | mqi.MQPMO_SYNC_RESPONSE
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
		err = c.mq.PutAt(handle, &md, &pmo, m.body, m.due)
	case od != nil:
		err = c.mq.Put1(c.Ctx, od, &md, &pmo, m.body)
	default:
		err = c.mq.Put(c.Ctx, handle, &md, &pmo, m.body)
	}
	if err != nil {
		p.warnIfUnheard(err)
	}
	return failure(err)
}

func (e *Engine) isLocal(od *mqi.OD) bool {
	return od.ObjectQMgrName == "" || od.ObjectQMgrName == e.qm.Name()
}

// isTopicAlias reports whether a put to a queue is a publication.
func (e *Engine) isTopicAlias(od *mqi.OD) bool {
	d := e.lookup(objdef.ClassQueue, od.ObjectName)
	return d != nil && d.Kind == "QALIAS" && d.Get("TARGTYPE") == "TOPIC" && e.isLocal(od)
}
