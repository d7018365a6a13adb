package amqp

import (
	"crypto/rand"
	"strings"

	"github.com/qmgrd/qmgrd/internal/amqp/codec"
)

// A temporary topic is a topic string that lasts as long as the link that created it. Publishing and subscribing need the
// usual authority.

// temporaryTopicRoot has a hyphen, so that a reply-to address below it is never taken for a queue.
func (e *Engine) temporaryTopicRoot() string { return "AMQP-TEMP/" + e.qm.Name() + "/" }

func (c *conn) createTemporaryTopic() string {
	topic := c.e.temporaryTopicRoot() + rand.Text()
	c.e.locked(func() { c.e.temporaryTopics[topic] = c })
	return topic
}

func (e *Engine) deleteTemporaryTopic(topic string) {
	if topic != "" {
		e.locked(func() { delete(e.temporaryTopics, topic) })
	}
}

// checkTemporaryTopic refuses a temporary topic that has been deleted, and a subscriber other than its creator.
func (c *conn) checkTemporaryTopic(topic string, subscribes bool) error {
	if !strings.HasPrefix(topic, c.e.temporaryTopicRoot()) {
		return nil
	}
	var creator *conn
	switch c.e.locked(func() { creator = c.e.temporaryTopics[topic] }); {
	case creator == nil:
		return codec.Errorf(codec.NotFound, "the temporary topic does not exist")
	case subscribes && creator != c:
		return codec.Errorf(codec.UnauthorizedAccess, "only the connection that created a temporary topic can subscribe to it")
	}
	return nil
}
