package recovery

import (
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Facts is what the queue manager knows of its surroundings at one time.
type Facts struct {
	Now       time.Time
	Hierarchy hierarchy.State
	Parent    string // the attribute PARENT
	Links     map[pubsub.Peer]Link

	// These are needed only during a hold, and by the Loss that begins one.
	Partners   []Partner
	Clusters   []Cluster // those to which it belongs
	ParentDown bool      // the recorded parent cannot be reached; needed only if Parent names another
}

// Link is what is known of a peer with which proxy subscriptions are exchanged.
type Link struct {
	Reported bool            // its complete snapshot has arrived
	Since    hierarchy.Epoch // of the relation to a serving parent or a child
	Off      bool            // it is a cluster member that takes no part in publish/subscribe
	Members  int             // how many others a cluster member knows
}

// Partner is a queue manager to which there is a route by name, and which may therefore be a forgotten neighbor.
type Partner struct {
	Name     string
	Unserved bool // that route is a transmission queue without a channel
}

// Cluster is the state of the directory for one cluster. directory.Directory explains the flags.
type Cluster struct {
	Name                                 string
	Compared, AwaitsRepository, Complete bool
	Members                              int
	HostsTopics                          bool // this queue manager is one of its topic hosts
}

func (f Facts) linked(peer pubsub.Peer) bool {
	_, ok := f.Links[peer]
	return ok
}

// unknown returns the peers to whose queue managers there is no link, in the hierarchy or in a cluster.
func (f Facts) unknown(peers []pubsub.Peer) []pubsub.Peer {
	linked := map[string]bool{}
	for peer := range f.Links {
		linked[peer.QMgr] = true
	}
	return slices.DeleteFunc(slices.Clone(peers), func(p pubsub.Peer) bool { return linked[p.QMgr] })
}
