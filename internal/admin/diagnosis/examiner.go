package diagnosis

import (
	"slices"
	"strings"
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
	// StoppedReaders returns, by local queue, a stopped flow that would read it.
	StoppedReaders() map[string]string
}

// FlowStopped is the problem of a flow for which aggregations wait.
const FlowStopped = "Flow stopped"

// blameStoppedFlows names the stopped flow of each queue without a consumer. If that flow has a finding, the queue needs none.
func (e *Examiner) blameStoppedFlows(all []Finding) (list []Finding) {
	if e.Flows == nil || !slices.ContainsFunc(all, func(f Finding) bool { return f.Problem == noConsumer }) {
		return all
	}
	readers, reported := e.Flows.StoppedReaders(), map[string]bool{}
	for _, f := range all {
		if f.Problem == FlowStopped {
			reported[f.Name] = true
		}
	}
	for _, f := range all {
		if flow := readers[f.Name]; flow != "" && f.Problem == noConsumer {
			if reported[flow] {
				continue
			}
			f.Cause = strings.TrimPrefix(f.Cause+"; its flow "+flow+" is stopped", "; ")
		}
		list = append(list, f)
	}
	return list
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
