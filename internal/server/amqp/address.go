package amqp

import (
	"context"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// nodeKind says what an address names.
type nodeKind uint8

const (
	queueOrTopic nodeKind = iota
	queueNode
	topicNode
)

// queueScheme begins the address queue://QMGR/QUEUE, which names a queue on another queue manager.
const queueScheme = "queue://"

// kindOf reads the capabilities of a terminus, and leaves those in it that are honored.
func kindOf(t *codec.Terminus) (kind nodeKind) {
	shared := slices.Contains(t.Capabilities, capabilityShared)
	t.Capabilities = slices.DeleteFunc(t.Capabilities, func(capability string) bool {
		switch capability {
		case "queue", "temporary-queue":
			kind = queueNode
		case "topic", "temporary-topic":
			kind = topicNode
		case capabilityShared, capabilityGlobal:
			return !shared
		default:
			return true
		}
		return false
	})
	return kind
}

// addressOf returns the address of a link's node, for the log.
func addressOf(a *codec.Attach) string {
	terminus := a.Target
	if a.IsReceiver {
		terminus = a.Source
	}
	fields := terminus.Fields()
	if address := fields.Text(0); !strings.Contains(address, "@") { // a URL can contain a password
		return address
	}
	return "(hidden)"
}

func isName(s string) bool {
	const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._/%"
	return s != "" && len(s) <= mqi.MQ_Q_NAME_LENGTH && strings.Trim(s, characters) == ""
}

// splitQueueAddress reports false if the address cannot name a queue.
func splitQueueAddress(address string) (queue, manager string, ok bool) {
	if path, isURI := strings.CutPrefix(address, queueScheme); isURI {
		manager, queue, _ = strings.Cut(path, "/")
		return queue, manager, isName(queue) && (manager == "" || isName(manager))
	}
	return address, "", isName(address)
}

// resolve calls asQueue or asTopic. An address of no stated kind is a topic if no queue has that name, unless it is the
// name of a dynamic queue: a reply to one that has been deleted must fail, not be published.
func (e *Engine) resolve(mq *qmgr.Conn, address string, kind nodeKind, asQueue func(*mqi.OD) error, asTopic func() error) error {
	if kind == topicNode {
		return asTopic()
	}
	mayBeTopic := kind == queueOrTopic && !strings.HasPrefix(address, queueScheme)
	var err error = mqi.E("MQOPEN", "", mqi.MQRC_UNKNOWN_OBJECT_NAME)
	if queue, manager, ok := splitQueueAddress(address); ok {
		od := mqi.DefaultOD()
		od.Version, od.ObjectName, od.ObjectQMgrName = 4, queue, manager
		if mayBeTopic && !looksGenerated(address) {
			err = mq.Probe(func() error { return asQueue(&od) })
		} else {
			err = asQueue(&od)
		}
	}
	if reason(err) == mqi.MQRC_UNKNOWN_OBJECT_NAME && mayBeTopic && !e.isDynamicName(address) {
		return asTopic()
	}
	return err
}

func (c *conn) topicRoot() string { return strings.TrimSpace(c.Def.Get("TPROOT")) }

func (c *conn) topicDescriptor(address string) *mqi.OD {
	od := mqi.DefaultOD()
	od.Version, od.ObjectType, od.ObjectName, od.ObjectString = 4, mqi.MQOT_TOPIC, c.topicRoot(), address
	return &od
}

// node is the open queue or topic of a link.
type node struct {
	handle  qmgr.Handle
	queue   bool // it is neither a topic nor an alias of one
	created bool // it is a dynamic queue, which is deleted when the link ends
}

// openNode opens a terminus as a queue, or calls asTopic. A queue that it creates becomes the terminus's address.
func (c *conn) openNode(mq *qmgr.Conn, t *codec.Terminus, kind nodeKind, options int32, n *node, asTopic func() error) error {
	address := t.Address
	if t.Dynamic && kind != topicNode {
		if address, kind = strings.TrimSpace(c.Def.Get("TMPMODEL")), queueNode; !c.e.qm.IsModel(address) {
			return codec.Errorf(codec.NotFound, "the channel's TMPMODEL is not a model queue")
		}
	}
	return c.e.resolve(mq, address, kind, func(od *mqi.OD) (err error) {
		name := od.ObjectName
		od.DynamicQName, od.SelectionString = strings.TrimSpace(c.Def.Get("TMPQPRFX")), selector.ForAMQP(t.Selector)
		if n.handle, err = mq.Open(c.Ctx, od, options); err == nil && od.ObjectName != name {
			t.Address, n.created = od.ObjectName, true
		}
		n.queue = err == nil && !c.e.isTopicAlias(od)
		return err
	}, asTopic)
}

// close closes the node. If that fails, the end of the connection closes it.
func (n node) close(mq *qmgr.Conn) {
	ctx := context.Background()
	if !n.created || mq.Close(ctx, n.handle, mqi.MQCO_DELETE_PURGE) != nil {
		_ = mq.Close(ctx, n.handle, mqi.MQCO_NONE)
	}
}
