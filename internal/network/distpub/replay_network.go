package distpub

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// replayNetwork implements replay.Network.
type replayNetwork struct{ e *Engine }

func (n replayNetwork) Holding() bool { return n.e.holding() }

func (n replayNetwork) Linked(peer pubsub.Peer) bool { return n.e.view.Load().Linked[peer] }

func (n replayNetwork) Link(peer pubsub.Peer) string {
	l := n.e.view.Load().links[peer]
	if l == nil {
		return ""
	}
	return fmt.Sprint(l.generation, " ", n.e.exchanges.incarnationOf(peer))
}

func (n replayNetwork) Carries(peer pubsub.Peer, topic string) bool {
	return n.e.view.Load().Carries(peer, topic) && n.e.m.Topics().Resolve(topic, pubsub.PUBSCOPE) != "QMGR"
}

func (n replayNetwork) Scope() string {
	tree, digest := n.e.m.Topics(), fnv.New64a()
	fmt.Fprintf(digest, "%q %q %q", tree.TopicsWith(pubsub.PUBSCOPE, "QMGR"), tree.TopicsWith(pubsub.PUBSCOPE, "ALL"),
		tree.TopicsWith(pubsub.WILDCARD, "BLOCK"))
	var routes []string
	for _, t := range n.e.view.Load().Topics.All() {
		routes = append(routes, fmt.Sprint(t.TopicString, " ", t.Cluster, " ", t.TopicHost, t.Hosts))
	}
	slices.Sort(routes)
	fmt.Fprintf(digest, "%q", routes)
	return fmt.Sprintf("%x", digest.Sum64())
}

func (n replayNetwork) Wanted(peer pubsub.Peer) []pubsub.Pattern {
	patterns := n.e.interest.proxiesOf(peer)
	if v := n.e.view.Load(); v.Linked[peer] {
		for _, topic := range v.Topics.HostedBy(peer) {
			patterns = append(patterns, pubsub.Branch(topic))
		}
	}
	return patterns
}

func (n replayNetwork) Current(peer pubsub.Peer, patterns []pubsub.Pattern) func() bool {
	return n.e.newReplayWait(peer, patterns).over
}

func (n replayNetwork) Header(to pubsub.Peer, topic string, held *record.Record, subscribed, repair bool, ends []pubsub.Pattern) []byte {
	v := n.e.view.Load()
	r := routing.Replay{To: to, Topic: topic, HasBody: held.Body, Cleared: held.Cleared, Subscribed: subscribed, Repair: repair, Ends: ends}
	header, notes := v.ReplayHeader(live(n), r)
	n.e.reportNotes(v, notes)
	return header
}

func (n replayNetwork) Failed(peer pubsub.Peer, err error) {
	n.e.log.errorf(msgPublicationFailed, peer.QMgr, "retained publications cannot be sent to queue manager %s: %v. "+
		"The resend goes on when the transmission queue and %s are available", peer.QMgr, err, qmgr.RetainedQueue)
}
