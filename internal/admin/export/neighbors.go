package export

import (
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// maxNeighbors limits the neighbors that the warning names.
const maxNeighbors = 20

// distributor is the component that runs the hierarchy and clustered topics.
type distributor interface{ Peers() []pubsub.Peer }

// warnOfNeighbors writes a comment if the queue manager exchanges publications with others, which no command of the export records.
func (e *exporter) warnOfNeighbors() {
	var neighbors []string
	for _, component := range qmgr.Components(e.m) {
		if d, ok := component.(distributor); ok {
			for _, peer := range d.Peers() {
				neighbors = append(neighbors, describeNeighbor(peer))
			}
		}
	}
	slices.Sort(neighbors)
	neighbors = slices.Compact(neighbors)
	if len(neighbors) == 0 {
		return
	}
	e.comment("Warning: a queue manager that is created from this export does not know its publish/subscribe neighbors until one")
	e.comment("contacts it, and they miss what is published before that. Follow: qmgrd help restore#after-a-restore")
	for _, neighbor := range neighbors[:min(len(neighbors), maxNeighbors)] {
		e.comment("Neighbor: " + neighbor)
	}
	if more := len(neighbors) - maxNeighbors; more > 0 {
		e.comment(fmt.Sprintf("Neighbors not listed: %d", more))
	}
}

func describeNeighbor(peer pubsub.Peer) string {
	if peer.Cluster != "" {
		return "the members of cluster " + peer.Cluster
	}
	return peer.QMgr
}
