package amqp

import (
	"crypto/rand"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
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

// generatedDigits is the number of hexadecimal digits that replace the asterisk in the name of a dynamic queue.
const generatedDigits = 15

// isDynamicName reports whether a name was generated from a channel's TMPQPRFX, or from the default of MQ applications.
// The digits alone do not tell, because a topic can end in a serial number.
func (e *Engine) isDynamicName(name string) bool {
	if !looksGenerated(name) {
		return false
	}
	pattern := name[:len(name)-generatedDigits] + "*"
	return pattern == "AMQ.*" || slices.ContainsFunc(e.Channels.Definitions(), func(d *objdef.Def) bool {
		return strings.TrimSpace(d.Get("TMPQPRFX")) == pattern
	})
}

// looksGenerated reports whether a name ends as that of a dynamic queue does.
func looksGenerated(name string) bool {
	cut := len(name) - generatedDigits
	return cut >= 0 && strings.Trim(name[cut:], "0123456789ABCDEF") == ""
}
