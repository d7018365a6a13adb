package qmgr

import "github.com/qmgrd/qmgrd/internal/pubsub"

// Topics returns the topic tree. Other packages may query it and set its clustered topics; only the core changes its
// subscriptions, publishers and retained publications.
func (m *Manager) Topics() *pubsub.Tree { return m.topics.tree }
