package diagnosis

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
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
	Ports    []Source // the AMQP channels and the MQTT channels
	Process  Source   // the disk, memory, security, listeners and other instances
}

// Source is a feature that has findings of its own.
type Source interface{ Findings(admin bool) []Finding }

// Channels runs the message channels.
type Channels interface {
	// ChannelStatus returns a channel's STATUS, and its last error until it recovers.
	ChannelStatus(name string) (status string, lastError error)
	NextRetry(name string) time.Time
	PartnerOf(name string) (manager, connName string)
	SendersTo(queue, manager string) []string
	MaxLength(name string) (limit int, agreed bool)
	Disposal(name string) (useDLQ, fast bool)
	StalledSenders(queue string) []string
	// InDoubtWith returns the partner that has not confirmed a batch of the channel.
	InDoubtWith(name string) (partner string, found bool)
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
	// Findings is given StoppedReaders, so that those are found only once.
	Findings(admin bool, stoppedReaders func() map[string]string) []Finding
	FailedFlows() []string
	// StoppedReaders returns, by local queue, a stopped flow that would read it.
	StoppedReaders() map[string]string
}

func (e *Examiner) stoppedReaders() map[string]string {
	if e.Flows == nil {
		return nil
	}
	return e.Flows.StoppedReaders()
}

func (e *Examiner) ofProcess(admin bool) []Finding {
	if e.Process == nil {
		return nil
	}
	return e.Process.Findings(admin)
}

func (e *Examiner) ofFeatures(admin bool, stoppedReaders func() map[string]string) (list []Finding) {
	for _, source := range append([]Source{e.Clusters, e.PubSub}, e.Ports...) {
		if source != nil {
			list = append(list, source.Findings(admin)...)
		}
	}
	if e.Flows != nil {
		list = append(list, e.Flows.Findings(admin, stoppedReaders)...)
	}
	return list
}

func (e *Examiner) ofFailedFlows() (list []Finding) {
	if e.Flows == nil {
		return nil
	}
	for _, name := range e.Flows.FailedFlows() {
		list = append(list, newFinding(true, "flow", name, failedToStart, "DISPLAY FLSTATUS('"+name+"') LASTERR shows why"))
	}
	return list
}

// describeFlows begins the findings of flows whose names an import has shortened with their DESCR.
func (e *Examiner) describeFlows(list []Finding) []Finding {
	for i, f := range list {
		if f.Kind != "flow" || !graph.IsShortened(f.Name) {
			continue
		}
		if o := e.Manager.Lookup(graph.ClassFlow, f.Name); o != nil && o.Def() != nil && o.Def().Get("DESCR") != "" {
			list[i].Cause = o.Def().Get("DESCR") + ": " + f.Cause
		}
	}
	return list
}
