package sim

import (
	"fmt"
	"testing"
	"time"
)

// In these stories copies of retained publications are dead-lettered, and later ones overtake them.

// overflow lets the publisher retain more than a queue takes while the subscriber's queue manager is down. It returns the last publication.
func (w *world) overflow(publisher, at, subscriber *node, queue string) *message {
	defer at.operator().part(blockXmitQueue, at).end()
	start := subscriber.operator().keepStopped(subscriber)
	at.insist("ALTER QLOCAL(" + queue + ") MAXDEPTH(2)")
	sent := publisher.mustSend(burst{kind: retained, count: 6, persistent: true})
	time.Sleep(time.Minute)
	at.insist("ALTER QLOCAL(" + queue + ") MAXDEPTH(5000)")
	start()
	time.Sleep(10 * time.Minute)
	return sent[len(sent)-1]
}

// requireCurrent is for the time before an operator has retried any dead letter.
func (n *node) requireCurrent(want *message) {
	n.requireRetained(want)
	n.requireLastDelivery(want.destination.Topic)
}

func TestCurrentValueAfterAChannelHasDeadLettered(t *testing.T) {
	for name, s := range map[string]shape{"hierarchy": parentAndChild, "cluster": repositories} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", with a restart: ", restarts), func(t *testing.T) {
				t.Parallel()
				w := simulate(t, s, func(w *world) {
					a, b := w.nodes[0], w.nodes[1]
					defer b.operator().part(blockSystemQueue, b).end()
					b.insist("ALTER QLOCAL(" + publicationQueue + ") PUT(DISABLED)")
					sent := a.mustSend(burst{kind: retained, count: 3, persistent: true})
					time.Sleep(10 * time.Minute)
					if depth := b.depth(deadLetterQueue); depth != len(sent) {
						w.violate(failed, b, nil, "%d dead letters", depth)
					}
					b.insist("ALTER QLOCAL(" + publicationQueue + ") PUT(ENABLED)")
					if restarts {
						b.undergo(restart, 0)
					}
					time.Sleep(10 * time.Minute)
					b.requireCurrent(sent[len(sent)-1])
				})
				w.mustPass(t, nil)
			})
		}
	}
}

func TestSubscribersEndOnTheCurrentValue(t *testing.T) {
	member := nodeShape{member: true}
	cluster := network(nodeShape{member: true, topicHost: true}, member, member)
	for _, row := range []struct {
		name                      string
		shape                     shape
		publisher, at, subscriber int
		queue                     string
	}{
		{"a child", parentAndChild, 0, 0, 1, "B"},
		{"a parent", parentAndChild, 1, 1, 0, "A"},
		{"beyond a hub", twoChildren, 1, 0, 2, "C"},
		{"a member", cluster, 1, 1, 2, clusterXmitQueue},
		{"a topic host", cluster.throughTopicHosts(), 1, 1, 0, clusterXmitQueue},
		{"beyond a topic host", cluster.throughTopicHosts(), 1, 0, 2, clusterXmitQueue},
	} {
		for _, refreshes := range []bool{false, true} {
			t.Run(fmt.Sprint(row.name, ", with a refresh: ", refreshes), func(t *testing.T) {
				t.Parallel()
				w := simulate(t, row.shape, func(w *world) {
					subscriber := w.nodes[row.subscriber]
					last := w.overflow(w.nodes[row.publisher], w.nodes[row.at], subscriber, row.queue)
					if refreshes {
						subscriber.insist("REFRESH QMGR TYPE(PROXYSUB)")
						time.Sleep(time.Minute)
					}
					subscriber.requireCurrent(last)
					w.settle()
					for _, m := range w.messages {
						if count := m.received[subscriber]; count == 0 || count > 1 && m != last {
							w.violate(failed, subscriber, m, "it arrived %d times", count)
						}
					}
				})
				w.mustPass(t, nil)
				if w.reached[deadLetterRetried] == 0 {
					t.Error("no dead letter was retried")
				}
			})
		}
	}
}
