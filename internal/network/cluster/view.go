package cluster

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

// view is an immutable snapshot of the repositories.
type view struct {
	number   uint64
	changes  uint64        // Service.changes that it includes
	replaced chan struct{} // closed when there is a newer view

	clusters map[string]clusterState
	members  []*member                     // sorted by QMID, then cluster
	others   map[string][]directory.Member // by cluster
	senders  map[string]*senderDef
	manual   []manualSender
	heard    []string // members that were heard from since the last view

	maxChannels int // CLWLMRUC

	topicDefs []topicDef
	topics    []directory.Topic
	routings  routings           // of the valid definitions
	hosts     map[topicHost]bool // those that accept publications
}

// clusterState is the local queue manager's standing in one cluster.
type clusterState struct {
	own                 *repos.Set
	joined, synced      bool
	compared, current   bool
	awaitsRepository    bool
	confirmed, answered uint64
	latest              map[string]string // by name: the QMID created last
}

// published reports whether a full repository has all local definitions.
func (c clusterState) published() bool { return c.joined && c.confirmed == c.own.Stamp.Version }

// member is a queue manager in one cluster, with its receivers and topics decoded.
type member struct {
	*repos.Set
	cluster   string
	local     bool
	receivers []receiver
	topics    []topicDef
	pubsub    directory.PubSub
}

type receiver struct {
	name    string
	attrs   attributes
	version string // of the member
}

func (r *repository) buildView(old *view) *view {
	v := &view{number: old.number + 1, changes: r.changes, replaced: make(chan struct{}), clusters: map[string]clusterState{},
		manual: r.manual, heard: r.heard, maxChannels: int(r.s.qm.QmgrDef().Int("CLWLMRUC"))}
	decoded := map[*repos.Set]*member{}
	for _, m := range old.members {
		decoded[m.Set] = m
	}
	for _, cluster := range r.clusters() {
		m := r.machines[cluster]
		v.clusters[cluster] = clusterState{m.Own(), m.Joined(), m.Synced(), m.Compared(), m.Current(), m.AwaitsRepository(),
			m.Confirmed(), m.Answered(), map[string]string{}}
		for _, set := range m.Sets() {
			v.clusters[cluster].latest[set.Name] = set.QMID
			if !m.Joined() || !m.Active(set) {
				continue
			}
			if decoded[set] == nil {
				decoded[set] = decodeMember(cluster, set, set == m.Own())
			}
			v.members = append(v.members, decoded[set])
		}
	}
	slices.SortStableFunc(v.members, func(a, b *member) int { return strings.Compare(a.QMID, b.QMID) })
	v.senders = r.defineSenders(old, v)
	v.topicDefs, v.others = r.standIns(v), otherMembers(v)
	r.s.resolveTopics(v)
	return v
}

func decodeMember(cluster string, set *repos.Set, local bool) *member {
	m := &member{Set: set, cluster: cluster, local: local}
	for _, record := range set.Receivers() {
		m.receivers = append(m.receivers, receiver{record.Name(), channelRecord.decode(record.Value), fields(record.Value).Get("version")})
		m.pubsub = directory.PubSub(fields(record.Value).Get("pubsub"))
	}
	for _, record := range set.Records.WithPrefix(repos.TopicKey) {
		m.topics = append(m.topics, decodeTopic(m, record))
	}
	return m
}

// named returns a queue manager's entry in each cluster that it shares with the local one.
func (v *view) named(name string) (out []*member) {
	for _, m := range v.members {
		if m.Name == name {
			out = append(out, m)
		}
	}
	return out
}

// senderFor returns the sender to one of a member's receivers, or nil if the channel name is in use for another.
func (v *view) senderFor(qmgr, channel string) *senderDef {
	if def := v.senders[channel]; def != nil && def.defined && def.QMgr == qmgr {
		return def
	}
	return nil
}

// reachable reports whether no failure is known of at least one channel to a member.
func (v *view) reachable(m *member) bool {
	return m.local || slices.ContainsFunc(m.receivers, func(r receiver) bool {
		def := v.senderFor(m.Name, r.name)
		return def != nil && def.available()
	})
}

// receivesOn reports whether a channel is a local cluster-receiver.
func (v *view) receivesOn(channel string) bool {
	for _, c := range v.clusters {
		if _, ok := c.own.Records.Find(repos.ReceiverKey + channel); ok {
			return true
		}
	}
	return false
}

// synced reports whether the first exchange with a full repository is complete in all clusters.
func (v *view) synced() bool {
	for _, c := range v.clusters {
		if c.joined && !c.synced {
			return false
		}
	}
	return true
}
