package explain

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/diagnosis"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Hints for a publication that no subscription matches.

// addSimilarSubscriptions names subscriptions that miss the topic only by case, blanks, outer slashes or the form of a wildcard.
func (x *explanation) addSimilarSubscriptions() {
	topic, found := loosely(x.run.Topic), 0
	for _, o := range x.m.List("*", qmgr.ClassSub) {
		s := o.Subscription()
		if s == nil || !resembles(loosely(s.Topic), topic) {
			continue
		}
		x.add(hint, "subscription '%s' is to '%s', which differs in case, blanks, slashes or the form of its wildcard", qmgr.ShownSub(o.Name), s.Topic)
		if found++; found == maxNamed {
			return
		}
	}
}

func loosely(topic string) string { return strings.ToLower(strings.Trim(topic, "/ ")) }

// resembles also takes a final #, * or > as a wildcard where the subscription's scheme does not.
func resembles(pattern, topic string) bool {
	if prefix := strings.TrimRight(pattern, "#*>"); prefix != pattern && strings.HasPrefix(topic+"/", prefix) {
		return true
	}
	filter, err := pubsub.ParseFilter(pattern, pubsub.SchemeTopic)
	return err == nil && filter.Match(topic)
}

// addNeighbors mentions the queue managers whose subscriptions count only once they have arrived, or not at all.
func (x *explanation) addNeighbors() {
	var reached []string
	cluster := strings.TrimSpace(x.m.Topics().Resolve(x.run.Topic, pubsub.CLUSTER))
	if network := x.examiner.PubSub; network != nil {
		for _, peer := range network.Peers() {
			if peer.Cluster == "" || peer.Cluster == cluster {
				reached = append(reached, peer.QMgr)
			}
		}
	}
	if reached != nil {
		slices.Sort(reached)
		x.add(hint, "no matching proxy subscription has arrived from %.300s; if the subscriber is there, run qmgrd top and explain on that "+
			"queue manager, for a channel that holds it up or SUBSCOPE(QMGR)", strings.Join(slices.Compact(reached), ", "))
	}
	if cluster == "" && diagnosis.IsInCluster(x.m) {
		x.add(hint, "the topic is not clustered, so it reaches no subscriber on another member; set CLUSTER on a topic object")
	}
}
