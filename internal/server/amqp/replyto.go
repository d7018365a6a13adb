package amqp

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// A reply-to address without a queue manager names a queue where the request was sent. A consumer on another queue manager
// gets it as queue://QMGR/QUEUE. As it was sent, it would be taken for a topic there, and the reply would be discarded.

// propertiesFields is the number of fields in a properties section.
const propertiesFields = 13

// clusterQueueField is the field of the mark that is true for another member's cluster queue.
const clusterQueueField = 0

// markForeignReplyTo notes that reply-to is not a queue that this queue manager defines. It may be a topic or another
// member's cluster queue, and then means the same elsewhere. The mark is a header section at the start of sectionsProperty.
func (m *incoming) markForeignReplyTo(qm *qmgr.Manager) {
	if m.md.ReplyToQ == "" || m.md.ReplyToQMgr != "" || !m.replyToTopic && qm.Lookup(qmgr.ClassQueue, m.md.ReplyToQ) != nil {
		return
	}
	mark := codec.Composite(codec.DescHeader)
	if !m.replyToTopic && qm.IsRouted(m.md.ReplyToQ) {
		mark = codec.Composite(codec.DescHeader, codec.Bool(true))
	}
	for i := range m.properties {
		if p := &m.properties[i]; p.Name == sectionsProperty {
			p.Value.Bytes = append(mark, p.Value.Bytes...)
		}
	}
}

// replyAddress returns the address of a message's reply queue for a consumer.
func replyAddress(md *mqi.MD, localManager string) string {
	if md.ReplyToQ != "" && md.ReplyToQMgr != "" && md.ReplyToQMgr != localManager {
		return queueScheme + md.ReplyToQMgr + "/" + md.ReplyToQ
	}
	return md.ReplyToQ
}

// qualifyReplyTo returns the properties section that an AMQP client sent, with the queue manager in reply-to if it needs one.
func qualifyReplyTo(sent *codec.Message, md *mqi.MD, localManager string) codec.Value {
	section, address := sent.Properties, replyAddress(md, localManager)
	if section == nil || address == md.ReplyToQ {
		return section
	}
	if sent.Header != nil {
		if mark := sent.Header.Fields(); !mark.Bool(clusterQueueField) {
			return section
		}
		address = queueScheme + "/" + md.ReplyToQ // outside the cluster the reply is refused, not published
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
