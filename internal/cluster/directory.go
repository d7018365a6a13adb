package cluster

import (
	"reflect"
	"slices"

	"github.com/qmgrd/qmgrd/internal/cluster/directory"
)

var _ directory.Directory = (*Service)(nil)

// Members implements directory.Directory.
func (s *Service) Members(cluster string) (out []directory.Member) {
	for _, m := range s.view.Load().members {
		if m.cluster == cluster && !m.local {
			out = append(out, directory.Member{Name: m.Name, QMID: m.QMID, Joins: m.Joins})
		}
	}
	return out
}

// Topics implements directory.Directory.
func (s *Service) Topics() []directory.Topic { return s.view.Load().topics }

// ChooseHost implements directory.Directory.
func (s *Service) ChooseHost(t directory.Topic) (string, bool) {
	d, ok := s.choose(choice{targetKey: targetKey{topicTarget, t.TopicString, t.Cluster}, preferLocal: true})
	return d.qmgr, ok
}

// Watch implements directory.Directory.
func (s *Service) Watch(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watchers = append(s.watchers, fn)
}

func (s *Service) notifyWatchers(old, next *view) {
	same := func(a, b *member) bool { return a.cluster == b.cluster && a.Member == b.Member }
	if slices.EqualFunc(old.members, next.members, same) && reflect.DeepEqual(old.topics, next.topics) {
		return
	}
	s.mu.Lock()
	watchers := s.watchers
	s.mu.Unlock()
	for _, fn := range watchers {
		fn()
	}
}
