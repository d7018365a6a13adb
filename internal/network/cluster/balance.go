package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

const (
	defaultBalanceInterval = 10 * time.Second
	// minImbalance is the difference in instances at which one is moved.
	minImbalance = 2
	// maxBackoffRounds limits the pause after moves that had no effect.
	maxBackoffRounds = 360
	// suspendedInterval is how often a suspended member looks for instances to move.
	suspendedInterval = time.Second
	// maxReturns is how often an instance may come back if others of its application have left. They choose at random then.
	maxReturns = 4
	// retryAfter spares an instance that could not be moved, because an attempt pauses its deliveries.
	retryAfter = 20 * time.Second
	// settleTime is how long a moved instance may take to come back.
	settleTime = 5 * time.Second
)

// clientMover decides which instances of one application are moved. It backs off if they come back.
type clientMover struct {
	countAtMove int // the local count at the last move; 0 once the move has been judged
	backoff     int
	skip        int // rounds still to wait

	movedAt   time.Time
	stillHere int                  // the local count if the last move had no effect
	followed  bool                 // an instance has left for good
	warned    bool                 // a return has been logged
	tried     map[mqi.ID]time.Time // failed attempts
}

// due is called once per round with the local count.
func (m *clientMover) due(local int) bool {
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
	return true
}

// candidates returns the instances to try, those without an obstacle first.
func (m *clientMover) candidates(local []*instance, now time.Time) []*instance {
	m.followed = m.followed || len(local) < m.stillHere && now.Sub(m.movedAt) >= settleTime
	maps.DeleteFunc(m.tried, func(_ mqi.ID, at time.Time) bool { return now.Sub(at) >= retryAfter })
	list := slices.DeleteFunc(slices.Clone(local), func(in *instance) bool {
		_, tried := m.tried[in.id]
		return tried || !in.worthTrying() && !(in.immovable == cameBack && m.followed && in.returns < maxReturns)
	})
	slices.SortFunc(list, func(a, b *instance) int { return count(a.immovable != movable) - count(b.immovable != movable) })
	return list
}

// balance spreads application instances over a uniform cluster.
func (s *Service) balance() {
	movers, last := map[string]*clientMover{}, s.now()
	interval := cmp.Or(s.opt.Auto.BalanceInterval, defaultBalanceInterval)
	for s.pause(min(interval, suspendedInterval), nil) {
		if v := s.view.Load(); s.suspendedFromUniform(v) || s.now().Sub(last) >= interval {
			s.balanceRound(v, movers)
			last = s.now()
		}
	}
}

func (s *Service) balanceRound(v *view, movers map[string]*clientMover) {
	s.connectPeers(v)
	instances := s.instances()
	s.report(s.update(func(r *repository) error { r.advertiseApplications(instances); return nil }))
	maps.DeleteFunc(movers, func(name string, m *clientMover) bool {
		return instances[name] == nil && s.now().Sub(m.movedAt) >= settleTime
	})
	if !v.clusters[s.opt.Auto.Name].published() { // the counts of the others may be stale too
		return
	}
	var applications sync.WaitGroup
	defer applications.Wait()
	for name, local := range instances {
		m := cmp.Or(movers[name], &clientMover{tried: map[mqi.ID]time.Time{}})
		movers[name] = m
		applications.Go(func() { s.balanceApplication(v, name, local, m) })
	}
}

func (s *Service) suspendedFromUniform(v *view) bool {
	return slices.ContainsFunc(v.members, func(m *member) bool { return m.local && m.Suspended && m.cluster == s.opt.Auto.Name })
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

// balanceApplication moves one instance if this member has too many, or all of them if it is suspended.
func (s *Service) balanceApplication(v *view, name string, local []*instance, m *clientMover) {
	s.reportReturns(name, local, m)
	loads, list := s.loads(v, name, local), m.candidates(local, s.now())
	low, _ := extremes(loads)
	switch {
	case !m.due(len(local)) || low.member == nil:
		return
	case loads[0].Suspended:
	case len(local)-low.count >= minImbalance:
		list = list[:min(1, len(list))]
	default:
		return
	}
	for i, moved := range s.moveInstances(name, list, loads) {
		if moved {
			m.countAtMove, m.stillHere, m.movedAt = len(local), len(local), s.now()
		} else if list[i].immovable != awaitsReply {
			m.tried[list[i].id] = s.now()
		}
	}
}

// moveInstances sends each instance to the member that then has the fewest, and reports which ones were moved.
func (s *Service) moveInstances(name string, list []*instance, loads []load) []bool {
	var moves sync.WaitGroup
	defer moves.Wait()
	moved := make([]bool, len(list))
	for i, in := range list {
		target, _ := extremes(loads)
		loads[slices.Index(loads, target)].count++
		moves.Go(func() {
			if moved[i] = s.opt.Clients.Move(in.id, target.Name); moved[i] {
				s.counters.moved.Add(1)
				s.qm.Log().Info().Str(obs.FieldAMQ, "AMQ9870I").Str("application", name).Str("target", target.Name).
					Msgf("an instance of application %q was asked to reconnect to %s", name, target.Name)
			}
		})
	}
	return moved
}

// reportReturns logs once that instances of an application come back.
func (s *Service) reportReturns(name string, local []*instance, m *clientMover) {
	if !m.warned && slices.ContainsFunc(local, func(in *instance) bool { return in.immovable == cameBack }) {
		m.warned = true
		s.qm.Log().Warn().Str(obs.FieldAMQ, "AMQ9871W").Str("application", name).
			Msgf("an instance of application %q came back after it was moved, and is left on this queue manager", name)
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
