package cluster

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

// A cluster-receiver that has left its cluster runs on until its partner learns of that. If two members each remove the receiver that the
// other prefers, that news itself comes over a removed one. Refusing it would keep them apart for good.

const maxFormerReceivers = 64

type formerReceiver struct{ cluster, channel string }

// formerReceivers are the latest that have left a cluster. They are not stored, because a restart ends their instances.
type formerReceivers []formerReceiver

// note adds the receivers that a change has removed.
func (list *formerReceivers) note(cluster string, before, after []repos.Record) {
	for _, old := range before {
		if !slices.ContainsFunc(after, func(r repos.Record) bool { return r.Name() == old.Name() }) {
			*list = append(*list, formerReceiver{cluster, old.Name()})
		}
	}
	*list = (*list)[max(0, len(*list)-maxFormerReceivers):]
}

// carried reports whether one of them is the origin of a message.
func (list formerReceivers) carried(msg *repos.Message, from mqi.ID) bool {
	return slices.ContainsFunc(list, func(r formerReceiver) bool {
		return r.cluster == msg.Cluster && origin(r.channel, msg.From.Name) == from
	})
}
