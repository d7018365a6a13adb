package cluster

import (
	"maps"
	"reflect"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
)

var _ directory.Directory = (*Service)(nil)

// Members implements directory.Directory.
func (s *Service) Members(cluster string) []directory.Member { return s.view.Load().others[cluster] }

func otherMembers(v *view) map[string][]directory.Member {
	out := map[string][]directory.Member{}
	for _, m := range v.members {
		if !m.local {
			out[m.cluster] = append(out[m.cluster], directory.Member{Name: m.Name, QMID: m.QMID, Joins: m.Joins, PubSub: m.pubsub})
		}
	}
	return out
}

// pubSubRole is what the local queue manager advertises. With durable subscriptions, PSMODE(DISABLED) is taken for a pause.
func (s *Service) pubSubRole() directory.PubSub {
	d := s.qm.QmgrDef()
	if d.Get("PSCLUS") == "DISABLED" || d.Get("PSMODE") == "DISABLED" && !slices.ContainsFunc(s.definitions(objdef.ClassSub), receivesFromCluster) {
		return directory.PubSubOff
	}
	return directory.PubSubOn
}

// receivesFromCluster is false for the proxy subscription of another cluster member.
func receivesFromCluster(sub *objdef.Def) bool {
	return sub.Get("SUBTYPE") != "PROXY" || sub.Get("USERDATA") == ""
}

// Complete implements directory.Directory.
func (s *Service) Complete(cluster string) bool {
	v := s.view.Load()
	return v.number > 0 && (!v.clusters[cluster].joined || v.clusters[cluster].synced)
}

// Compared implements directory.Directory.
func (s *Service) Compared(cluster string) bool {
	return s.view.Load().clusters[cluster].compared
}

// Current implements directory.Directory.
func (s *Service) Current(cluster string) bool { return s.view.Load().clusters[cluster].current }

// AwaitsRepository implements directory.Directory.
func (s *Service) AwaitsRepository(cluster string) bool {
	return s.view.Load().clusters[cluster].awaitsRepository
}

// Topics implements directory.Directory.
func (s *Service) Topics() []directory.Topic { return s.view.Load().topics }

// ChooseHost implements directory.Directory.
func (s *Service) ChooseHost(t directory.Topic, peek bool) (string, bool) {
	d, ok := s.choose(choice{targetKey: targetKey{topicTarget, t.TopicString, t.Cluster}, preferLocal: true, peek: peek})
	return d.qmgr, ok
}

// Watch implements directory.Directory.
func (s *Service) Watch(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watchers = append(s.watchers, fn)
}

func (s *Service) notifyWatchers(old, next *view) {
	sameState := func(a, b clusterState) bool {
		return a.compared == b.compared && a.current == b.current && a.awaitsRepository == b.awaitsRepository
	}
	sameProgress := old.synced() == next.synced() && maps.EqualFunc(old.clusters, next.clusters, sameState)
	if sameProgress && maps.EqualFunc(old.others, next.others, slices.Equal) && reflect.DeepEqual(old.topics, next.topics) {
		return
	}
	s.mu.Lock()
	watchers := s.watchers
	s.mu.Unlock()
	for _, fn := range watchers {
		fn()
	}
}
