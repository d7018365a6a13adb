package distpub

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The members of a cluster learn of a new or removed topic host at different times. A host therefore relies on a member's
// proxy subscriptions only while that member's latest snapshot covers the topic. Otherwise it sends the member everything.

const (
	coverageKey = "pubsub.1.covers "
	epochKey    = "pubsub.1.epoch "
)

// hostedBy returns the sorted digests of the topic strings that a member hosts.
func (c *clusters) hostedBy(member pubsub.Peer) (digests []uint64) {
	for _, topic := range c.table.HostedBy(member) {
		digests = append(digests, proxysub.Digest(topic))
	}
	slices.Sort(digests)
	return digests
}

func (e *Engine) loadMembers() error {
	c := &e.clusters
	c.coverage, c.hosts, c.epochs = routing.Coverage{}, map[pubsub.Peer][]uint64{}, map[pubsub.Peer]hierarchy.Epoch{}
	c.known = map[pubsub.Peer]knownMember{}
	return errors.Join(loadByMember(e, coverageKey, c.coverage), loadByMember(e, hostsKey, c.hosts), loadByMember(e, epochKey, c.epochs),
		loadByMember(e, knownKey, c.known), e.loadExchanges())
}

func memberKey(prefix string, member pubsub.Peer) []byte {
	return []byte(prefix + member.Cluster + " " + member.QMgr)
}

func loadByMember[T any](e *Engine, prefix string, into map[pubsub.Peer]T) error {
	return e.m.RangeState(store.TableMeta, []byte(prefix), func(key, data []byte) error {
		var value T
		if cluster, name, _ := strings.Cut(string(key[len(prefix):]), " "); json.Unmarshal(data, &value) == nil {
			into[pubsub.Peer{QMgr: name, Cluster: cluster}] = value
		}
		return nil
	})
}

// storeByMember stores or deletes a member's value, and publishes a view with a changed copy of the map.
func storeByMember[M ~map[pubsub.Peer]T, T any](ctx context.Context, e *Engine, prefix string, m *M, member pubsub.Peer, value T, keep bool) error {
	next := maps.Clone(*m)
	entry := qmgr.StateEntry{Table: store.TableMeta, Key: memberKey(prefix, member)}
	if delete(next, member); keep {
		next[member] = value
		entry.Value, _ = json.Marshal(value) // numbers always encode
	}
	if err := e.m.SubmitState(entry).Wait(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	*m = next
	e.updateView()
	return nil
}

// setEpoch notes that a member may want earlier publications for a child that has since moved.
func (e *Engine) setEpoch(ctx context.Context, member pubsub.Peer, epoch hierarchy.Epoch) error {
	if member.Cluster == "" || epoch == e.clusters.epochs[member] {
		return nil
	}
	return storeByMember(ctx, e, epochKey, &e.clusters.epochs, member, epoch, epoch != 0)
}

// setCoverage stores which of the topics hosted here a member covers. Proxy subscriptions are added before it, and removed after it.
func (e *Engine) setCoverage(ctx context.Context, member pubsub.Peer, claimed []uint64) error {
	topics := slices.DeleteFunc(e.clusters.hostedBy(pubsub.Peer{QMgr: e.m.Name(), Cluster: member.Cluster}), func(topic uint64) bool {
		_, found := slices.BinarySearch(claimed, topic)
		return !found || e.links[member] == nil
	})
	if slices.Equal(topics, e.clusters.coverage[member]) {
		return nil
	}
	if slices.ContainsFunc(topics, func(topic uint64) bool { return !slices.Contains(e.clusters.coverage[member], topic) }) {
		e.askForReplay(member, e.newRequest()) // a new host has none of the member's retained publications
	}
	e.pending.schedule(taskReadTopics)
	return storeByMember(ctx, e, coverageKey, &e.clusters.coverage, member, topics, len(topics) > 0)
}

// pruneCoverage forgets the members that have left and the topics that are no longer hosted here.
func (e *Engine) pruneCoverage(ctx context.Context) error {
	for member, topics := range e.clusters.coverage {
		if err := e.setCoverage(ctx, member, topics); err != nil {
			return err
		}
	}
	for member := range e.clusters.epochs {
		if e.links[member] == nil {
			if err := e.setEpoch(ctx, member, 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// uncovered lists the branches hosted here for which some member's subscriptions are still unknown.
func (e *Engine) uncovered() (branches []pubsub.Pattern) {
	for _, cluster := range e.clusters.table.Clusters() {
		for _, topic := range e.clusters.table.HostedBy(pubsub.Peer{QMgr: e.m.Name(), Cluster: cluster}) {
			digest := proxysub.Digest(topic)
			awaited := func(m directory.Member) bool { return e.clusters.coverage.Awaits(m, cluster, digest) }
			if slices.ContainsFunc(e.directory.Members(cluster), awaited) {
				branches = append(branches, pubsub.Branch(topic))
			}
		}
	}
	return branches
}
