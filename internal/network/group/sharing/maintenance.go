package sharing

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

const (
	maintenanceInterval = 500 * time.Millisecond
	compactInterval     = 30 * time.Second       // also the history that lagging views can rely on
	loadAllowance       = 100 * time.Microsecond // further history per message
	defragmentInterval  = 10 * time.Second
	maintenanceLimit    = 2 * time.Minute
)

// maintenance frees the space of deleted messages, which etcd keeps until its history is compacted.
type maintenance struct {
	*Member
	compactTo                  int64
	compacted, defragmented    time.Time
	alarmLogged, failureLogged time.Time
}

func (m *Member) runMaintenance() {
	job := maintenance{Member: m}
	var warned time.Time
	for ; m.ctx.Err() == nil; Sleep(m.ctx, maintenanceInterval) {
		_, err := call(m, maintenanceLimit, func(ctx context.Context, c *clientv3.Client) (any, error) { return nil, job.run(ctx, c) })
		if Denied(err) && m.since(warned) > time.Hour {
			warned = m.now()
			m.opt.Log.Warn().Err(err).Msg("cannot measure or compact the group's store; grant this etcd user the root role")
		}
	}
}

func (j *maintenance) run(ctx context.Context, c *clientv3.Client) error {
	usage, err := j.store.Usage(ctx)
	if err != nil {
		return err
	}
	var s space
	var garbage bool
	j.locked(func() {
		j.space.Usage, j.space.recent = usage, [2]int64{0, j.space.recent[0]}
		s, j.space.refused = j.space, false
		garbage = usage.embedded() && usage.InUse > worthFreeing+8*j.stored
	})
	full := s.refused || s.Alarm || s.bloated() || s.InUse > s.ceiling()
	if j.compactionDue(&s, full, garbage) {
		if err := j.compact(ctx, c, s.Revision); err != nil {
			return err
		}
	}
	if full || garbage && j.Available() == nil {
		j.touch()
	}
	return j.shrink(ctx, c, &s)
}

// touch causes a write, because etcd counts freed pages only after further writes.
// It must not wait: a full store refuses the write until maintenance has freed space.
func (j *maintenance) touch() { j.locked(j.queueEmptyRequest) }

// queueEmptyRequest causes a transaction, unless one is due or the store is full. The lock is held.
func (m *Member) queueEmptyRequest() {
	if len(m.waiting) == 0 && !m.space.Alarm {
		m.waiting = append(m.waiting, &request{done: make(Signal)})
	}
	m.wakeLane.Raise()
}

// compactionDue shortens the history as the store fills, but keeps enough of it for a member to load its view.
func (j *maintenance) compactionDue(s *space, full, garbage bool) bool {
	var history time.Duration
	switch {
	case !s.Alarm && (j.Available() != nil || len(j.Entries(holds)) > 0), !full && !j.Leads():
		return false
	case full:
	case garbage, s.InUse > s.ceiling()/2:
		history = compactInterval / 6
	default:
		history = compactInterval
	}
	j.locked(func() {
		for _, q := range j.queues {
			history += time.Duration(len(q.messages)) * loadAllowance
		}
	})
	return j.since(j.compacted) > history
}

// compact discards the history before the previous call.
func (j *maintenance) compact(ctx context.Context, c *clientv3.Client, current int64) error {
	revision := j.compactTo
	j.compactTo, j.compacted = current, j.now()
	if revision == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, j.attemptLimit())
	defer cancel()
	if _, err := c.Compact(ctx, revision); !errors.Is(err, rpctypes.ErrCompacted) {
		return err
	}
	return nil
}

// shrink defragments a file that is near the quota or mostly empty, and clears NOSPACE once there is space.
func (j *maintenance) shrink(ctx context.Context, c *clientv3.Client, s *space) error {
	if (s.sparse() || s.bloated() && (s.Alarm || s.InUse < s.ceiling())) && j.since(j.defragmented) > defragmentInterval {
		return j.defragment(s.Alarm)
	}
	if !s.Alarm || s.bloated() {
		return nil
	}
	list, err := c.AlarmList(ctx)
	if err != nil {
		return err
	}
	for _, alarm := range list.Alarms {
		if alarm.Alarm == etcdserverpb.AlarmType_NOSPACE {
			if _, err := c.AlarmDisarm(ctx, (*clientv3.AlarmMember)(alarm)); err != nil {
				return err
			}
			j.logAlarm(s, alarm.MemberID)
		}
	}
	return nil
}

// logAlarm names the node of an external etcd that raised an alarm, because the member may have no way to shrink it.
func (j *maintenance) logAlarm(s *space, node uint64) {
	if s.embedded() || j.since(j.alarmLogged) < time.Minute {
		return
	}
	j.alarmLogged = j.now()
	j.opt.Log.Warn().Msgf("etcd node %x had reached its quota, and its alarm is now cleared; if this recurs, defragment that node, "+
		"and check that it is among the group's endpoints and has the same quota as the others", node)
}

// defragment takes turns with the other members, because a node does not answer meanwhile. During an alarm none can write anyway.
func (j *maintenance) defragment(alarm bool) error {
	if !alarm {
		lease, err := call(j.Member, j.attemptLimit(), j.takeTurn)
		if lease != 0 {
			defer call(j.Member, j.attemptLimit(), func(ctx context.Context, c *clientv3.Client) (any, error) { return c.Revoke(ctx, lease) })
		}
		if err != nil {
			return err
		}
	}
	defer func() { j.defragmented = j.now() }()
	// The node carries on if this member fails over meanwhile, so the turn must outlast the client.
	ctx, cancel := context.WithTimeout(j.ctx, maintenanceLimit)
	defer cancel()
	err := j.store.Defragment(ctx)
	if err != nil && j.ctx.Err() == nil && j.since(j.failureLogged) >= time.Minute {
		j.failureLogged = j.now()
		j.opt.Log.Warn().Err(err).Msg("cannot defragment the group's store, which refuses puts while a node's file is near its quota; " +
			"check that the node is running and has free disk space")
	}
	return err
}

func (j *maintenance) takeTurn(ctx context.Context, c *clientv3.Client) (clientv3.LeaseID, error) {
	lease, err := c.Grant(ctx, int64(maintenanceLimit/time.Second))
	if err != nil {
		return 0, err
	}
	turn := string(j.keys) + "defragmenting"
	resp, err := c.Txn(ctx).If(unchanged(turn, 0)).Then(clientv3.OpPut(turn, j.opt.Name, clientv3.WithLease(lease.ID))).Commit()
	if err == nil && !resp.Succeeded {
		err = backend.ErrInUse
	}
	return lease.ID, err
}
