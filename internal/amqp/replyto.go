package amqp

import (
	"github.com/qmgrd/qmgrd/internal/amqp/codec"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// A reply-to address without a queue manager names a queue where the request was sent. A consumer on another queue manager
// gets it as queue://QMGR/QUEUE. As it was sent, it would be taken for a topic there, and the reply would be discarded.

// replyAsSentProperty marks a message whose reply-to is not a private queue of its sender's queue manager. It may be a
// topic, a cluster queue or a shared queue, and then means the same elsewhere.
const replyAsSentProperty = "mq_amqp.ReplyAsSent"

// propertiesFields is the number of fields in a properties section.
const propertiesFields = 13

// markForeignReplyTo adds replyAsSentProperty if it applies.
func (m *incoming) markForeignReplyTo(qm *qmgr.Manager) {
	if m.md.ReplyToQ != "" && m.md.ReplyToQMgr == "" && (m.replyToTopic || !isPrivateQueue(qm, m.md.ReplyToQ)) {
		m.addProperty(replyAsSentProperty, mqi.PropBool(true))
	}
}

func isPrivateQueue(qm *qmgr.Manager, name string) bool {
	o := qm.Lookup(qmgr.ClassQueue, name)
	return o != nil && !qmgr.IsShared(o.Def())
}

// replyAddress returns the address of a message's reply queue for a consumer.
func replyAddress(md *mqi.MD, localManager string) string {
	if md.ReplyToQ != "" && md.ReplyToQMgr != "" && md.ReplyToQMgr != localManager {
		return queueScheme + md.ReplyToQMgr + "/" + md.ReplyToQ
	}
	return md.ReplyToQ
}

// qualifyReplyTo returns the properties section that an AMQP client sent, with the queue manager in reply-to if it needs one.
func qualifyReplyTo(section codec.Value, md *mqi.MD, properties []mqi.Property, localManager string) codec.Value {
	address := replyAddress(md, localManager)
	if section == nil || address == md.ReplyToQ || findProperty(properties, replyAsSentProperty).Int != 0 {
		return section
	}
	fields := section.Fields()
	if _, manager, ok := splitQueueAddress(fields.Text(codec.PropertyReplyTo)); !ok || manager != "" {
		return section
	}
	values := make([]codec.Value, propertiesFields)
	for i := range values {
		values[i] = fields.At(i)
	}
	values[codec.PropertyReplyTo] = validString(address)
	return codec.Composite(codec.DescProperties, values...)
}
