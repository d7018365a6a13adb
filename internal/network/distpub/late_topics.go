package distpub

import (
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/incident"
	"github.com/qmgrd/qmgrd/internal/network/distpub/topicroute"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// A restored cluster member takes a topic that was clustered after its backup for a local one. So until a full repository has brought
// it up to date, it notes where its applications publish, and reports the clustered topics that then arrive above those.

const (
	// maxTopicWatch ends the watch, counted from the restore, if no other full repository answers.
	maxTopicWatch = 24 * time.Hour
	// maxWatchedTopics limits the topic strings. Beyond it, every clustered topic that arrives is reported.
	maxWatchedTopics = 1000
)

// topicWatch has the publications on topics that are not known to be clustered. It is safe for concurrent use.
type topicWatch struct {
	until time.Time

	mu        invariants.Ranked[invariants.Leaf]
	published map[string]incident.Period // by topic string
	others    incident.Period            // of the publications that found it full
	known     *topicroute.Table          // at the last call of take
}

// startTopicWatch begins the watch for late topic objects after a recent restore. Call it before the first maintenance run, which ends the
// watch of a queue manager outside clusters.
func (e *Engine) startTopicWatch() {
	if until := e.recovery.RestoredAt.Add(maxTopicWatch); e.directory != nil && e.m.Clock().Now().Before(until) {
		e.topicWatch = &topicWatch{until: until, published: map[string]incident.Period{}, known: e.clusters.table}
	}
}

// watchPublication notes a local publication during the watch.
func (e *Engine) watchPublication(v *view, topic string) {
	w, now := v.topicWatch, e.m.Clock().Now()
	if now.After(w.until) {
		e.pending.schedule()
	}
	if clustered, _ := v.Topics.Find(topic); clustered != nil || pubsub.IsAdminTopic(topic) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if p, found := w.published[topic]; found || len(w.published) < maxWatchedTopics {
		w.published[strings.Clone(topic)] = p.Including(incident.Instant(now))
	} else {
		w.others = w.others.Including(incident.Instant(now))
	}
}

// take removes the publications whose topics have turned out to be clustered, and returns their period for each clustered topic.
func (w *topicWatch) take(table *topicroute.Table, topics []directory.Topic) map[incident.Subject]incident.Period {
	w.mu.Lock()
	defer w.mu.Unlock()
	late := map[incident.Subject]incident.Period{}
	add := func(t *directory.Topic, p incident.Period) {
		s := incident.Subject{Cause: incident.LateTopic, Peer: pubsub.Peer{Cluster: t.Cluster}, Detail: t.Name}
		late[s] = late[s].Including(p)
	}
	for topic, p := range w.published {
		if t, _ := table.Find(topic); t != nil {
			add(t, p)
			delete(w.published, topic)
		}
	}
	for _, t := range topics {
		if before, _ := w.known.Find(t.TopicString); before == nil && !w.others.From.IsZero() {
			add(&t, w.others)
		}
	}
	w.known = table
	return late
}

// directoryIsCurrent reports whether a full repository of each cluster has answered since the start.
func (e *Engine) directoryIsCurrent() bool {
	return !slices.ContainsFunc(e.ReceiverClusters(), func(cluster string) bool { return !e.directory.Current(cluster) })
}

// maintainTopicWatch runs after updateView, so that publishers already know the topics that it reports.
func (e *Engine) maintainTopicWatch() {
	w := e.topicWatch
	if w == nil {
		return
	}
	for s, p := range w.take(e.clusters.table, e.clusters.topics) {
		e.report(s, p)
	}
	if e.clusters.current || e.m.Clock().Now().After(w.until) {
		e.topicWatch = nil
		e.updateView()
	}
}
