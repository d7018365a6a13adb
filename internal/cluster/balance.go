package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/channel"
	"github.com/qmgrd/qmgrd/internal/cluster/repos"
)

const (
	defaultBalanceInterval = 10 * time.Second
	// minImbalance is the difference in instances at which one is moved.
	minImbalance = 2
	// maxBackoffRounds limits the pause after moves that had no effect.
	maxBackoffRounds = 360
)

// mover decides when an instance of one application is moved. It backs off if the instances come back.
type mover struct {
	countAtMove int // the local count at the last move; 0 once the move has been judged
	backoff     int
	skip        int // rounds still to wait
}

// due is called once per round with the local count and the lowest in the cluster.
func (m *mover) due(local, lowest int) bool {
	if m.countAtMove > 0 {
		if m.backoff = min(2*m.backoff+1, maxBackoffRounds); local < m.countAtMove {
			m.backoff = 0
		}
		m.countAtMove, m.skip = 0, m.backoff
	}
	if m.skip > 0 {
		m.skip--
		return false
	}
	return local-lowest >= minImbalance
}

// balance spreads application instances over a uniform cluster, moving at most one per application and round.
func (s *Service) balance() {
	movers := map[string]*mover{}
	for s.pause(cmp.Or(s.opt.Auto.BalanceInterval, defaultBalanceInterval), nil) {
		v, instances, next := s.view.Load(), s.instances(), map[string]*mover{}
		s.connectPeers(v)
		for name, local := range instances {
			next[name] = cmp.Or(movers[name], &mover{})
			if v.clusters[s.opt.Auto.Name].published() { // otherwise the counts of the others may be stale too
				s.balanceApplication(v, name, local, next[name])
			}
		}
		movers = next
		s.report(s.update(func(r *repository) error { r.advertiseApplications(instances); return nil }))
	}
}

// connectPeers keeps a channel to every member running, because its status shows whether the member is active.
func (s *Service) connectPeers(v *view) {
	for _, m := range s.uniformPeers(v) {
		for _, r := range m.receivers {
			if v.senderFor(m.Name, r.name) != nil && s.opt.Channels.SenderState(r.name).State == channel.Inactive {
				s.opt.Channels.StartSender(r.name)
			}
		}
	}
}

func (s *Service) balanceApplication(v *view, name string, local []*instance, m *mover) {
	low, _ := extremes(s.loads(v, name, local))
	i := slices.IndexFunc(local, func(in *instance) bool { return in.immovable == movable })
	if m.due(len(local), low.count) && i >= 0 && s.opt.Clients.Move(local[i].id, low.Name) {
		m.countAtMove = len(local)
		s.counters.moved.Add(1)
		s.qm.Log().Info().Str("application", name).Str("target", low.Name).Msg("disconnected an application instance to balance the uniform cluster")
	}
}

func (r *repository) advertiseApplications(instances map[string][]*instance) {
	var records repos.Records
	for name, local := range instances {
		l := localLoad(local)
		records = append(records, repos.Record{Key: applicationKey(name), Value: fmt.Sprintf("COUNT=%d&MOVCOUNT=%d", l.count, l.movable)})
	}
	if records.Sort(); !slices.Equal(records, r.applications) {
		r.applications = records
		r.scan()
	}
}
