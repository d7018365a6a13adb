package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// SystemPublication is a PCF message, in UTF-8 and native encoding, that the queue manager publishes under $SYS/MQ.
// It is nonpersistent and creates no node in the topic tree.
type SystemPublication struct {
	Topic string
	Body  []byte
}

// Subscribed reports whether any subscription matches a topic.
func (m *Manager) Subscribed(topic string) bool { return len(m.subs.tree.Match(nil, topic)) > 0 }

// HasTopic reports whether the topic tree has a node for a topic string.
func (m *Manager) HasTopic(topic string) bool { return m.subs.tree.Has(topic) }

// PublishSystem delivers a publication to the local subscribers that can accept it.
func (m *Manager) PublishSystem(p SystemPublication) error {
	if m.pubsubOff() || m.subs.tree.Resolve(p.Topic, pubsub.PUB) == "DISABLED" {
		return nil
	}
	u := &uow{}
	defer m.leftover(u)
	for _, s := range m.subs.tree.Match(nil, p.Topic) {
		m.sendSystemCopy(u, p, s, false)
	}
	return m.commit(u)
}

// sendSystemRetained sends a subscription the matching publications of Options.Retained, and returns their number.
func (m *Manager) sendSystemRetained(u *uow, s *pubsub.Sub) (n int) {
	if !pubsub.IsAdminTopic(s.Topic) { // wildcards from above do not reach $SYS/MQ
		return 0
	}
	for _, p := range m.opt.Retained {
		if s.Filter().Match(p.Topic) {
			n += m.sendSystemCopy(u, p, s, true)
		}
	}
	return n
}

// sendSystemCopy returns 1 if the subscription got a copy, which has a MsgId of its own.
func (m *Manager) sendSystemCopy(u *uow, p SystemPublication, s *pubsub.Sub, retained bool) int {
	now := m.opt.Clock.Now()
	head := &msghead.Head{MD: mqi.DefaultMD(), PutNanos: now.UnixNano()}
	md := &head.MD
	md.Format, md.CodedCharSetID, md.MsgID = mqi.MQFMT_PCF, 1208, m.newID("AMQ ")
	md.Priority, md.Persistence = 0, mqi.MQPER_NOT_PERSISTENT
	md.PutDate, md.PutTime = now.UTC().Format("20060102"), now.UTC().Format("150405")+"00"
	pub := &publication{m: m, topic: p.Topic, head: head, body: p.Body, level: pubsub.MaxSubLevel, retained: retained}
	if s.Type == pubsub.SubProxy || systemCopy.wants(pub, s, now.UnixMilli()) != discard.None {
		return 0
	}
	copies := m.subs.copier(u, systemCopy)
	sent, _ := copies.send(s, pub) // a refused copy is skipped
	return sent
}
