package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// put1Memory is the memory of a connection's MQPUT1 to a topic. The next one uses it again, so that a stream of new topics leaves
// little garbage. It is cleared after each call, so that a reference that outlives the call fails in every test.
type put1Memory struct {
	h     handle // is not among the connection's handles
	res   resolved
	topic topicHandle
	path  []string

	message *put1Message

	attrs pubsub.Attrs // of the last call's topic; Repeat compares them
}

type put1Message struct {
	head    msghead.Head
	pub     publication
	change  retain.Change
	encoded [msghead.FixedSize + msghead.IDsSize + 160]byte // enough unless it has properties
}

// Put1HandsOff reports whether Put1By has fast paths for topics. In a group, puts are batched instead.
func (c *Conn) Put1HandsOff() bool { return c.m.opt.localFastPaths() }

// localFastPaths reports whether the fast paths apply that a member of a queue-sharing group cannot take.
func (o *Options) localFastPaths() bool { return !o.NoFastPaths && o.Sharing == nil }

// newHandle returns the memory for an open.
func (c *Conn) newHandle(op string, od *mqi.OD) *handle {
	if op != "MQPUT1" || od.ObjectType != mqi.MQOT_TOPIC || c.dry != nil || c.opt.WaitsFor != nil || !c.Put1HandsOff() {
		return new(handle)
	}
	if c.put1 == nil {
		c.put1 = &put1Memory{}
	}
	return &c.put1.h
}

// owns reports whether a handle is that of such a call. o may be nil.
func (o *put1Memory) owns(h *handle) bool { return o != nil && h == &o.h }

func (o *put1Memory) topicFor(h *handle) (*resolved, *topicHandle) {
	if o.owns(h) {
		return &o.res, &o.topic
	}
	return new(resolved), new(topicHandle)
}

// newPublication returns the memory for the put's message. A unit of work, a report and a delayed message may keep theirs.
func (p *putting) newPublication() (*msghead.Head, *publication) {
	o := p.c.put1
	if !o.owns(p.h) || p.syncpoint() || p.due != 0 || p.md.Report != 0 {
		return new(msghead.Head), new(publication)
	}
	if o.message == nil {
		o.message = new(put1Message)
	}
	p.reused = o.message
	return &p.reused.head, &p.reused.pub
}

// newChange returns the memory for a retained publication, and its encoded header.
func (p *putting) newChange() (*retain.Change, []byte) {
	if p.reused == nil {
		return new(retain.Change), p.pub.retainedHead()
	}
	return &p.reused.change, p.pub.appendRetainedHead(p.reused.encoded[:0])
}

// endPut1 closes the topic and clears the memory. A message whose unit of work was not recycled is not used again either.
func (p *putting) endPut1() {
	o := p.c.put1
	p.c.m.subs.tree.ClosePublisher(o.topic.pub)
	o.h, o.res, o.topic = handle{}, resolved{}, topicHandle{}
	switch {
	case p.reused == nil:
	case p.unit != nil:
		o.message = nil
	default:
		*p.reused = put1Message{}
	}
}

// grantsPublish is the common case of mayPublish, without the texts that explain a decision. With false, mayPublish has to decide.
func (c *Conn) grantsPublish(topic string) bool {
	if c.who.Admin || c.who.Unproven {
		return c.who.Admin
	}
	o := c.put1
	o.path = c.m.subs.appendTopicPath(o.path[:0], topic, nil)
	for _, name := range o.path {
		if c.m.access.AuthRecords().Granted("TOPIC", name, c.who.User, c.who.Groups)&auth.Publish != 0 {
			return true
		}
	}
	return false
}
