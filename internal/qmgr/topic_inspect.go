package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// MayDisplayTopics checks that the connection's user could run DISPLAY TPSTATUS with a filter.
func (c *Conn) MayDisplayTopics(filter string) error {
	const op = "DISPLAY TPSTATUS"
	if err := c.begin(op, filter); err != nil {
		return err
	}
	defer c.verb.Unlock()
	rule, _ := access.CommandRule("DISPLAY", "TPSTATUS")
	e := c.event(0)
	e.Qualifier = mqi.MQRQ_CMD_NOT_AUTHORIZED
	return c.requireTopic(op, &c.who, filter, pubsub.AboveWildcard(filter, pubsub.SchemeTopic), rule.Auth, e)
}

// PeekRetained reads a topic's retained publication if a subscription of the connection's user would get it. It creates no subscription,
// so other queue managers hear nothing. It first calls reserve with the publication's size.
func (c *Conn) PeekRetained(topic string, reserve func(size int) error) (msg retain.Message, _ error) {
	const op = "MQSUB"
	if err := c.begin(op, topic); err != nil {
		return msg, err
	}
	defer c.verb.Unlock()
	subs, e := &c.m.subs, c.event(0)
	e.Qualifier, e.ObjectType = mqi.MQRQ_SUB_NOT_AUTHORIZED, mqi.MQOT_TOPIC
	if err := c.requireTopic(op, &c.who, topic, pubsub.AboveWildcard(topic, pubsub.SchemeTopic), auth.Subscribe, e); err != nil {
		return msg, err
	}
	if stop := subs.Stopped(topic, false); stop != nil {
		return msg, mqi.E(op, topic, stop.Reason)
	}
	if rc := subs.RetainedReadable(); rc != 0 {
		return msg, mqi.E(op, topic, rc)
	}
	if err := reserve(subs.tree.RetainedSize(topic)); err != nil {
		return msg, err
	}
	err := subs.retain.ReadCurrent(&pubsub.RetainedAt{Topic: topic}, &msg)
	return msg, storeReason(op, topic, err)
}

// ManagedBacklog returns the depth of a subscription's managed queue. abandoned reports that no application has the subscription or that
// queue open. It is false for a subscription to a named queue, which works without being opened.
func (subs *Subscriptions) ManagedBacklog(s *pubsub.Sub) (depth int, abandoned bool) {
	d := s.Owner.(*subState).obj.Def()
	if d == nil || s.Conn() != "" || objdef.ManagedQueue(d) == "" {
		return 0, false
	}
	q := subs.managedQueueOf(d)
	if q == nil {
		return 0, s.Type == pubsub.SubAPI
	}
	return q.depth(), !q.inUse()
}

// CountBacklogs sets Backlog for the durable subscriptions that have a managed queue.
func (subs *Subscriptions) CountBacklogs(list []pubsub.SubUsage) {
	for i, u := range list {
		sub := subs.m.Lookup(ClassSub, u.Name)
		if !u.Durable || sub == nil {
			continue
		}
		if q := subs.managedQueueOf(sub.Def()); q != nil {
			list[i].Backlog = new(q.depth())
		}
	}
}

// managedQueueOf returns nil if the subscription has been deleted, or has no managed queue now.
func (subs *Subscriptions) managedQueueOf(d *Def) *Queue {
	if d == nil {
		return nil
	}
	if o := subs.m.Lookup(ClassQueue, objdef.ManagedQueue(d)); o != nil {
		return o.Queue
	}
	return nil
}
