package nativeha

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Link returns nil unless the group is linked to one in another region.
func (i *Instance) Link() *recovery.Link {
	if i.link == nil || !i.linked.Load() && i.node.News() == nil {
		return nil
	}
	return i.link
}

// awaitLiveGroup waits until this instance leads a group that may serve. Until then nothing but the link writes to the store.
func (i *Instance) awaitLiveGroup(ctx context.Context) error {
	lead, err := i.node.AwaitLeader(ctx)
	if err != nil {
		return err
	}
	recorded, err := recovery.Recorded(lead.Store, lead.Group)
	switch {
	case err != nil:
	case recorded && i.link == nil:
		err = fmt.Errorf("the group is linked to one in another region: restore GroupName and the %s stanza", recoveryStanza)
	case recorded || i.linked.Load():
		i.linked.Store(true)
		_, noEpoch := lead.Store.Get(store.TableMeta, epochKey)
		err = i.link.AwaitLive(ctx, lead, !lead.Fresh || !errors.Is(noEpoch, store.ErrNotFound))
	}
	if errors.Is(err, store.ErrFailed) {
		<-i.node.Done()
		return i.node.Err()
	}
	return err
}

// ownEpoch rounds a second up. One group takes the even ones and the other the odd, so that diverged groups make no equal identifiers.
func (i *Instance) ownEpoch(second int64) int64 {
	if g := &i.opt.group; i.linked.Load() && (second%2 == 0) != (g.name < g.peer) {
		return second + 1
	}
	return second
}

func (i *Instance) addGroups(status *api.NativeHA) {
	link := i.Link()
	if link == nil {
		return
	}
	status.Groups = new(link.Status())
	for n := range status.Instances {
		if each := &status.Instances[n]; each.Role == api.RoleActive && status.Groups.Local.Role != history.Live {
			each.Role = api.RoleLeader
		}
	}
}

var groupRoleWords = map[history.Role]string{history.Live: "LIVE", history.Recovery: "RECOVERY", history.PendingLive: "PENDLIVE",
	history.PendingRecovery: "PENDRECOV"}

// groupRows answers NHATYPE(GROUP). Only a live group runs commands, so the other one is the copy.
func (i *Instance) groupRows() []map[string]string {
	link := i.Link()
	if link == nil {
		return nil
	}
	now := link.Status()
	if now.Status == recovery.NotReady { // MQSC and PCF have no such value
		now.Status = recovery.Unknown
	}
	describe := func(g recovery.Group) map[string]string {
		row := map[string]string{"TYPE": "NATIVEHA", "NHATYPE": "GROUP", "GRPNAME": g.Name, "GRPROLE": cmp.Or(groupRoleWords[g.Role], "UNKNOWN"),
			"GRPADDR": g.Address, "GRSTATUS": strings.ToUpper(now.Status), "RCOVLSN": LogPosition(g.Index), "RCOVTIME": ""}
		if !g.Time.IsZero() {
			row["RCOVTIME"] = g.Time.Format("2006-01-02T15:04:05.000Z")
		}
		return row
	}
	remote := describe(now.Remote)
	remote["CONNGRP"], remote["INSYNC"] = yesNo(now.Connected), yesNo(now.Status == recovery.Normal)
	remote["BACKLOG"] = strconv.FormatUint(api.Kilobytes(now.Backlog), 10)
	return []map[string]string{describe(now.Local), remote}
}

// GroupWarnings says what is wrong with the link in a status.
func (i *Instance) GroupWarnings(status *api.NativeHA) []string {
	if status.Groups == nil {
		return nil
	}
	return status.Groups.Warnings(history.Role(i.node.LinkSettings().Role))
}

func (i *Instance) linkMetrics(emit func(obs.Sample)) {
	link := i.Link()
	if link == nil {
		return
	}
	now := link.Status()
	for _, s := range []obs.Sample{
		{Name: "qmgrd_recovery_live", Help: "1 if this group has the role Live.", Value: number(now.Local.Role == history.Live)},
		{Name: "qmgrd_recovery_remote_live", Help: "1 if the other group last reported the role Live.", Value: number(now.Remote.Role == history.Live)},
		{Name: "qmgrd_recovery_connected", Help: "1 if the groups are connected.", Value: number(now.Connected)},
		{Name: "qmgrd_recovery_partitioned", Help: "1 if the groups have diverged.", Value: number(now.Status == recovery.Partitioned)},
		{Name: "qmgrd_recovery_ready", Help: "0 if the recovery group could not start the queue manager, or has damaged data.",
			Value: number(now.Local.NotReady+now.Remote.NotReady == "")},
		{Name: "qmgrd_recovery_backlog_bytes", Help: "Bytes of retained log that the copy lacks.", Value: float64(now.Backlog)},
		{Name: "qmgrd_recovery_lag_seconds", Help: "The age of the oldest commit that the copy has not confirmed.", Value: now.Lag},
		{Name: "qmgrd_recovery_rebases_total", Help: "Full copies under this group's leader.", Counter: true, Value: float64(now.Rebases)},
		{Name: "qmgrd_recovery_group_instances", Help: "The size of this group.", Value: float64(len(i.opt.members()))},
	} {
		s.Labels, s.Values = []string{"qmgr", "ha_instance", "group"}, []string{i.opt.QueueManager, i.opt.Name, now.Local.Name}
		emit(s)
	}
}
