package replica

import (
	"cmp"
	"context"
	"math"
	"sync/atomic"

	"go.etcd.io/raft/v3"
)

// Raft stops the writes of a former leader, but not its reads. So the active instance serves only while a majority has recently
// confirmed it. The lease runs for 0.8 of the timeout from the request, and an instance that has answered refuses to vote for 0.9 of it.
// The difference allows for clocks that run at different rates. The lease also runs while the machine is suspended.

const (
	leaseTenths  = 8
	noVoteTenths = 9

	// transferContext marks Raft's vote requests that the leader has asked for. It has given up its lease by then.
	transferContext = "CampaignTransfer"
)

type lease struct {
	until   atomic.Int64 // Node.leaseTime
	ended   atomic.Bool
	changed atomic.Pointer[chan struct{}] // closed and replaced at each change
}

func (l *lease) init() {
	l.until.Store(math.MinInt64)
	l.changed.Store(new(make(chan struct{})))
}

func (l *lease) set(until int64) {
	l.until.Store(until)
	close(*l.changed.Swap(new(make(chan struct{}))))
}

// end gives the lease up for good.
func (l *lease) end() {
	l.ended.Store(true)
	l.set(math.MinInt64)
}

func (n *Node) tenthsOfTimeout(tenths int64) int64 {
	_, timeout := n.cfg.heartbeat()
	return int64(timeout) / 10 * tenths
}

func (n *Node) leaseTime() int64 {
	if n.cfg.uptime != nil {
		return n.cfg.uptime()
	}
	return n.now()
}

func (n *Node) requestLease() { n.raft.ReadIndex(le.AppendUint64(nil, uint64(n.leaseTime()))) }

func (n *Node) renewLease(confirmed raft.ReadState) {
	if !n.lease.ended.Load() {
		n.lease.set(int64(le.Uint64(confirmed.RequestCtx)) + n.leaseLength())
	}
}

// leaseLength uses the shortest timeout in the group, because each instance refuses to vote only for its own.
func (n *Node) leaseLength() int64 {
	length := n.tenthsOfTimeout(leaseTenths)
	for _, name := range n.net.names {
		if r, _ := n.net.reportOf(name); r.Timeout > 0 {
			length = min(length, r.Timeout/10*leaseTenths)
		}
	}
	return length
}

// leaderMayHaveLease reports whether a lease may rest on this instance's answer. Raft has the same rule, but forgets it in a restart.
func (n *Node) leaderMayHaveLease() bool { return n.now()-n.heardAt < n.tenthsOfTimeout(noVoteTenths) }

// HasLease reports whether no other instance can be active at this moment.
func (n *Node) HasLease() bool {
	until := n.lease.until.Load()
	return n.leaseTime() < until
}

// AwaitLease returns nil when this instance has the lease. If it will not get it again, the result is Err or ErrSteppedDown.
func (n *Node) AwaitLease(ctx context.Context) error {
	for {
		changed := *n.lease.changed.Load()
		if n.HasLease() {
			return nil
		}
		if n.lease.ended.Load() {
			return cmp.Or(n.Err(), ErrSteppedDown)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
