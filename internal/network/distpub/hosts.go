package distpub

import (
	"encoding/json"
	"slices"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/replay"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A topic host asks a new member for its retained publications, but it may never see that a member has left and rejoined.
// So a member stores which topics it sends to each host, and replays a topic whenever it begins to send it.
// If the host asks as well, it drops the second copies.

const hostsKey = "pubsub.1.hosts "

// followHosts runs after updateView, because a replay needs its link.
func (e *Engine) followHosts() {
	c := &e.clusters
	for host := range c.hosts {
		if e.links[host] == nil {
			e.storeHosted(host, nil)
		}
	}
	for member := range c.members {
		var begun []pubsub.Pattern
		var sent []uint64
		for _, topic := range c.table.HostedBy(member) {
			if _, viaHost := c.table.Find(topic); !viaHost { // one host sends another only what that has subscribed to
				continue
			}
			sent = append(sent, proxysub.Digest(topic))
			if _, known := slices.BinarySearch(c.hosts[member], proxysub.Digest(topic)); !known {
				begun = append(begun, pubsub.Branch(topic))
			}
		}
		// A host that has announced no level yet is new here, and asks by itself.
		if len(begun) > 0 && e.exchanges.levelOf(member) >= hierarchy.Level {
			e.replays.Add(replay.Job{Peer: member, Patterns: begun, Repair: true})
		}
		slices.Sort(sent)
		e.storeHosted(member, slices.Compact(sent))
	}
}

// storeHosted does not wait for the store. If the entry is lost, the next start finds the same difference.
func (e *Engine) storeHosted(host pubsub.Peer, topics []uint64) {
	if slices.Equal(topics, e.clusters.hosts[host]) {
		return
	}
	entry := qmgr.StateEntry{Table: store.TableMeta, Key: memberKey(hostsKey, host)}
	delete(e.clusters.hosts, host)
	if len(topics) > 0 {
		e.clusters.hosts[host] = topics
		entry.Value, _ = json.Marshal(topics) // numbers always encode
	}
	e.m.SubmitState(entry)
}

// Hosts implements qmgr.Distributor.
func (e *Engine) Hosts(topic string) (hosts []pubsub.Peer) {
	if t, viaHost := e.view.Load().Topics.Find(topic); viaHost {
		for _, name := range t.Hosts {
			hosts = append(hosts, pubsub.Peer{QMgr: name, Cluster: t.Cluster})
		}
	}
	return hosts
}
