package igq

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const (
	// retryInterval follows a message that can be neither delivered nor dead-lettered. It is short because all messages for this member
	// wait meanwhile, and no signal says that a queue has drained. A change to a queue or to the queue manager ends the wait early.
	retryInterval = 3 * time.Second

	startInterval  = 20 * time.Millisecond
	outageInterval = 250 * time.Millisecond
	idleInterval   = 5 * time.Second
)

// Agent moves this member's messages from the shared transmission queue to their destinations. It is a qmgr.Component.
type Agent struct {
	Delivered, Undelivered atomic.Uint64
	Retries                atomic.Int64

	group          Group
	sharing        *sharing.Member
	user           string
	configured     func() bool
	manager        *qmgr.Manager
	turn           chan struct{} // full while conn, batchLimit, undecided, refused, full and stranded are in use
	conn           *qmgr.Conn
	batchLimit     uint64
	undecided      *backend.Pending // the last commit, if it gave 2549
	refused        mqi.ID           // the MsgId, on the transmission queue, of the last message that a destination has refused
	full           mover.Blockages
	stranded       map[string]string      // by removed member, the cause that was last logged
	obstacle       atomic.Pointer[string] // see Obstacle
	arrived, retry sharing.Signal
	cancel         context.CancelFunc
	wg             sync.WaitGroup
}

// NewAgent returns an agent that runs as the queue manager's user.
func NewAgent(g Group, m *sharing.Member, o *qmgr.Options) *Agent {
	return &Agent{group: g, sharing: m, turn: make(chan struct{}, 1), user: o.User, configured: o.Configured, batchLimit: batchMessages,
		stranded: map[string]string{}, arrived: sharing.NewSignal(), retry: sharing.NewSignal()}
}

// Wake tells the agent that a message may have arrived.
func (a *Agent) Wake() { a.arrived.Raise() }

// Retry tells the agent that the cause of a failure may be gone.
func (a *Agent) Retry() { a.retry.Raise() }

// Obstacle returns why the agent's last attempt has failed, or "" if a message has moved since then or none waits.
func (a *Agent) Obstacle() string {
	if why := a.obstacle.Load(); why != nil {
		return *why
	}
	return ""
}

// Start implements qmgr.Component.
func (a *Agent) Start(ctx context.Context, m *qmgr.Manager) error {
	a.manager = m
	ctx, a.cancel = context.WithCancel(context.WithoutCancel(ctx))
	a.wg.Go(func() { a.run(ctx) })
	a.wg.Go(func() {
		if err := a.group.ServeLinks(ctx, func(conn net.Conn) { a.serveLink(ctx, conn) }); err != nil {
			m.Log().Warn().Err(err).Msg("direct delivery to this member is not possible; its intra-group messages go through etcd")
		}
	})
	return nil
}

// Stop implements qmgr.Component.
func (a *Agent) Stop(context.Context, store.StopMode) {
	a.cancel()
	a.wg.Wait()
}

func (a *Agent) run(ctx context.Context) {
	defer a.disconnect()
	// The start-up scripts may define the destinations of waiting messages, or restrict access to them.
	for a.configured != nil && !a.configured() && ctx.Err() == nil {
		sharing.Sleep(ctx, startInterval)
	}
	for logged := ""; ctx.Err() == nil; {
		a.turn <- struct{}{}
		err := a.drain(ctx, time.Time{})
		a.noteObstacle(err)
		a.endTurn()
		switch class := mover.ClassOf(err); {
		case err == nil:
			logged = ""
			a.Retries.Store(0)
			a.arrived.Wait(ctx, idleInterval)
		case errors.Is(err, errCongested):
			sharing.Sleep(ctx, mover.DrainInterval)
		case class.MustWait():
			a.disconnect()
			sharing.Sleep(ctx, outageInterval)
		default:
			if err.Error() != logged {
				logged = err.Error()
				a.manager.Log().Error().Str(obs.FieldAMQ, "AMQ8598E").Err(err).
					Msgf("the intra-group queuing agent is retrying; its messages stay on %s", xmitq.IGQQueue)
			}
			a.Retries.Add(1)
			interval := retryInterval
			if class == mover.NoStorage { // nothing signals that space is free again
				a.disconnect()
				interval = outageInterval
			}
			a.retry.Wait(ctx, interval)
		}
	}
}

// noteObstacle records the result of an attempt.
func (a *Agent) noteObstacle(err error) {
	if err == nil {
		a.obstacle.Store(nil)
		return
	}
	a.obstacle.Store(new(err.Error()))
}

func (a *Agent) endTurn() { <-a.turn }

func (a *Agent) disconnect() {
	a.turn <- struct{}{}
	defer a.endTurn()
	if a.conn != nil {
		a.conn.Break()
		a.conn = nil
	}
}

// drain delivers what is waiting. The queue is open only meanwhile, so that operators can clear or delete it.
// For a frame, until is set: drain then returns nil only if it has found none of this member's messages left by that time.
func (a *Agent) drain(ctx context.Context, until time.Time) (err error) {
	o, forFrame := a.manager.Lookup(qmgr.ClassQueue, xmitq.IGQQueue), !until.IsZero()
	if o == nil && forFrame {
		return sharing.ErrFrameRefused
	}
	if o == nil {
		return nil
	}
	if d := o.Def(); !qmgr.IsShared(d) || d.Get("USAGE") != "XMITQ" {
		return errors.New("the queue must have QSGDISP(SHARED) and USAGE(XMITQ)")
	}
	if a.awaitsOutcome() {
		return mqi.E("MQGET", xmitq.IGQQueue, mqi.MQRC_CF_NOT_AVAILABLE)
	}
	if a.conn == nil {
		options := qmgr.ConnectOptions{ApplName: "IGQ agent", ApplType: mqi.MQAT_QMGR, Caller: qmgr.CallerIGQAgent, WaitsFor: a.waitsFor}
		if a.conn, err = a.manager.Connect(ctx, auth.System(a.user), options); err != nil {
			return err
		}
	}
	source, err := a.conn.Open(ctx, &mqi.OD{Version: 1, ObjectType: mqi.MQOT_Q, ObjectName: xmitq.IGQQueue}, mqi.MQOO_INPUT_SHARED)
	if err != nil {
		return err
	}
	defer a.conn.Close(ctx, source, mqi.MQCO_NONE)
	if forFrame {
		return a.catchUp(ctx, source, until)
	}
	removed, _ := a.group.Removed()
	for i := 0; i < len(removed) && a.sharing.Leads(); i++ {
		a.deadLetterAll(ctx, source, removed[i])
		if a.awaitsOutcome() {
			return mqi.E("MQCMIT", xmitq.IGQQueue, mqi.MQRC_CF_NOT_AVAILABLE)
		}
	}
	return a.moveAll(ctx, source, a.manager.Name())
}

// deadLetterAll takes the messages for a removed member. If they must stay, it logs why once, because they must not hold up
// this member's own.
func (a *Agent) deadLetterAll(ctx context.Context, source qmgr.Handle, member string) {
	err := a.moveAll(ctx, source, member)
	if err == nil {
		delete(a.stranded, member)
		return
	}
	obstacle := cmp.Or(diagnosis.DeadLetterObstacle(a.manager), "the dead-letter queue does not accept them")
	if !errors.Is(err, errNotDeadLettered) || mover.ClassOf(err).MustWait() || a.stranded[member] == obstacle {
		return
	}
	a.stranded[member] = obstacle
	a.manager.Log().Error().Str(obs.FieldAMQ, "AMQ8598E").Err(err).Str("member", member).
		Msgf("the messages for the removed member %s stay on %s: %s", member, xmitq.IGQQueue, obstacle)
}

// awaitsOutcome reports whether an earlier batch is incomplete, so that later messages could overtake it.
func (a *Agent) awaitsOutcome() bool {
	if a.undecided != nil {
		select {
		case <-a.undecided.Completed:
			a.undecided = nil
		default:
		}
	}
	return a.undecided != nil
}

func (a *Agent) moveAll(ctx context.Context, source qmgr.Handle, member string) error {
	for ctx.Err() == nil {
		b := batch{Agent: a, source: source, member: member}
		if err := b.run(ctx); err != nil || b.empty {
			return err
		}
	}
	return nil
}

func (a *Agent) catchUp(ctx context.Context, source qmgr.Handle, until time.Time) error {
	for {
		b := batch{Agent: a, source: source, member: a.manager.Name()}
		switch err := b.run(ctx); {
		case err != nil:
			return err
		case b.delivered+b.undelivered > 0 && a.manager.Clock().Now().After(until):
			return errLate
		case b.empty:
			return nil
		}
	}
}
