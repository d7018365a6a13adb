package qmgr

import "github.com/qmgrd/qmgrd/internal/pubsub"

// TopicLevel returns a page of the children of a topic, with what keeps each in use.
func (m *Manager) TopicLevel(q pubsub.LevelQuery) (pubsub.Level, bool) { return m.topics.tree.Level(q) }
