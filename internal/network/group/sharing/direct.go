package sharing

import (
	"maps"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// This file is the sender's use of etcd for direct delivery. See docs/internals/direct-delivery.md.

// outbound is the state of the frames that this member sends.
type outbound struct {
	lastWrite  int64 // revision of the lane's last transaction
	commitTime time.Duration
	refreshed  time.Time         // when commitTime last got a sample, or one was asked for
	unawaited  []*request        // undecided, although their callers have moved on
	sending    map[string]Signal // by target; closed when the frame has its answer or its copies
}

// CommitTime estimates how long etcd takes for a transaction.
func (m *Member) CommitTime() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.commitTime
}

// RefreshCommitTime causes an empty transaction if the estimate is old, because frames cause none. It does not wait.
func (m *Member) RefreshCommitTime() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.since(m.refreshed) > direct.SampleAge {
		m.refreshed = m.now()
		m.queueEmptyRequest()
	}
}

// Outgoing is the one frame that a member may have on its way to a target.
type Outgoing struct {
	direct.Header
	Address string
	member  *Member
	lease   clientv3.LeaseID
}

// BeginFrame returns nil if no frame may be sent now. Otherwise the caller must call End.
func (m *Member) BeginFrame(target string) *Outgoing {
	if m.Available() != nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetDecided()
	active := m.tables[Active][target]
	// The revision must cover every earlier write, so the outcome of all of them must be known.
	if m.fence == 0 || len(m.unawaited) > 0 || m.sending[target] != nil || active.Revision == 0 || m.directMode() == direct.Off {
		return nil
	}
	// The target would refuse the frame. If it has failed instead, the copy would make the reader wait for it.
	if own, others := m.readersOf(m.opt.DeliveryQueue); own != "" || len(others) > 0 {
		return nil
	}
	m.sending[target] = make(Signal)
	return &Outgoing{member: m, lease: m.lease, Address: m.tables[links][target].Value, Header: direct.Header{ID: m.NewID(),
		Sender: m.opt.Name, Target: target, Run: active.Value, Fence: m.fence, Revision: max(m.revision, m.lastWrite, m.fence)}}
}

func (o *outbound) forgetDecided() {
	o.unawaited = slices.DeleteFunc(o.unawaited, func(r *request) bool {
		select {
		case <-r.done:
			return true
		default:
			return false
		}
	})
}

// abandon notes a request for which no caller waits.
func (o *outbound) abandon(r *request) {
	o.forgetDecided()
	o.unawaited = append(o.unawaited, r)
}

// Cut keeps the target from delivering the frame once it has seen any later write of this member. It does not wait: the lane
// keeps the order of its requests, and fails this one only if the fence has gone, which stops the frame too.
func (o *Outgoing) Cut() {
	m := o.member
	key, r := m.keys.key(cuts, Scoped(o.Target, o.Sender)), &request{fence: o.Fence, alone: true, done: make(Signal)}
	r.add(key, clientv3.OpPut(key, "", clientv3.WithLease(o.lease)))
	m.locked(func() {
		m.waiting = append(m.waiting, r)
		m.abandon(r)
	})
	m.wakeLane.Raise()
}

// StoreCopy commits a unit of a frame that is cut. It fails after the end of the frame's fence, for a target that then waits no longer.
func (o *Outgoing) StoreCopy(u backend.Unit, persistent bool) error {
	return o.member.commit(u, o.Label(persistent).String(), o.Fence)
}

// End allows the next frame.
func (o *Outgoing) End() {
	o.member.locked(func() {
		close(o.member.sending[o.Target])
		delete(o.member.sending, o.Target)
	})
}

// awaitFrames waits for the frames that are on their way, so that the member's next write follows their copies.
func (m *Member) awaitFrames() bool {
	var frames []Signal
	m.locked(func() { frames = slices.Collect(maps.Values(m.sending)) })
	for _, ended := range frames {
		select {
		case <-ended:
		case <-m.ctx.Done():
			return false
		}
	}
	return true
}
