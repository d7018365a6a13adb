package recovery

import (
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A group that was handed the role and cannot start its queue manager hands over again. The other group goes live only when that
// record has arrived, as in any planned switch, and this group cannot serve after it.

// maxReasonLen keeps the record small enough for a full disk.
const maxReasonLen = 300

// EndTrial must succeed before the queue manager accepts applications.
func (l *Link) EndTrial(ctx context.Context) error {
	if r := l.record.Load(); r == nil || !r.OnTrial {
		return nil
	}
	return l.call(ctx, func() error {
		next := l.stored
		next.State = next.Admit()
		return l.commit(&store.Tx{}, next)
	})
}

// GiveBack offers the role back to the other group after a failed start. If it returns true, it has called StopServing, and Finish will
// hand over.
func (l *Link) GiveBack(ctx context.Context, cause error) (accepted bool) {
	if r := l.record.Load(); r == nil || !r.OnTrial || !l.cfg.Enabled {
		return false
	}
	err := l.call(ctx, func() error {
		if accepted = l.stored.OnTrial && l.started && !l.leaving; accepted {
			l.handingOver, l.startFailure = true, fmt.Sprintf("%.*s", maxReasonLen, cause)
			l.leave()
		}
		return nil
	})
	return err == nil && accepted
}

// handedOver returns the state after the stop for a handover.
func (l *Link) handedOver() history.State {
	if l.startFailure != "" {
		return l.stored.GiveBack(l.startFailure, l.moment())
	}
	return l.stored.HandOver(l.moment())
}

func (l *Link) logRoleGivenBack() {
	l.cfg.Log.Warn().Str(obs.FieldAMQ, "AMQ3210W").Msg(Group{Name: l.cfg.Peer, GaveBack: l.heard.GaveBack}.FailedSwitch())
}

// FailedSwitch describes GaveBack.
func (g Group) FailedSwitch() string {
	return fmt.Sprintf("the last switch to group %s failed, and it gave the role back without serving: %s", g.Name, g.GaveBack)
}
