package amqp

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// An address without a capability is a topic if no queue has that name. A misspelled queue name would thus publish to nobody.

// refuseMisspelled fails for such an address if a queue's name differs from it only by case, and the topic is not in use.
// Only with mixedCase does it search all queues, which is too slow for every nondurable message.
func (c *conn) refuseMisspelled(address string, mixedCase bool) error {
	if !isName(address) {
		return nil
	}
	isQueue := func(name string) bool { return c.e.lookup(objdef.ClassQueue, name) != nil }
	found := isQueue(strings.ToUpper(address)) || isQueue(strings.ToLower(address))
	if !found && !mixedCase || c.topicInUse(address) {
		return nil
	}
	matches := func(o *qmgr.Object) bool { return strings.EqualFold(o.Key().Name, address) }
	if !found && !slices.ContainsFunc(c.e.qm.Catalog().AppendMatching(nil, objdef.ClassQueue, ""), matches) {
		return nil
	}
	rc := mqi.RC(mqi.MQRC_UNKNOWN_OBJECT_NAME)
	return codec.Errorf(codec.NotFound, "reason %d (%s): the address differs from a queue's name only by case; "+
		"correct it, or set the capability topic to publish", int32(rc), rc.Name())
}

// topicInUse reports whether an address has a topic object or a subscription. Those of a clustered topic may be elsewhere.
func (c *conn) topicInUse(address string) bool {
	topic := address
	if name := c.topicRoot(); name != "" {
		root := c.e.lookup(objdef.ClassTopic, name)
		if root == nil { // it is clustered, or the open will fail
			return true
		}
		if above := root.Get("TOPICSTR"); above != "" {
			topic = above + "/" + address
		}
	}
	tree := c.e.qm.Topics()
	return tree.MayMatch(topic) || c.e.qm.Catalog().ByTopic(topic) != nil || strings.TrimSpace(tree.Resolve(topic, pubsub.CLUSTER)) != ""
}

// warnIfUnheard logs a durable message that was taken for a publication, if its put matched no subscription.
func (p *producer) warnIfUnheard(putResult error) {
	const text = "sent a durable message to %s, which names no queue; it was published, and no subscription matches"
	if reason(putResult) != mqi.MQRC_NO_SUBS_MATCHED {
		return
	}
	if p.relay {
		p.s.c.Warn("AMQ7493W", text, "the address in its property 'to'")
	} else {
		p.s.c.Warn("AMQ7493W", text, fmt.Sprintf("%.200q", p.address))
	}
}
