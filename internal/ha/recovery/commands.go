package recovery

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

// catchUpWait is how long a switch waits for the backlog to shrink.
const catchUpWait = 30 * time.Second

// Refusal is the error of a command that has changed nothing.
type Refusal struct{ error }

func refusef(format string, a ...any) error { return Refusal{fmt.Errorf(format, a...)} }

var errNotLeader = refusef("this instance does not lead its group; dspmq -o nativeha -x shows which one does")

// exclusively runs one command at a time, on a leader.
func (l *Link) exclusively(command func() error) error {
	if l.record.Load() == nil {
		return errNotLeader
	}
	if l.command.Swap(true) {
		return refusef("another recovery command is running")
	}
	defer l.command.Store(false)
	return command()
}

func (l *Link) requireStatus(want string) error {
	switch s := l.Status(); {
	case s.Status == NotReady && want == Normal:
		return refusef("%s", s.Problem)
	case s.Status != want:
		return refusef("replication with group %s has status %s, and this command needs %s", l.cfg.Peer, s.Status, want)
	}
	return nil
}

// Switch starts a planned switch, from either side. It passes the earlier status to accepted, for which the restart waits.
func (l *Link) Switch(ctx context.Context, accepted func(before Status)) error {
	return l.exclusively(func() (err error) {
		var before Status
		for began := l.clk.Now(); l.clk.Now().Sub(began) < catchUpWait; {
			before = l.Status()
			hasLive := before.Local.Role == history.Live || before.Remote.Role == history.Live
			if before.Status != Synchronizing || !hasLive || !clock.Sleep(ctx, l.clk, tick) {
				break
			}
		}
		c := l.connected()
		if err := l.requireStatus(Normal); err != nil {
			return err
		}
		if before.Local.Role == history.Live || c == nil {
			err = l.call(ctx, l.handOver)
		} else {
			_, err = c.ask(ctx, frameSwitch)
		}
		if err == nil {
			accepted(before)
		}
		return err
	})
}

func (l *Link) handOver() error {
	if err := l.recordEditedRole(); err != nil {
		return err
	}
	if l.stored.Role != history.Live || !l.started || l.leaving {
		return refusef("group %s is not serving, or is already stopping", l.cfg.Name)
	}
	if err := l.requireStatus(Normal); err != nil {
		return err
	}
	if needed, room := l.lead.Log.SpaceToHandOver(), l.conn.Load().latest.Load().Room; needed > room {
		return refusef("group %s lacks %d MB for the NPMCLASS(HIGH) messages; add space there, or consume them first", l.cfg.Peer, (needed-room)/1e6+1)
	}
	l.handingOver = true
	l.leave()
	return nil
}

func (l *Link) otherIsLive() error {
	if c := l.connected(); c != nil && c.latest.Load().Serving {
		return refusef("group %s is connected and live; use qmgrd recovery switch, or stop it first and wait for the status Disconnected", l.cfg.Peer)
	}
	return nil
}

// Failover forces this group live. It returns the status before that.
func (l *Link) Failover(ctx context.Context) (before Status, err error) {
	force := func() error {
		if err := l.recordEditedRole(); err != nil {
			return err
		}
		next, err := l.stored.Force(l.heard, l.moment())
		if err := cmp.Or(err, l.otherIsLive(), l.requireIdle()); err != nil {
			return Refusal{err}
		}
		if c := l.connected(); c != nil && c.latest.Load().State.Role == history.PendingRecovery &&
			!c.partitioned.Load() && l.lacking.Load() == 0 && (l.follower != nil || l.stored.Follows(c.first.State)) {
			return refusef("group %s is handing over; this group goes live when everything has arrived", l.cfg.Peer)
		}
		before = l.Status()
		return l.change(next)
	}
	err = l.exclusively(func() error {
		if err := l.otherIsLive(); err != nil { // without waiting for a rebase
			return err
		}
		return l.call(ctx, force)
	})
	return before, err
}

func (l *Link) requireIdle() error {
	if l.started {
		return refusef("this instance is still stopping its queue manager; try again")
	}
	return nil
}

// Divergence is what the export of a partitioned group needs.
type Divergence struct {
	Token string `json:"token"` // identifies the local data
	List  []byte `json:"list"`  // of the messages that the other group had at its forced takeover; see ParseList

	// The other group has had the messages that are in Common, which is a list too, or that were put before the Unix millisecond
	// CommonBefore. At most one is set, and only if this group's own work began from data that the other group has had.
	HasCommon    bool   `json:"hasCommon,omitempty"` // Common is set, even if it is empty
	Common       []byte `json:"common,omitempty"`
	CommonBefore int64  `json:"commonBefore,omitempty"`
}

// Uncompared reports that nothing tells which messages the other group has had, as after a takeover on a full disk.
func (d Divergence) Uncompared() bool { return len(d.List) == 0 && !d.HasCommon && d.CommonBefore == 0 }

func (l *Link) rejoined() (next history.State, token string, err error) {
	next, err = l.stored.Rejoin(l.heard)
	if err := cmp.Or(l.requireStatus(Partitioned), err, l.requireIdle()); err != nil {
		return next, "", Refusal{err}
	}
	return next, fmt.Sprintf("%x", encode(l.stored.Position)), nil
}

// Diverged is the first step of a rejoin. The caller then exports a Snapshot, and calls Rejoin.
func (l *Link) Diverged(ctx context.Context) (d Divergence, err error) {
	err = l.exclusively(func() error {
		c := l.connected()
		if err := l.requireStatus(Partitioned); err != nil || c == nil {
			return cmp.Or(err, refusef("the groups have only just connected; try again"))
		}
		err := l.call(ctx, func() (err error) {
			_, d.Token, err = l.rejoined()
			return err
		})
		if err == nil {
			d.List, err = c.ask(ctx, frameList)
		}
		if err == nil {
			err = l.call(ctx, func() error { return l.describeCommonData(&d) })
		}
		return err
	})
	return d, err
}

// Rejoin lets a copy from the other group replace the data that was exported.
func (l *Link) Rejoin(ctx context.Context, exported string) error {
	return l.exclusively(func() error {
		return l.call(ctx, func() error {
			next, token, err := l.rejoined()
			if err != nil {
				return err
			}
			if token != exported {
				return refusef("this group's data has changed since the export; run the command again")
			}
			return l.change(next)
		})
	})
}

// Snapshot implements store.Snapshotter for a leader that does not serve.
func (l *Link) Snapshot(ctx context.Context) (*store.Snapshot, error) {
	rebases := l.rebases.Load()
	switch r := l.record.Load(); {
	case r == nil:
		return nil, errNotLeader
	case r.Empty():
		return nil, refusef("this group has never received the data")
	case r.Loading:
		return nil, Refusal{errLoading}
	}
	snapshot, err := l.lead.Store.(store.Snapshotter).Snapshot(ctx)
	if err == nil && (RequireWhole(l.lead.Store) != nil || l.rebases.Load() != rebases) {
		snapshot.Close()
		return nil, Refusal{errLoading}
	}
	return snapshot, err
}

// AfterForcedSwitch calls hold at each start of the queue manager after a forced switch, until it has succeeded once.
func (l *Link) AfterForcedSwitch(ctx context.Context, hold func() error) error {
	if r := l.record.Load(); r == nil || !r.Hold {
		return nil
	}
	if err := hold(); err != nil {
		return err
	}
	return l.call(ctx, func() error {
		next := l.stored
		next.Hold = false
		return l.commit(&store.Tx{}, next)
	})
}
