package distpub

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// task is a part of the maintenance that runs only on request.
type task uint32

const (
	taskAnnounce     task = 1 << iota // announce the relations again
	taskResync                        // exchange snapshots, because channels may have dead-lettered control messages
	taskReadTopics                    // follow the topic objects
	taskReadClusters                  // follow the cluster directory
	taskCheckState                    // verify that the relations can be stored
)

// pending is the work for the next maintenance run. It is safe for concurrent use.
type pending struct {
	wake  chan struct{}
	tasks atomic.Uint32 // hooks add tasks while they hold locks of their own

	refused  pendingSet[pubsub.Peer]    // the senders of retained publications that a channel could not put
	restored pendingSet[string]         // partners that were restored or re-created, and whose links need a replay
	requests pendingSet[pubsub.Pattern] // not yet on the request queue
	deleted  pendingSet[pubsub.Peer]    // an operator has deleted one of their proxy subscriptions
}

// add leaves a task to the next run, whenever that is.
func (p *pending) add(t task) { p.tasks.Or(uint32(t)) }

func (p *pending) has(t task) bool { return p.tasks.Load()&uint32(t) != 0 }

// take removes a task, and reports whether it was due.
func (p *pending) take(t task) bool { return p.tasks.And(^uint32(t))&uint32(t) != 0 }

// schedule asks for a maintenance run that includes the given tasks.
func (p *pending) schedule(tasks ...task) {
	for _, t := range tasks {
		p.add(t)
	}
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

type pendingSet[T comparable] struct {
	mu    invariants.Ranked[invariants.Leaf]
	items map[T]bool
}

func (s *pendingSet[T]) add(item T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.items == nil {
		s.items = map[T]bool{}
	}
	s.items[item] = true
}

// take empties the set, and returns what it had.
func (s *pendingSet[T]) take() map[T]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	items := s.items
	s.items = nil
	return items
}
