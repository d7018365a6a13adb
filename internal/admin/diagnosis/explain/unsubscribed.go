package explain

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Hints about the subscriptions that a publication does not match.

// addNearMisses names subscriptions that were probably meant to match, and a topic object whose name is used as a topic string.
func (x *explanation) addNearMisses(ctx context.Context) {
	objects, defined := map[string]string{}, map[string]bool{} // their topic strings, by name and as a set
	for _, d := range x.m.Definitions("*", qmgr.ClassTopic) {
		objects[d.Name], defined[d.Get("TOPICSTR")] = d.Get("TOPICSTR"), true
	}
	if meant := objects[x.run.Topic]; meant != "" && meant != x.run.Topic {
		x.add(hint, "'%s' is used as a topic string, but it is also the name of a topic object, whose string is '%s'", x.run.Topic, meant)
	}
	found := 0
	for _, o := range x.m.List("*", qmgr.ClassSub) {
		if ctx.Err() != nil {
			return
		}
		s := o.Subscription()
		if s == nil || matches(s.Topic, s.Scheme, x.run.Topic) {
			continue
		}
		if why := nearMiss(s.Topic, x.run.Topic, objects, defined); why != "" {
			x.add(hint, "subscription '%s' is to '%s', %s", qmgr.ShownSub(o.Name), s.Topic, why)
			found++
		}
		if found == maxNamed {
			return
		}
	}
}

// nearMiss says which mistake keeps a pattern from matching a topic, or returns "".
func nearMiss(pattern, topic string, objects map[string]string, defined map[string]bool) string {
	first, _, _ := strings.Cut(pattern, "/")
	switch meant := objects[first]; {
	case resembles(loosely(pattern), loosely(topic)):
		return "which differs in case, blanks, slashes or the form of its wildcard"
	case meant != "" && matches(meant+pattern[len(first):], pubsub.SchemeTopic, topic):
		return fmt.Sprintf("but %s is the name of a topic object; its topic string is '%s'", first, meant)
	case strings.Contains(pattern, "+") && matches(strings.ReplaceAll(pattern, "+", "#"), pubsub.SchemeTopic, topic):
		return "in which + stands for exactly one level; # stands for any number"
	}
	for i, c := range pattern {
		if c == '/' && i > 0 && strings.HasPrefix(pattern[i+1:], pattern[:i]) && defined[pattern[:i]] &&
			matches(pattern[i+1:], pubsub.SchemeTopic, topic) {
			return fmt.Sprintf("which has '%s' twice; TOPICSTR is appended to the string of TOPICOBJ", pattern[:i])
		}
	}
	return ""
}

func matches(pattern string, scheme pubsub.Scheme, topic string) bool {
	filter, err := pubsub.ParseFilter(pattern, scheme)
	return err == nil && filter.Match(topic)
}

func loosely(topic string) string { return strings.ToLower(strings.Trim(topic, "/ ")) }

// resembles also takes a final #, * or > as a wildcard where the subscription's scheme does not.
func resembles(pattern, topic string) bool {
	if prefix := strings.TrimRight(pattern, "#*>"); prefix != pattern && strings.HasPrefix(topic+"/", prefix) {
		return true
	}
	return matches(pattern, pubsub.SchemeTopic, topic)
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
	if cluster == "" && diagnosis.IsInCluster(x.m) && !x.ignoresClusteredTopics() {
		x.add(hint, "the topic is not clustered, so the cluster does not take it to other members; set CLUSTER on a topic object")
	}
}

func (x *explanation) ignoresClusteredTopics() bool {
	return x.m.QmgrDef().Get("PSCLUS") == "DISABLED" && diagnosis.IsInCluster(x.m)
}
