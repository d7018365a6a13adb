package diagnosis

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Examiner looks at one queue manager. The daemon gives it the features, each of which may be nil.
type Examiner struct {
	Manager  *qmgr.Manager
	Channels Channels
	Clusters Clusters
	PubSub   PubSub
	Flows    Flows
}

// Source is a feature that has findings of its own.
type Source interface{ Findings(admin bool) []Finding }

// Channels runs the message channels.
type Channels interface {
	// ChannelStatus returns a channel's STATUS, and its last error until it recovers.
	ChannelStatus(name string) (status string, lastError error)
	PartnerOf(name string) (manager, connName string)
	SendersTo(queue, manager string) []string
	MaxLength(name string) (limit int, agreed bool)
	Disposal(name string) (useDLQ, fast bool)
	StalledSenders(queue string) []string
	LastUndelivered() map[string]time.Time
}

// Clusters is the cluster service.
type Clusters interface {
	Source
	ReceiverClusters() []string
}

// PubSub runs the hierarchy and clustered topics.
type PubSub interface {
	Source
	Peers() []pubsub.Peer
	// Outlook says what would delay a local publication, or keep it from other queue managers.
	Outlook(persistent bool) []string
}

// Flows runs the message flows.
type Flows interface {
	Source
	FailedFlows() []string
}

func (e *Examiner) ofFeatures(admin bool) (list []Finding) {
	for _, source := range []Source{e.Clusters, e.PubSub, e.Flows} {
		if source != nil {
			list = append(list, source.Findings(admin)...)
		}
	}
	return list
}

func (e *Examiner) ofFailedFlows() (list []Finding) {
	if e.Flows == nil {
		return nil
	}
	for _, name := range e.Flows.FailedFlows() {
		list = append(list, Finding{true, "flow", name, "Failed to start", "DISPLAY FLSTATUS('" + name + "') LASTERR shows why"})
	}
	return list
}
