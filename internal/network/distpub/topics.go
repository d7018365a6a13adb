package distpub

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
	"github.com/qmgrd/qmgrd/internal/network/distpub/topicroute"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// clusters is what was last read from the cluster directory.
type clusters struct {
	current bool // during a topicWatch: the topics are those of a full repository, not of the backup
	topics  []directory.Topic
	table   *topicroute.Table
	members map[pubsub.Peer]clusterMember // those that are peers
	// viaHosts has the members with which no exchange was needed at some time in this run, because neither was a topic host.
	viaHosts map[pubsub.Peer]bool
	coverage routing.Coverage
	hosts    map[pubsub.Peer][]uint64        // the sorted digests of the topic strings that are sent to each host
	epochs   map[pubsub.Peer]hierarchy.Epoch // of each member's hierarchy when it last removed a proxy subscription; immutable
	known    map[pubsub.Peer]knownMember     // the present and former members when the epoch last rose
}

type clusterMember struct {
	qmid       string
	generation string // changes when it is re-created, joins again, or changes its part in publish/subscribe
	off        bool   // it takes no part in publish/subscribe
}

// branches holds the sorted topic strings of the topic objects that decide which proxy subscriptions are sent.
type branches struct {
	local, global []string // SUBSCOPE(QMGR) and SUBSCOPE(ALL)
	forced        []string // PROXYSUB(FORCE)
	blocked       []string // WILDCARD(BLOCK)
}

// forcedAbove returns the pattern of the nearest forced branch that matches all that p does, other than p itself.
func (b *branches) forcedAbove(p pubsub.Pattern) (pubsub.Pattern, bool) {
	for topic := p.UTF8(); len(b.forced) > 0; topic = topic[:max(0, strings.LastIndexByte(topic, '/'))] {
		_, forced := slices.BinarySearch(b.forced, topic)
		_, blocked := slices.BinarySearch(b.blocked, topic)
		if forced && pubsub.Branch(topic) != p {
			return pubsub.Branch(topic), true
		}
		if blocked || topic == "" {
			break
		}
	}
	return pubsub.Pattern{}, false
}

// unknownMembers is the source of interest for subscribers that only the topic hosts know.
var unknownMembers = pubsub.Peer{Cluster: "*"}

// TopicsChanged implements qmgr.Distributor.
func (e *Engine) TopicsChanged() { e.pending.schedule(taskReadTopics) }

func (e *Engine) readClusters() {
	c := &e.clusters
	e.pending.add(taskReadTopics)
	c.current = e.topicWatch != nil && e.directoryIsCurrent() // read first, so that it holds for the topics
	if topics := e.directory.Topics(); !reflect.DeepEqual(topics, c.topics) {
		c.topics, c.table = topics, topicroute.New(e.m.Name(), topics)
		e.m.Topics().SetClustered(topicObjects(topics))
		for peer, l := range e.links {
			self := pubsub.Peer{QMgr: e.m.Name(), Cluster: peer.Cluster}
			switch {
			case peer.Cluster == "":
			case slices.Equal(e.clusters.hostedBy(self), c.coverage[peer]):
				l.Resend()
			default: // its last snapshot does not match the topics that are now hosted here
				l.Resync()
			}
		}
	}
	viaHosts := c.viaHosts
	c.members, c.viaHosts = map[pubsub.Peer]clusterMember{}, map[pubsub.Peer]bool{}
	for _, cluster := range c.table.Clusters() {
		for _, member := range e.directory.Members(cluster) {
			peer := pubsub.Peer{QMgr: member.Name, Cluster: cluster}
			exchanges := c.table.Exchanges(peer)
			c.viaHosts[peer] = viaHosts[peer] || !exchanges
			if exchanges {
				generation := fmt.Sprintf("%s %d %s", member.QMID, member.Joins, member.PubSub)
				c.members[peer] = clusterMember{qmid: member.QMID, generation: generation, off: member.PubSub == directory.PubSubOff}
			}
		}
	}
}

func topicObjects(topics []directory.Topic) []pubsub.Topic {
	objects := make([]pubsub.Topic, len(topics))
	for i, t := range topics {
		o := &objects[i]
		o.Name, o.TopicStr = t.Name, t.TopicString
		for a := range pubsub.NumAttrs {
			o.Attrs[a] = t.Attrs[a.String()]
		}
		if o.Attrs[pubsub.CLUSTER] = t.Cluster; t.TopicHost {
			o.Attrs[pubsub.CLROUTE] = "TOPICHOST"
		}
	}
	return objects
}

// readTopics reads SUBSCOPE, PROXYSUB and WILDCARD of the topic objects, and acts on any change.
func (e *Engine) readTopics() {
	b := branches{e.m.Topics().TopicsWith(pubsub.SUBSCOPE, "QMGR"), e.m.Topics().TopicsWith(pubsub.SUBSCOPE, "ALL"),
		e.m.Topics().TopicsWith(pubsub.PROXYSUB, "FORCE"), e.m.Topics().TopicsWith(pubsub.WILDCARD, "BLOCK")}
	if !reflect.DeepEqual(b, e.branches) {
		e.branches = b
		e.resendAll()
	}
	var standing []qmgr.Subscription
	for _, topic := range b.forced {
		standing = append(standing, qmgr.Subscription{Pattern: pubsub.Branch(topic)})
	}
	for _, branch := range append(e.clusters.table.HostedElsewhere(), e.uncovered()...) {
		standing = append(standing, qmgr.Subscription{Pattern: branch, Peer: unknownMembers})
	}
	if slices.Equal(standing, e.standing) {
		return
	}
	for _, s := range standing {
		e.Subscribed(s, nil)
	}
	for _, s := range e.standing {
		e.Unsubscribed(s)
	}
	e.standing = standing
}
