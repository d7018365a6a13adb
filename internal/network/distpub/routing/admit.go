package routing

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
)

// Action is what to do with a received publication.
type Action int

const (
	Deliver          Action = iota
	DiscardRedundant        // no subscriber depends on this copy, unless a Note says so
	DeadLetter              // no retry can help
	Withhold                // it cannot cross a new relation in its epoch: dead-letter a copy that has the present one
	Retry
)

// Decision is the judgment on a received publication.
type Decision struct {
	Action Action
	Reason mqi.RC // with DeadLetter and Retry
	Cause  string // the same in words
	// Members are those of the sender's cluster, at a time when they were known to be complete enough for this publication.
	Members []directory.Member
	Notes   []Note
}

func deadLetter(reason mqi.RC, format string, args ...any) Decision {
	return Decision{Action: DeadLetter, Reason: reason, Cause: fmt.Sprintf(format, args...)}
}

// AdoptEpoch returns the events by which the hierarchy learns of a received publication's epoch. The caller applies them before
// Admit. Usually there are none, so that it needs no lock.
func (v *View) AdoptEpoch(p Publication) []hierarchy.Event {
	use := hierarchy.Use(p.Header.RouteEpoch())
	isNews := p.Header.Epoch > v.State.Epoch || use.Changes(v.State)
	if !isNews {
		return nil
	}
	if !v.Linked[p.From] && !v.State.Knows(p.From.QMgr) { // a stranger's epoch says nothing about this hierarchy
		return nil
	}
	return []hierarchy.Event{hierarchy.Observe(p.Header.Epoch), use}
}

// Admit judges a received publication by the way that it has come.
func (v *View) Admit(live Live, p Publication) Decision {
	var d Decision
	if p.From.Cluster == "" {
		d = v.admitFromHierarchy(p)
	} else {
		d = admitFromCluster(live, p)
	}
	// This comes second, because a publication that returns over an ended relation is no sign of a loop.
	if d.Action == Deliver && slices.Contains(p.Header.Path, v.Self) {
		return deadLetter(mqi.MQRC_LOOPING_PUBLICATION,
			"it has returned through %s; remove one of the hierarchy or cluster connections of this loop",
			strings.Join(p.Header.Path, ", "))
	}
	return d
}

// admitFromHierarchy applies rule 1: of the parents, only the owner of the publication's epoch delivers it.
func (v *View) admitFromHierarchy(p Publication) Decision {
	sender, epoch := p.From.QMgr, p.Header.RouteEpoch()
	_, isNeighbor := v.Neighbors[sender]
	wasHere := slices.Contains(p.Header.Path[:len(p.Header.Path)-1], v.Self)
	switch admission := v.State.Admit(sender, epoch, p.Header.Down); {
	case admission == hierarchy.Admitted,
		v.Provisional,          // the owners are unknown, and a duplicate is better than a loss
		p.Replay && isNeighbor: // rule 5
		return Decision{Action: Deliver}

	case admission == hierarchy.Redundant,
		p.Header.Spare, // the sender only guessed that it might be wanted
		p.Replay,       // the current neighbors replay it too
		wasHere:
		d := Decision{Action: DiscardRedundant}
		if isNeighbor && !p.Header.Spare && v.State.Owner(epoch) == "" {
			d.Notes = []Note{{Kind: Unowned, QMgr: sender}}
			if !wasHere && v.State.Owner(v.State.Epoch) == sender {
				d.Action = Withhold
			}
		}
		return d

	case admission == hierarchy.Superseded: // delivering could double it, and discarding could lose it
		return deadLetter(mqi.MQRC_NO_SUBSCRIPTION, "it was published after the relation ended, and may or may not arrive over a new one")
	}
	return deadLetter(mqi.MQRC_UNKNOWN_REMOTE_Q_MGR, "%[1]s is neither parent nor child; run REFRESH QMGR TYPE(PROXYSUB) on %[1]s", sender)
}

func admitFromCluster(live Live, p Publication) Decision {
	cluster := p.From.Cluster
	var members []directory.Member
	if live.TakesPartInClusters() {
		complete := live.Complete(cluster) // read first, so that it holds for the members
		members = live.Members(cluster)
		// A topic host that knows only some members would leave the others out.
		if !complete && (p.Header.Relay || len(members) == 0) {
			return Decision{Action: Retry, Reason: mqi.MQRC_CLUSTER_RESOLUTION_ERROR, Cause: "no full repository has answered yet"}
		}
	}
	if len(members) == 0 {
		return deadLetter(mqi.MQRC_CLUSTER_RESOLUTION_ERROR, "this queue manager takes no part in the topics of cluster %s", cluster)
	}
	return Decision{Action: Deliver, Members: members}
}

// CheckOnward judges an admitted or held publication by where it can go. It dead-letters one whose delivery would lose it unnoticed.
func (v *View) CheckOnward(live Live, p Publication, now time.Time) Decision {
	switch {
	case p.Header.Relay && v.optedOut(live, p.Topic):
		return deadLetter(mqi.MQRC_PUBLICATION_FAILURE,
			"this former topic host has PUBSCOPE(QMGR) or SUBSCOPE(QMGR), and cannot pass it on")
	case v.stranded(live, p, now):
		return deadLetter(mqi.MQRC_UNKNOWN_REMOTE_Q_MGR,
			"its subscribers are still unknown after a resynchronization; retry it once all neighbors are ACTIVE")
	}
	return Decision{Action: Deliver}
}

// optedOut reports whether this queue manager neither hosts a topic nor forwards its publications.
func (v *View) optedOut(live Live, topic string) bool {
	t, viaHost := v.Topics.Find(topic)
	return (t == nil || viaHost) && live.HasLocalScope(topic)
}

// stranded reports whether a persistent publication that was held until the time was up has no destination.
func (v *View) stranded(live Live, p Publication, now time.Time) bool {
	if !v.Recovery.Expired || !p.Persistent || p.Header.Spare || p.Replay || live.HasLocalSubscriber(p.Topic) {
		return false
	}
	return !slices.ContainsFunc(v.Preview(live, p, live.InterestedPeers(p.Topic), now), isDestination)
}
