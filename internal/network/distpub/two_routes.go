package distpub

import (
	"hash/maphash"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/incident"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// If a hierarchy connects two members of a cluster, a publication on a clustered topic can reach one of them by both routes.
// Only a member with a parent or child can be that one, so no other queue manager looks.

// recentArrivals is how many publications are remembered. Two copies that arrive further apart are not recognized.
const recentArrivals = 1024

// arrivalTable has a slot for each hash of a publication. A later one takes the slot. Only the reader of publications uses it.
type arrivalTable struct {
	seed  maphash.Seed
	slots []arrivalSlot // nil until the first use
}

type arrivalSlot struct {
	hash   uint64
	sender pubsub.Peer
}

// publicationID tells publications apart, even if an application repeats its MsgId.
type publicationID struct {
	origin, topic string
	msgID         mqi.ID
	putNanos      int64
}

// record notes a publication, and returns the sender of its previous copy.
func (t *arrivalTable) record(id publicationID, sender pubsub.Peer) (previous pubsub.Peer, found bool) {
	if t.slots == nil {
		t.seed, t.slots = maphash.MakeSeed(), make([]arrivalSlot, recentArrivals)
	}
	hash := maphash.Comparable(t.seed, id)
	slot := &t.slots[hash%recentArrivals]
	previous, found = slot.sender, slot.hash == hash
	*slot = arrivalSlot{hash, sender}
	return previous, found
}

// checkTwoRoutes reports a delivered publication that has also come by the other route. A replay is not delivered twice.
func (a *arrival) checkTwoRoutes(v *view) {
	if len(v.Neighbors) == 0 || a.content.Replay() {
		return
	}
	if clustered, _ := v.Topics.Find(a.content.Topic); clustered == nil {
		return
	}
	head, _ := a.content.Message()
	neighbor := a.Sender()
	member, found := a.e.recent.record(publicationID{a.routed.Header.Path[0], a.content.Topic, head.MD.MsgID, head.PutNanos}, neighbor)
	if neighbor.Cluster != "" {
		neighbor, member = member, neighbor
	}
	if found && neighbor.Cluster == "" && member.Cluster != "" {
		a.e.report(incident.Subject{Cause: incident.TwoRoutes, Peer: neighbor, Detail: member.Cluster}, incident.Instant(a.e.m.Clock().Now()))
	}
}
