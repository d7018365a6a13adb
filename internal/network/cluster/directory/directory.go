// Package directory describes what publish/subscribe routing needs to know about clusters: their members and their
// clustered topics. Package cluster implements it.
package directory

// Member is another queue manager in a cluster.
type Member struct {
	Name   string
	QMID   string // changes when the queue manager is re-created
	Joins  uint64 // rises with each REFRESH CLUSTER
	PubSub PubSub
}

// PubSub is what a member says about its part in clustered topics. It is blank in the records of releases that lacked it.
type PubSub string

const (
	PubSubOn  PubSub = "on"  // it tells each topic host when that has all its proxy subscriptions
	PubSubOff PubSub = "off" // it has no subscribers
)

// Topic is the effective definition of a clustered topic.
type Topic struct {
	Name        string
	TopicString string
	Cluster     string
	TopicHost   bool              // CLROUTE(TOPICHOST)
	Hosts       []string          // the members that define it, sorted; may include the local queue manager
	Attrs       map[string]string // MQSC attributes by keyword
}

// Directory is the local copy of the cluster repositories. Callers must not modify the results.
type Directory interface {
	// Members returns the other members of a cluster.
	Members(cluster string) []Member
	// Complete reports whether the members and topics of a cluster are known. They are not while the queue manager joins.
	Complete(cluster string) bool
	// Compared reports whether another full repository has supplied its records. A full repository is complete without that.
	Compared(cluster string) bool
	// Current reports whether that has happened since the queue manager started.
	Current(cluster string) bool
	// AwaitsRepository reports whether another full repository is defined or known, and none has supplied its records yet.
	AwaitsRepository(cluster string) bool
	// Topics returns the clustered topics in effect.
	Topics() []Topic
	// ChooseHost picks the topic host for one publication. With peek it uses no turn.
	ChooseHost(t Topic, peek bool) (member string, ok bool)
	// Watch registers a function that is called after members or topics have changed. It must not block.
	Watch(func())
}
