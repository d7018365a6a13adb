package monitor

import (
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// maxRows limits the topics, publishers and subscriptions in a scrape, because applications can create millions.
const maxRows = 10_000

// rowBytes is the memory that one of them takes during a scrape.
const rowBytes = 1 << 10

// topic is the sum of the status rows of one topic string.
type topic struct {
	name                              string
	publishers, subscribers, messages int64
	last                              time.Time
}

func (s *scrape) writeTopics() {
	labels := func(typ string) func(*topic) []string {
		return func(t *topic) []string {
			return []string{"platform", platform, "qmgr", s.manager.Name(), "topic", t.name, "type", typ}
		}
	}
	messages := func(t *topic) int64 { return t.messages }
	idle := func(t *topic) int64 { return s.secondsSince(t.last) }
	writeFamilies(s, s.topics(pubsub.StatusTopic), labels("status"), []metric[topic]{
		{"ibmmq_topic_publisher_count", gauge, "Handles open for publishing.", func(t *topic) int64 { return t.publishers }},
		{"ibmmq_topic_subscriber_count", gauge, "Subscriptions that match the topic.", func(t *topic) int64 { return t.subscribers }},
	})
	writeFamilies(s, s.topics(pubsub.StatusPub), labels("pub"), []metric[topic]{
		{"ibmmq_topic_messages_published", counter, "Messages published by the current publishers.", messages},
		{"ibmmq_topic_time_since_msg_published", gauge, "Seconds since a current publisher last published.", idle},
	})
	writeFamilies(s, s.topics(pubsub.StatusOwnSub), labels("sub"), []metric[topic]{
		{"ibmmq_topic_messages_received", counter, "Messages received by the subscriptions that match the topic.", messages},
		{"ibmmq_topic_time_since_msg_received", gauge, "Seconds since one of those subscriptions received a message.", idle},
	})
}

// topics sums up to maxRows rows of DISPLAY TPSTATUS('#') by topic string.
func (s *scrape) topics(typ pubsub.StatusType) []topic {
	// The order only matters when rows are left out.
	if _, subscriptions := s.manager.TreeCounts(); typ == pubsub.StatusPub || typ == pubsub.StatusOwnSub && subscriptions <= s.rows {
		if topics, complete := s.sumTopics(typ, pubsub.Page{AnyOrder: true}); complete {
			slices.SortFunc(topics, func(a, b topic) int { return strings.Compare(a.name, b.name) })
			return topics
		}
	}
	topics, complete := s.sumTopics(typ, pubsub.Page{})
	s.truncated = s.truncated || !complete
	return topics
}

func (s *scrape) sumTopics(typ pubsub.StatusType, page pubsub.Page) (topics []topic, complete bool) {
	filter := s.chosen.topicFilter()
	var rows []pubsub.Row
	index, count := map[string]int{}, 0
	for !page.Done() && s.ctx.Err() == nil {
		rows, page = s.manager.TopicStatus(filter, typ, page)
		for i := range rows {
			if count++; count > s.rows {
				return topics, false
			}
			name := validText(rows[i].Topic)
			if _, ok := index[name]; !ok {
				index[name], topics = len(topics), append(topics, topic{name: name})
			}
			topics[index[name]].add(&rows[i])
		}
	}
	return topics, true
}

func (t *topic) add(row *pubsub.Row) {
	t.publishers += int64(row.PubCount)
	t.subscribers += int64(row.SubCount)
	t.messages += row.NumPubs + row.NumMsgs
	for _, at := range [...]time.Time{row.LastPub, row.LastMsg} {
		if at.After(t.last) {
			t.last = at
		}
	}
}

type subscription struct {
	*pubsub.Sub
	messages int64
	last     time.Time
}

func (s *scrape) writeSubscriptions() {
	objects := slices.DeleteFunc(slices.Clone(s.manager.List("*", qmgr.ClassSub)), func(o *qmgr.Object) bool {
		sub := o.Subscription()
		return sub != nil && !s.chosen.Has(sub.Topic)
	})
	if len(objects) > s.rows {
		objects, s.truncated = objects[:s.rows], true
	}
	var all []subscription
	for _, o := range objects {
		if sub := o.Subscription(); sub != nil {
			messages, last, _ := sub.Counters()
			all = append(all, subscription{sub, messages, last})
		}
	}
	labels := func(sub *subscription) []string {
		return []string{"platform", platform, "qmgr", s.manager.Name(), "subid", hex.EncodeToString(sub.ID[:]),
			"subscription", sub.Name, "topic", sub.Topic, "type", sub.Type.String()}
	}
	writeFamilies(s, all, labels, []metric[subscription]{
		// The misspelling is the exporter's, and dashboards depend on it.
		{"ibmmq_subscription_messsages_received", counter, "Messages received.", func(sub *subscription) int64 { return sub.messages }},
		{"ibmmq_subscription_time_since_message_published", gauge, "Seconds since the last message.",
			func(sub *subscription) int64 { return s.secondsSince(sub.last) }},
	})
}
