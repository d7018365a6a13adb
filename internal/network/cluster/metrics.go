package cluster

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

type counters struct{ sent, received, rejected, examined, reallocated, moved atomic.Uint64 }

// Metrics is an obs.Source. It reports nothing for a queue manager outside any cluster.
func (s *Service) Metrics(emit func(obs.Sample)) {
	v := s.view.Load()
	if len(v.members) == 0 {
		return
	}
	gauge := func(name, help string, value func(*member) int) {
		sums := map[string]int{}
		for _, m := range v.members {
			sums[m.cluster] += value(m)
		}
		for cluster, sum := range sums {
			emit(obs.Sample{Name: "qmgrd_cluster_" + name, Help: help, Labels: []string{"qmgr", "cluster"},
				Values: []string{s.qm.Name(), cluster}, Value: float64(sum)})
		}
	}
	gauge("members", "Members of the cluster.", func(*member) int { return 1 })
	gauge("full_repositories", "Full repositories of the cluster.", func(m *member) int { return count(m.Full) })
	gauge("suspended_members", "Suspended members.", func(m *member) int { return count(m.Suspended) })
	gauge("unreachable_members", "Members whose channels are all retrying or stopped.", func(m *member) int { return count(!v.reachable(m)) })
	gauge("queues", "Instances of clustered queues.", func(m *member) int { return len(m.Records.WithPrefix(repos.QueueKey)) })
	gauge("topics", "Definitions of clustered topics.", func(m *member) int { return len(m.topics) })
	gauge("published", "1 if a full repository has all local definitions.", func(m *member) int {
		return count(m.local && v.clusters[m.cluster].published())
	})
	for _, m := range v.members {
		if m.local {
			qmtype := [...]string{"PARTIAL", "FULL"}[count(m.Full)]
			emit(obs.Sample{Name: "ibmmq_cluster_suspend", Help: "1 if this queue manager is suspended from the cluster.",
				Labels: []string{"qmgr", "cluster", "qmtype", "platform"}, Values: []string{s.qm.Name(), m.cluster, qmtype, "UNIX"},
				Value: float64(count(m.Suspended))})
		}
	}
	counter := func(name, help string, n *atomic.Uint64) {
		emit(obs.Sample{Name: "qmgrd_cluster_" + name + "_total", Help: help, Counter: true, Labels: []string{"qmgr"},
			Values: []string{s.qm.Name()}, Value: float64(n.Load())})
	}
	counter("repository_sent", "Repository messages sent.", &s.counters.sent)
	counter("repository_received", "Repository messages accepted.", &s.counters.received)
	counter("repository_rejected", "Repository messages that were malformed or came over the wrong channel.", &s.counters.rejected)
	counter("reallocation_reads", "Waiting messages that were read to see whether they can move.", &s.counters.examined)
	counter("reallocated", "Messages moved to another instance or channel.", &s.counters.reallocated)
	counter("applications_moved", "Application instances disconnected for balancing.", &s.counters.moved)
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}
