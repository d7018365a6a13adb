package qmgr

import (
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Topic objects: what ties a definition to the topic tree.

func (subs *Subscriptions) setTreeLife(d *Def) {
	subs.tree.SetLife(time.Duration(d.Int("TREELIFE")) * time.Second)
}

// TemplateTopic is the object that others start from; it is never part of the tree.
const TemplateTopic = "SYSTEM.DEFAULT.TOPIC"

// attachTopic passes the attributes of a topic object to the tree.
func (subs *Subscriptions) attachTopic(d *Def) {
	if d.Name == TemplateTopic {
		return
	}
	attrs := topicAttrs(d)
	if err := subs.tree.SetTopic(d.Name, d.Get("TOPICSTR"), &attrs); err != nil {
		// The catalog keeps topic strings apart, so the tree has no reason to refuse.
		subs.m.opt.Log.Error().Err(err).Str("topic", d.Name).Msg("topic object not attached to the topic tree")
	}
	subs.announceTopics()
}

func topicAttrs(d *Def) pubsub.Attrs {
	var a pubsub.Attrs
	for i := range pubsub.NumAttrs {
		a[i] = d.Get(i.String())
	}
	if v := objdef.CapExpiryOf(d); objdef.NumOf(v, 0) > 0 {
		a[pubsub.CAPEXPRY] = v
	}
	return a
}

// OnlyNames reports whether a new topic object just gives its topic string a name, so that publications and subscriptions are treated
// as without it.
func (subs *Subscriptions) OnlyNames(d *Def) bool {
	for a, value := range topicAttrs(d) {
		switch {
		case objdef.Blank(value), value == "ASPARENT", pubsub.Attr(a) == pubsub.CLROUTE:
		case pubsub.Attr(a) == pubsub.WILDCARD && value == "PASSTHRU", pubsub.Attr(a) == pubsub.PROXYSUB && value == "FIRSTUSE":
		default:
			return false
		}
	}
	return !subs.m.distributing() // it could override a clustered one
}

// topicApplied makes the topic tree follow a topic object. After a deletion the topics below resolve without it.
func (subs *Subscriptions) topicApplied(old, next *Def) {
	if next != nil {
		subs.attachTopic(next)
		return
	}
	subs.tree.DeleteTopic(old.Name)
	subs.announceTopics()
}

// TopicPath returns the topic objects whose authority records apply to a topic string, from the nearest up to the root.
func (subs *Subscriptions) TopicPath(topic string) []string { return subs.TopicPathWith(topic, nil) }

// TopicPathWith is TopicPath as if some topic strings had other objects. changed has their names, or "" for none.
func (subs *Subscriptions) TopicPathWith(topic string, changed map[string]string) []string {
	return subs.appendTopicPath(nil, topic, changed)
}

func (subs *Subscriptions) appendTopicPath(names []string, topic string, changed map[string]string) []string {
	for topic != "" {
		name, isChanged := changed[topic]
		if o := subs.m.catalog.ByTopic(topic); !isChanged && o != nil && o.Def() != nil {
			name = o.Name
		}
		if name != "" {
			names = append(names, name)
			if topic == pubsub.AdminTopic { // it inherits no authority
				return names
			}
		}
		topic = topic[:max(0, strings.LastIndexByte(topic, '/'))]
	}
	return append(names, pubsub.BaseTopic)
}
