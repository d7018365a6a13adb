package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/cluster/workload"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	// restFactor limits the time spent on a backlog that cannot move to one part in so many, up to a rest of maxRest.
	restFactor = 50
	maxRest    = time.Minute
	// rereadInterval covers changes that a situation does not show, such as one that came and went during a pass.
	rereadInterval = 10 * time.Minute
)

// situation is what decides whether the messages of a failed sender can move.
type situation struct {
	backlog [2]qmgr.Backlog
	changes uint64
	members []*member
	health  map[*sender]workload.Health // of the defined senders
}

func (s *Service) situationOf(def *senderDef) situation {
	v := s.view.Load()
	now := situation{changes: v.changes, members: v.members, health: map[*sender]workload.Health{}}
	for i, queue := range def.queues() {
		now.backlog[i] = s.qm.Backlog(queue, def.correlID)
	}
	for _, other := range v.senders {
		if other.defined {
			now.health[other.sender] = other.state()
		}
	}
	return now
}

// queues returns where a sender's messages wait, oldest first. The first name is blank except during a switch.
func (def *senderDef) queues() [2]string { return [2]string{def.Next, def.queue()} }

func (a situation) equal(b situation) bool {
	return a.backlog == b.backlog && a.changes == b.changes && slices.Equal(a.members, b.members) && maps.Equal(a.health, b.health)
}

// stall keeps the sweeper from reading a backlog from disk again and again.
type stall struct {
	situation           // in which nothing could move
	until     time.Time // when that finding expires
	rest      time.Time // until when the sender is left alone in any case
}
