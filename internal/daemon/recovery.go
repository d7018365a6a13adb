package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/mqtt"
	"github.com/qmgrd/qmgrd/internal/store"
)

// link is nil unless the queue manager has a group in another region. r may be nil.
func (r *replication) link() *recovery.Link {
	if r == nil || r.instance.Load() == nil {
		return nil
	}
	return r.instance.Load().Link()
}

// restartInNewRole replaces the process after a stop that only a change of the group's role has asked for.
func (r *replication) restartInNewRole() error {
	if !r.life.State().Restart || r.opt.Restart == nil {
		return nil
	}
	r.log.Info().Msgf("instance %s of %s restarts, because its group is giving up the live role", r.cfg.NativeHA.Name, r.opt.Name)
	if !r.life.State().Served { // the command that started the process still waits
		r.reportReplica()
	}
	r.services.SignalAll()
	r.act.KeepAcrossExec()
	if err := r.opt.Restart(); !errors.Is(err, ErrStopSignalled) {
		return fmt.Errorf("the instance cannot restart itself: %w", err)
	}
	return nil
}

// endTrial is the last step of a start. After it, a failure no longer undoes a planned switch.
func (d *daemon) endTrial(ctx context.Context) error {
	if link := d.ha.link(); link != nil {
		return link.EndTrial(ctx)
	}
	return nil
}

// giveRoleBack reports whether a failed start undoes a planned switch. The process then stops, hands over and restarts.
func (d *daemon) giveRoleBack(ctx context.Context, cause error) bool {
	link := d.ha.link()
	if link == nil || d.store == nil || d.opt.Restart == nil || d.life.State().Leaving() || !link.GiveBack(ctx, paths.ExplainDenied(cause)) {
		return false
	}
	d.log.Error().Str(obs.FieldAMQ, "AMQ3210E").Err(cause).Msgf("queue manager %s cannot start, so its group gives the live role back", d.opt.Name)
	return true
}

func (r *replication) leadsWithoutServing() { r.life.Send(lifecycle.Wait{As: lifecycle.StatusLeader}) }

// HeldPublications is the queue whose gets a forced switch disables.
const HeldPublications = "SYSTEM.INTER.QMGR.PUBS"

// publicationHold keeps a queue manager that may have lost subscriptions in a forced switch from discarding their publications,
// and its MQTT sessions from dropping new messages.
// It must be the first component.
type publicationHold struct{ link *recovery.Link }

func (h publicationHold) Start(ctx context.Context, m *qmgr.Manager) error {
	err := h.link.AfterForcedSwitch(ctx, func() error {
		return errors.Join(holdPublications(ctx, m), mqtt.AfterRestore(ctx, m))
	})
	if err != nil { // applications matter more, and the next start tries again
		m.Log().Error().Err(err).Msg("publications from other queue managers or MQTT clients may be lost after the forced switch")
	}
	return nil
}

func holdPublications(ctx context.Context, m *qmgr.Manager) error {
	if !slices.ContainsFunc(m.Definitions("*", qmgr.ClassChannel), receivesFromPartner) {
		return nil
	}
	cmd, err := mqsc.ParseCommand("ALTER QLOCAL(" + HeldPublications + ") GET(DISABLED)")
	if err != nil {
		return err
	}
	if reply := executor.For(m).Execute(ctx, cmd, auth.System(m.Name())); reply.Failed() {
		return fmt.Errorf("reason %d", reply.RC)
	}
	m.Log().Warn().Str(obs.FieldAMQ, "AMQ3213W").
		Msgf("after the forced switch, publications wait on %s until it has GET(ENABLED)", HeldPublications)
	return nil
}

func (publicationHold) Stop(context.Context, store.StopMode) {}

func receivesFromPartner(channel *objdef.Def) bool {
	return !strings.HasPrefix(channel.Name, "SYSTEM.") && slices.Contains([]string{"RCVR", "RQSTR", "CLUSRCVR"}, channel.Get("CHLTYPE"))
}

func (d *daemon) heldPublicationWarnings() []string {
	held := func(queue *objdef.Def) bool { return queue.Get("GET") == "DISABLED" }
	if d.ha.link() == nil || !slices.ContainsFunc(d.qm.Definitions(HeldPublications, qmgr.ClassQueue), held) {
		return nil
	}
	return []string{"publications from other queue managers are held until ALTER QLOCAL(" + HeldPublications + ") GET(ENABLED)"}
}
