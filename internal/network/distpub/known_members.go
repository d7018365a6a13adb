package distpub

import (
	"encoding/json"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A topic host chooses the epoch for a member that has heard of none, and goes back no further than it has known that member.
// That limit is the current epoch until the epoch rises. It is therefore stored with the new state, and needs no write of its own.

const (
	knownKey = "pubsub.1.known "
	// maxAbsent limits the entries of members that the directory lacks. They may return, as after REFRESH CLUSTER on this host.
	maxAbsent = 1000
)

type knownMember struct {
	QMID  string          `json:"qmid"` // unlike the generation it outlasts REFRESH CLUSTER, as waiting publications do
	Since hierarchy.Epoch `json:"since"`
}

// knownAfter returns what c.known must be after a change of state, and the entries that store the difference.
func (c *clusters) knownAfter(current, next hierarchy.Epoch) (known map[pubsub.Peer]knownMember, entries []qmgr.StateEntry) {
	if next == current {
		return c.known, nil
	}
	known = map[pubsub.Peer]knownMember{}
	for peer, member := range c.members {
		k := c.known[peer]
		if k.QMID != member.qmid {
			k = knownMember{QMID: member.qmid, Since: current}
			value, _ := json.Marshal(k) // plain data always encodes
			entries = append(entries, qmgr.StateEntry{Table: store.TableMeta, Key: memberKey(knownKey, peer), Value: value})
		}
		known[peer] = k
	}
	for peer, k := range c.known {
		switch _, present := c.members[peer]; {
		case present:
		case len(known) < len(c.members)+maxAbsent:
			known[peer] = k
		default:
			entries = append(entries, qmgr.StateEntry{Table: store.TableMeta, Key: memberKey(knownKey, peer)})
		}
	}
	return known, entries
}

// assumeEpoch raises the epoch in place of a state that is lost. No parent has changed, so the members' publications are not in doubt.
func (e *Engine) assumeEpoch(next hierarchy.Epoch) {
	known, entries := e.clusters.knownAfter(e.relations.state.Epoch, next)
	e.relations.state.Epoch, e.clusters.known = next, known
	if len(entries) > 0 {
		e.m.SubmitState(entries...) // the start does not wait for the store, which may be full
	}
}

// knownSince returns routing.View.KnownSince. It leaves out the members that have left or were re-created.
func (c *clusters) knownSince() map[pubsub.Peer]hierarchy.Epoch {
	since := map[pubsub.Peer]hierarchy.Epoch{}
	for peer, k := range c.known {
		if k.QMID == c.members[peer].qmid {
			since[peer] = k.Since
		}
	}
	return since
}
