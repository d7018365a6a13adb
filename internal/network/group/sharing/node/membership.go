package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rs/zerolog"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// wantedVoters is 1, 3 or 5. A second voter would make a group of two depend on both members.
func wantedVoters(nodes int) int { return min((nodes-1)|1, 5) }

// admission adds a node without data to the cluster, as a learner, and returns the cluster's description.
// That is empty for a node that has data or founds the group.
func (r *runner) admission(ctx context.Context) (string, error) {
	c := r.config
	if c.hasData() || len(c.peers()) == 0 {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, 3*requestLimit)
	defer cancel()
	if _, err := r.findGroup(ctx); err != nil {
		return "", err
	}
	remote, err := r.connectToOthers(ctx)
	if err != nil {
		return "", cmp.Or(c.checkTLS(ctx, scheme+c.peers()[0]), err)
	}
	defer remote.Close()
	if err := sharing.Enroll(ctx, remote, c.Identity()); err != nil {
		return "", err
	}
	nodes, err := r.addLearner(ctx, remote)
	var cluster []string
	for _, n := range nodes {
		name := fmt.Sprint(n.ID)
		if n.PeerURLs[0] == scheme+c.Advertise {
			name = c.Instance
		}
		cluster = append(cluster, name+"="+n.PeerURLs[0])
	}
	return strings.Join(cluster, ","), err
}

func (r *runner) addLearner(ctx context.Context, remote *clientv3.Client) ([]*etcdserverpb.Member, error) {
	list, err := remote.MemberList(ctx)
	if err != nil {
		return nil, err
	}
	self := scheme + r.config.Advertise
	for _, n := range list.Members {
		if n.Name == "" && n.PeerURLs[0] == self {
			return list.Members, nil
		}
		if n.Name == r.config.Instance { // the node lost its data, and raft forbids reusing its identity
			if _, err := remote.MemberRemove(ctx, n.ID); err != nil {
				return nil, err
			}
		}
	}
	added, err := remote.MemberAddAsLearner(ctx, []string{self})
	if err != nil {
		return nil, err
	}
	return added.Members, nil
}

// followMembership keeps etcd's membership right until the node stops. It reports whether the cluster has removed the node.
func (r *runner) followMembership(ctx context.Context) (removed bool) {
	for s := r.server; ctx.Err() == nil; sharing.Sleep(ctx, superviseInterval) {
		stopped := s.stopped()
		if (stopped || s.self() == nil) && r.confirmRemoved(ctx) {
			return true
		}
		if stopped {
			return false
		}
		if err := errors.Join(r.trackPeers(), r.announceAddress(ctx), r.rebalance(ctx, s)); err != nil {
			r.logf(zerolog.DebugLevel, "a change of the group's membership will be retried: %v", err)
		}
	}
	return false
}

// trackPeers keeps the saved addresses current.
func (r *runner) trackPeers() (err error) {
	var others []string
	for _, n := range r.server.Cluster().Members() {
		if n.ID != r.server.MemberID() && addressOf(n) != r.config.Advertise {
			others = append(others, addressOf(n))
		}
	}
	if len(others) > 0 && !slices.Equal(others, r.server.savedPeers) {
		if err = r.config.savePeers(others); err == nil {
			r.server.savedPeers = others
		}
	}
	return err
}

// announceAddress tells the cluster of an edited address. Raft works meanwhile over the connections that this node opens.
func (r *runner) announceAddress(ctx context.Context) error {
	self := r.server.self()
	if self == nil || addressOf(self) == r.config.Advertise {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	self.PeerURLs = []string{scheme + r.config.Advertise}
	// A node that needs a snapshot cannot apply its own proposal before the leader has the address, but the others can.
	_, err := r.server.UpdateMember(ctx, *self)
	if err == nil {
		r.logf(zerolog.InfoLevel, "group %s now reaches this member at %s", r.config.Group, r.config.Advertise)
	}
	return err
}

func (r *runner) confirmRemoved(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*requestLimit)
	defer cancel()
	c := r.config
	remote, err := c.connect(ctx, c.votersOf(ctx, c.askAll(ctx, c.peers())))
	if err != nil {
		return false
	}
	defer remote.Close()
	list, err := remote.MemberList(ctx)
	return err == nil && list.Header.ClusterId == uint64(r.server.Cluster().ID()) &&
		!slices.ContainsFunc(list.Members, func(m *etcdserverpb.Member) bool { return m.ID == uint64(r.server.MemberID()) })
}

// rebalance makes one change to etcd's membership, if this node is the leader and one is due.
func (r *runner) rebalance(ctx context.Context, s *server) error {
	nodes := slices.DeleteFunc(s.Cluster().Members(), func(n *membership.Member) bool { return n.Name == "" && n.IsLearner })
	if s.Leader() != s.MemberID() || len(nodes) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*requestLimit)
	defer cancel()
	roster, evicted, err := sharing.Instances(ctx, s.client, r.config.Group)
	if err != nil {
		return err
	}
	slices.SortFunc(nodes, func(a, b *membership.Member) int { return slices.Index(roster, a.Name) - slices.Index(roster, b.Name) })
	voters := len(voterURLs(nodes))
	switch i := slices.IndexFunc(nodes, func(n *membership.Member) bool { return slices.Contains(evicted, n.Name) }); {
	case i >= 0:
		return r.remove(ctx, s, nodes[i], nodes)
	case len(nodes) == 2 && voters == 2 && len(roster) == 2: // a third member may be fetching a new copy
		return r.remove(ctx, s, nodes[1], nodes) // etcd cannot demote; the node rejoins as a learner
	case voters < wantedVoters(len(nodes)):
		if _, learners := r.reachable(ctx, nodes); len(learners) > voters%2 {
			_, err = s.PromoteMember(ctx, uint64(learners[0].ID))
		}
	}
	return err
}

// remove takes a node out of the cluster if the rest has a quorum. The leader first hands over to another.
func (r *runner) remove(ctx context.Context, s *server, node *membership.Member, nodes []*membership.Member) (err error) {
	rest := slices.DeleteFunc(slices.Clone(nodes), func(n *membership.Member) bool { return n == node })
	voters, learners := r.reachable(ctx, rest)
	switch quorum := 2*len(voters) > len(voterURLs(rest)); {
	case quorum && node.ID == s.MemberID():
		err = s.MoveLeader(ctx, uint64(node.ID), uint64(voters[0].ID))
	case quorum:
		_, err = s.RemoveMember(ctx, uint64(node.ID))
	case len(learners) > 0:
		_, err = s.PromoteMember(ctx, uint64(learners[0].ID))
	}
	return err
}

func (r *runner) reachable(ctx context.Context, nodes []*membership.Member) (voters, learners []*membership.Member) {
	for _, n := range nodes {
		switch _, err := r.config.listNodes(ctx, addressOf(n)); {
		case err != nil:
		case n.IsLearner:
			learners = append(learners, n)
		default:
			voters = append(voters, n)
		}
	}
	return voters, learners
}
