package group

import (
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// Samples is the obs.Source of the group.
func (s *Service) Samples(emit func(obs.Sample)) {
	sample := func(name, help string, counter bool, value float64) {
		emit(obs.Sample{Name: "qmgrd_" + name, Help: help, Counter: counter, Value: value,
			Labels: []string{"qmgr", "qsg"}, Values: []string{s.config.Member, s.config.Group}})
	}
	gauge := func(name, help string, value int64) { sample(name, help, false, float64(value)) }
	counter := func(name, help string, value uint64) { sample(name, help, true, float64(value)) }

	stats := s.Stats()
	if !s.config.External() {
		s.nodeGauges(gauge)
	}
	gauge("qsg_available", "Whether this member can use shared queues.", oneIf(s.Usable() == nil))
	gauge("qsg_members", "Members of the group.", int64(len(s.members())))
	gauge("qsg_members_active", "Members that hold a lease.", int64(len(s.Entries(sharing.Active))))
	gauge("qsg_view_revision", "Last etcd revision that this member has applied.", stats.Revision)
	gauge("qsg_store_used_bytes", "Space in use in the group's store.", stats.Used)
	gauge("qsg_store_ceiling_bytes", "Space in use at which puts are refused.", stats.Ceiling)
	counter("qsg_proposals_total", "etcd transactions answered, including those that had to be rebuilt.", stats.Proposals)
	counter("qsg_transactions_total", "etcd transactions committed.", stats.Transactions)
	counter("qsg_requests_total", "Commits, claims and releases in those transactions.", stats.Requests)
	counter("qsg_claims_lost_total", "Claims that another member won.", stats.ClaimsLost)
	counter("qsg_leases_lost_total", "Times that this member's lease expired.", stats.FencesLost)
	counter("qsg_recovered_gets_total", "Uncommitted gets of failed members that this member tried to back out.", stats.Recovered)
	counter("igq_delivered_total", "Messages that the intra-group queuing agent delivered.", s.agent.Delivered.Load())
	counter("igq_undelivered_total", "Messages that the agent dead-lettered or discarded.", s.agent.Undelivered.Load())
	counter("igq_direct_unanswered_total", "Messages whose direct delivery got no answer in time.", s.sender.Unanswered.Load())
	gauge("igq_retries", "Consecutive failed attempts of the agent.", s.agent.Retries.Load())
	s.sentSamples(emit)
}

func (s *Service) sentSamples(emit func(obs.Sample)) {
	for _, sent := range s.Sent() {
		count := func(path string, n uint64) {
			emit(obs.Sample{Name: "qmgrd_qsg_sent_total", Help: "Messages that this member sent to another, by path.", Counter: true,
				Value: float64(n), Labels: []string{"qmgr", "qsg", "member", "path"},
				Values: []string{s.config.Member, s.config.Group, sent.Member, path}})
		}
		count(backend.PathDirect, sent.Direct)
		count(backend.PathEtcd, sent.Etcd)
		count(backend.PathChannel, sent.Channel)
	}
}

func (s *Service) nodeGauges(gauge func(name, help string, value int64)) {
	roles := s.store.Roles()
	voters, active := s.countVoters()
	gauge("qsg_node_healthy", "Whether this member's etcd node runs, on a sound copy and with free disk space.", oneIf(s.store.Problem() == nil))
	gauge("qsg_voter", "Whether this member votes.", oneIf(roles[s.config.Instance].Votes))
	gauge("qsg_leader", "Whether this member leads.", oneIf(roles[s.config.Instance].Leads))
	gauge("qsg_voters", "Members that vote.", voters)
	gauge("qsg_voters_active", "Members that vote and hold a lease.", active)
}

func (s *Service) countVoters() (voters, active int64) {
	roles := s.store.Roles()
	for _, role := range roles {
		voters += oneIf(role.Votes)
	}
	for name := range s.Entries(sharing.Active) {
		active += oneIf(roles[s.Entry(sharing.Roster, name).Value].Votes)
	}
	return voters, active
}

func oneIf(condition bool) int64 {
	if condition {
		return 1
	}
	return 0
}
