package qmgr

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// Programs fill a topic tree with calls of MQPUT1 that differ only in their topic string and data. If nobody subscribes, such a call
// keeps the last one's header. So does that of a TopicClient with subscribers, unless it is retained; it runs the stages from stage on.
// Everything that depends on the topic is checked again: authority, attributes and the tree's limits.

// maxKeptFolder limits lastPublished.folder.
const maxKeptFolder = 512

// lastPublished is the connection's last call, if Conn.repeatsPut1 is set.
type lastPublished struct {
	qm    *Def // read before anything depended on it
	attrs pubsub.Attrs
	head  msghead.Head
	pmo   mqi.PMO // as it was given

	matched bool // the last repetition had subscribers, so the next is sent without a look for them first

	change  retain.Change
	encoded []byte
	folder  []byte // see publication.spare
}

// mayRepeat reports whether the call is of a kind that Put1Again can repeat.
func (p *putting) mayRepeat() bool {
	md, options := p.md, p.pmo.Options
	return options&^(againOptions|mqi.MQPMO_RETAIN) == 0 && (options&mqi.MQPMO_ASYNC_RESPONSE != 0 || p.c.opt.topicClient != nil) &&
		(md.MsgID.IsZero() || options&mqi.MQPMO_NEW_MSG_ID != 0) && len(p.h.res.path) == 0 && !hasHeader(md.Format) && md.ReplyToQ == ""
}

// runOnce is run for an MQPUT1 to a topic. qm is the queue manager's definition before the open.
func (p *putting) runOnce(qm *Def) error {
	if !p.mayRepeat() {
		return p.run()
	}
	last := &p.c.put1.last
	last.qm, last.pmo, last.matched, p.attrs = qm, *p.pmo, false, &last.attrs
	err := p.run()
	if err == nil && p.reused != nil && (p.matched == 0 && p.head.Props == nil || p.c.opt.topicClient != nil) && p.head.Expire == 0 &&
		!p.persistent() && !p.c.spillFailed {
		last.head, p.c.repeatsPut1 = *p.head, true
	}
	return err
}

// Put1Again repeats the connection's last call, an asynchronous MQPUT1, with another topic string and other data, which stay the
// caller's. With false the message has to be put by Put1. So does one of a TopicClient that fails, because that needs the error.
func (c *Conn) Put1Again(topic string, body []byte) bool {
	done, _ := c.put1Again(nil, topic, body)
	return done
}

// put1Again also reaches subscribers if it has by, as in PutBy. Only then can it return an error.
func (c *Conn) put1Again(by any, topic string, body []byte) (done bool, err error) {
	if !c.repeatsPut1 || c.begin("MQPUT1", "") != nil { // which ends what could be repeated
		return false, nil
	}
	defer c.verb.Unlock()
	m, subs, last := c.m, &c.m.subs, &c.put1.last
	if m.QmgrDef() != last.qm || c.quiescing() != 0 || m.opt.Trace.Observed() || m.distributing() || subs.retain.KeepsRecords() {
		return false, nil
	}
	if _, _, err := m.topicOf("", topic); err != nil || pubsub.IsAdminTopic(topic) || !c.grantsPublish(topic) {
		return false, nil
	}
	seen := subs.retain.Subscriptions()
	subscribed := last.matched && by != nil || subs.tree.MayMatch(topic)
	if subscribed && (by == nil || last.pmo.Options&mqi.MQPMO_RETAIN != 0) || len(body) > m.limits().maxMsgL ||
		!subscribed && len(body) > retain.InlineBody {
		return false, nil
	}
	pub, err := subs.tree.OpenBriefly(topic, c.opt.ApplName)
	if err != nil {
		c.countAsync(nil, mqi.MQOT_TOPIC, "", &last.head.MD, &last.pmo, mqi.Wrap("MQPUT1", topic, pubsubRC(err), err))
		return c.opt.topicClient == nil, nil
	}
	if pub.ResolveAll(subs.tree) != last.attrs {
		subs.tree.ClosePublisher(pub)
		return false, nil
	}
	if subscribed {
		return true, c.sendAgain(by, topicHandle{topic: topic, conn: c.connHex(), pub: pub}, body)
	}
	defer subs.tree.ClosePublisher(pub)
	return c.repeatUnseen(pub, topic, body, seen), nil
}

// repeatUnseen retains or discards a publication that has no subscribers. seen is as in retain.Store.ApplyUnseen.
func (c *Conn) repeatUnseen(pub *pubsub.PubHandle, topic string, body []byte, seen uint64) (done bool) {
	m, subs, last := c.m, &c.m.subs, &c.put1.last
	md, now := &last.head.MD, m.opt.Clock.Now()
	var err error
	if last.pmo.Options&mqi.MQPMO_RETAIN == 0 {
		m.Discarded(discard.Event{Reason: discard.NoSubscriber, Count: 1, Object: topic})
	} else if rc := subs.mayRetain(pub, c); rc != 0 {
		if err = mqi.E("MQPUT1", topic, rc); c.opt.topicClient != nil {
			return false
		}
	} else {
		last.renew(m, now)
		last.encoded = msghead.Append(last.encoded[:0], &last.head)
		last.change = retain.Change{Topic: topic, Head: last.encoded, Body: body, Handle: pub}
		applied := subs.retain.ApplyUnseen(&last.change, seen)
		last.change = retain.Change{}
		if !applied {
			return false
		}
	}
	if err == nil {
		m.look.published(topic, now)
	}
	h := &c.put1.h
	h.conn, h.name, h.objType = c, topic, mqi.MQOT_TOPIC
	c.putDone("MQPUT1", h, md, len(body), err)
	c.countAsync(nil, mqi.MQOT_TOPIC, "", md, &last.pmo, err)
	c.repeatsPut1 = err == nil
	return true
}

// renew makes the header that of a new message.
func (last *lastPublished) renew(m *Manager, now time.Time) {
	md := &last.head.MD
	md.MsgID = m.newID("AMQ ")
	if last.pmo.Options&mqi.MQPMO_NEW_CORREL_ID != 0 {
		md.CorrelID = m.newID("AMQ ")
	}
	md.PutDate, md.PutTime = m.stamps.Of(now)
	last.head.PutNanos = now.UnixNano()
}

// sendAgain sends a publication with the last header, and closes its topic.
func (c *Conn) sendAgain(by any, topic topicHandle, body []byte) error {
	o, last, now := c.put1, &c.put1.last, c.m.opt.Clock.Now()
	last.renew(c.m, now)
	h, md := &o.h, &last.head.MD
	o.topic, h.conn, h.name, h.objType, h.topic, h.res = topic, c, topic.topic, mqi.MQOT_TOPIC, &o.topic, &o.res
	p := putting{c: c, op: "MQPUT1", h: h, to: h, md: md, pmo: &last.pmo, body: body, lent: true, by: by, head: &last.head}
	defer p.endPut1()
	_, pub := p.newPublication()
	p.describePublication(pub, &last.attrs)
	pub.putAt, pub.spare, last.folder = now, last.folder, nil
	err := p.send()
	last.matched = p.matched > 0
	if err == nil {
		p.countPublication(now)
		if cap(pub.beside) <= maxKeptFolder {
			last.folder = pub.beside
		}
	} else {
		err = p.followRefusal(err)
	}
	c.putDone("MQPUT1", h, md, len(body), err)
	c.repeatsPut1 = err == nil
	return err
}
