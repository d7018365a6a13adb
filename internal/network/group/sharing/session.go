package sharing

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/version"
)

const (
	retryPause = 100 * time.Millisecond
	maxWait    = 30 * time.Second // of a caller, while etcd answers but does not finish its request

	maxRevokeWait = 5 * time.Second // of a member that stops
)

var errRewound = errors.New("etcd was emptied or restored to an earlier state; restart this queue manager")

// session is the member's current registration with the group.
type session struct {
	fence     int64 // revision of the member's Active key; 0 while it is not joined
	lease     clientv3.LeaseID
	contact   time.Time // when a quorum last answered
	confirmed int64     // clock.Uptime when the last successful probe was sent, or 0
	problem   error     // why the last join or heartbeat failed
}

func (m *Member) attemptLimit() time.Duration { return max(m.opt.Lease/5, time.Second) }

// Available returns why the group cannot be used: for example, a probe has failed and the last contact is half a lease old.
func (m *Member) Available() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.ctx.Err() != nil:
		return backend.ErrUnavailable
	case m.space.Alarm:
		return backend.ErrStoreFull
	case m.fence != 0 && m.revision >= m.fence && (m.problem == nil || m.since(m.contact) < m.opt.Lease/2):
		return nil
	case m.problem == nil:
		return backend.ErrUnavailable
	case errors.Is(m.problem, backend.ErrEvicted):
		return m.problem
	case Denied(m.problem):
		return fmt.Errorf("%w: %v", backend.ErrDenied, m.problem)
	}
	return fmt.Errorf("%w: %v", backend.ErrUnavailable, m.problem)
}

// Ping succeeds if a quorum answers.
func Ping(ctx context.Context, c clientv3.KV, group string) error {
	_, err := c.Get(ctx, keysOf(group).key(meta, "format"))
	return err
}

// explain adds the cause to an error that means that there is no quorum, or that a failover ended the request.
func explain(err error) error {
	switch err {
	case context.DeadlineExceeded, rpctypes.ErrNoLeader:
		return NoQuorum(err)
	case context.Canceled:
		return errors.New("the connection to etcd was replaced")
	}
	return err
}

// NoQuorum describes a request that etcd did not answer.
func NoQuorum(err error) error {
	return fmt.Errorf("no answer from a quorum of etcd nodes (%w); check that most of them are running and reachable", err)
}

// Denied reports whether etcd refused the credentials.
func Denied(err error) bool {
	return errors.Is(err, rpctypes.ErrPermissionDenied) || errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrUserEmpty)
}

func (m *Member) currentFence() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.fence
}

// join registers the member under a new fence and returns the version of its lane key.
// A starting process replaces its predecessor; a rejoining one yields to a successor.
func (m *Member) join(ctx context.Context, c *clientv3.Client) (int64, error) {
	seen := m.Stats().Revision
	if err := Enroll(ctx, c, m.opt.Identity); err != nil {
		return 0, err
	}
	active := m.keys.key(Active, m.opt.Name)
	before, err := c.Txn(ctx).Then(clientv3.OpGet(active), clientv3.OpGet(m.keys.key(Active, ""), clientv3.WithPrefix()),
		clientv3.OpGet(m.keys.key(m.releaseProof(), ""), clientv3.WithPrefix())).Commit()
	if err != nil {
		return 0, err
	}
	old := entryAt(before, 0)
	if old.Revision != 0 && m.lease != 0 && old.Value != m.process {
		return 0, fmt.Errorf("a copy of %s is active in the group", m.opt.Name)
	}
	if err := m.refuseOldMembers(before.Responses[1].GetResponseRange().Kvs, before.Responses[2].GetResponseRange().Kvs); err != nil {
		return 0, err
	}
	lease, err := c.Grant(ctx, int64(m.opt.Lease/time.Second))
	if err != nil {
		return 0, err
	}
	ops := []clientv3.Op{clientv3.OpPut(active, m.process, clientv3.WithLease(lease.ID)), clientv3.OpGet(m.keys.key(lanes, m.opt.Name)),
		clientv3.OpPut(m.keys.key(levels, m.opt.Name), protocolLevel+" "+version.Version, clientv3.WithLease(lease.ID))}
	if m.opt.DeliveryQueue != "" {
		ops = append(ops, clientv3.OpPut(m.keys.key(receipts, m.opt.Name), m.process))
	}
	if m.opt.DeliveryQueue != "" && m.opt.LinkAddress != "" {
		ops = append(ops, clientv3.OpPut(m.keys.key(links, m.opt.Name), m.opt.LinkAddress, clientv3.WithLease(lease.ID)),
			clientv3.OpPut(m.keys.key(synced, m.opt.Name), ""))
	}
	resp, err := c.Txn(ctx).If(unchanged(active, old.Revision), hasValue(m.keys.key(Roster, m.opt.Name), m.opt.Instance)).Then(ops...).Commit()
	if err != nil {
		return 0, err
	}
	if !resp.Succeeded {
		return 0, errors.New("the membership changed during the join")
	}
	if resp.Header.Revision <= seen { // the view would ignore all changes up to its own revision
		return 0, errRewound
	}
	m.locked(func() { m.session = session{fence: resp.Header.Revision, lease: lease.ID, contact: m.now()} })
	return entryAt(resp, 1).version, nil
}

// loseFence ends a session. The lane joins again once its transaction in flight is decided.
func (m *Member) loseFence(fence int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fence == fence {
		m.fence, m.problem = 0, backend.ErrFenced
		m.stats.FencesLost++
		m.wakeLane.Raise()
	}
}

// runHeartbeat renews the lease and restarts a watch that has stalled.
func (m *Member) runHeartbeat() {
	var written, seen int64
	for Sleep(m.ctx, min(m.opt.Lease/8, time.Second)) {
		var s session
		m.locked(func() {
			if m.revision < written && m.revision == seen {
				m.restartWatch.Raise()
			}
			s, seen = m.session, m.revision
		})
		if s.fence == 0 {
			continue
		}
		// An expired lease shows in the probe.
		_, _ = call(m, m.attemptLimit(), func(ctx context.Context, c *clientv3.Client) (*clientv3.LeaseKeepAliveResponse, error) {
			return c.KeepAliveOnce(ctx, s.lease)
		})
		written, _ = m.probe(s.fence)
	}
}

// probe checks that a quorum answers and that the fence stands. It returns the revision of the group's last write.
func (m *Member) probe(fence int64) (int64, error) {
	seen, asked := m.Stats().Revision, clock.Uptime(m.opt.Clock)
	resp, err := call(m, m.attemptLimit(), func(ctx context.Context, c *clientv3.Client) (*clientv3.TxnResponse, error) {
		return c.Txn(ctx).Then(clientv3.OpGet(m.keys.key(Active, m.opt.Name)), clientv3.OpGet(m.keys.key(lanes, ""), clientv3.WithPrefix())).Commit()
	})
	if err != nil {
		m.locked(func() { m.problem = explain(err) })
		return 0, err
	}
	if entryAt(resp, 0).Revision != fence || resp.Header.Revision < seen {
		m.loseFence(fence)
		return 0, backend.ErrFenced
	}
	m.locked(func() { m.contact, m.confirmed, m.problem = m.now(), asked, nil })
	return max(fence, newest(resp.Responses[1].GetResponseRange().Kvs)), nil
}

func unchanged(key string, revision int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(key), "=", revision)
}

func exists(key string) clientv3.Cmp { return clientv3.Compare(clientv3.Version(key), ">", 0) }

func hasValue(key, value string) clientv3.Cmp {
	return clientv3.Compare(clientv3.Value(key), "=", value)
}

// when makes an operation conditional within a larger transaction.
func when(op clientv3.Op, conditions ...clientv3.Cmp) clientv3.Op {
	return clientv3.OpTxn(conditions, []clientv3.Op{op}, nil)
}

// entryAt returns the result of a transaction's nth read; the zero Entry if the key is absent.
func entryAt(resp *clientv3.TxnResponse, n int) Entry {
	if kvs := resp.Responses[n].GetResponseRange().Kvs; len(kvs) > 0 {
		return entryOf(kvs[0])
	}
	return Entry{}
}

// recentlyConfirmed reports whether the lease is sure to last for a while. A suspend of the machine counts against it.
func (m *Member) recentlyConfirmed() bool {
	return m.confirmed != 0 && time.Duration(clock.Uptime(m.opt.Clock)-m.confirmed) <= m.opt.Lease/2
}
