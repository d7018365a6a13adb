package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/nativeha"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/web"
)

// errReplicaEnded ends the start of an instance that was stopped before it became active.
var errReplicaEnded = errors.New("the replica was stopped")

// replication is the state of a replicated queue manager's instance.
type replication struct {
	*nativeha.Instance
	dropOnce  sync.Once
	droppedAt atomic.Pointer[time.Time] // when the clients were dropped
}

// openStore opens the store. If the queue manager is replicated, it first waits until this instance is active.
func (d *daemon) openStore(ctx context.Context, o store.Options) (store.Store, error) {
	o.Progress = &d.starting.progress
	if d.cfg.NativeHA.Enabled() {
		return d.awaitPromotion(ctx, o)
	}
	d.act.CloseOriginals()
	if replicated, err := nativeha.IsReplicated(d.dir); err != nil {
		return nil, err
	} else if replicated {
		return nil, fmt.Errorf("%s is an instance of a replicated queue manager, but qm.ini has no %s stanzas. Add them again, or "+
			"leave the group with qmgrd standalone %[1]s --accept-loss", d.opt.Name, nativeha.InstanceStanza)
	}
	return store.Open(o)
}

func (d *daemon) refuseReplication() error {
	switch _, err := os.Stat(filepath.Join(d.dir, GroupDir)); {
	case err == nil:
		return errors.New("a member of a queue-sharing group cannot be replicated")
	case d.opt.Standby:
		return errors.New("a replicated queue manager cannot have a standby instance; start it without -x or --standby")
	case d.opt.ResetDefaults:
		return errors.New("strmqm -c is not supported for a replicated queue manager")
	}
	return nil
}

func (d *daemon) awaitPromotion(ctx context.Context, o store.Options) (store.Store, error) {
	if err := d.refuseReplication(); err != nil {
		return nil, err
	}
	config := d.cfg.NativeHA
	config.AssumeRestored = config.AssumeRestored && !wasRestarted() // nothing was restored while this process ran
	instance, err := nativeha.Start(nativeha.Options{Config: config, QueueManager: d.opt.Name, Version: Version, Store: o, Log: d.log,
		Keys: &tlsconfig.Keys{Log: d.log, Home: d.dir, PasswordFile: d.cfg.KeyPasswordFile}, ReadUsers: d.usersToImport})
	if err != nil {
		return nil, err
	}
	d.ha = &replication{Instance: instance}
	d.starting.instance.Store(instance)
	d.group.Go("role", d.watchRole)
	_ = qmdir.RecordTakeover(d.dir, os.Geteuid()) // repeated, with a warning, at the promotion
	d.metrics = append(d.metrics, instance.Metrics)
	d.status.Store(lifecycle.StatusReplica)
	d.serveAsReplica()
	d.notify.send("READY=1\nSTATUS=" + lifecycle.StatusReplica)

	ctx, cancel := context.WithCancelCause(ctx)
	waiting := obs.NewGroup(ctx, d.log)
	waiting.Go("role", d.announceReplica)
	waiting.Go("stop", func(ctx context.Context) error {
		var r StopRequest
		select {
		case r = <-d.opt.Stops:
		case r = <-d.stops:
		case <-ctx.Done():
			return nil
		}
		d.request(r) // for endReplica, or for serve if this instance has just become active
		cancel(errReplicaEnded)
		return nil
	})
	s, err := instance.AwaitActive(ctx)
	if err != nil && ctx.Err() != nil {
		err = errReplicaEnded
	}
	cancel(nil)
	_ = waiting.Wait() // neither loop fails
	if err == nil {
		d.status.Store(lifecycle.StatusStarting)
	}
	return s, err
}

const (
	rolePoll = 20 * time.Millisecond
	// An instance reports that it is a replica after aloneWait if too few others run, and after electionWait in any case.
	aloneWait    = 500 * time.Millisecond
	electionWait = 5 * time.Second
)

// announceReplica reports that this instance is not the active one, as soon as that is known or unlikely to change.
func (d *daemon) announceReplica(ctx context.Context) error {
	for waited := time.Duration(0); waited < electionWait; waited += rolePoll {
		status := d.ha.Status()
		if active := status.Active().Name; active != "" && active != status.Instance || waited >= aloneWait && !d.ha.CanElect() {
			break
		}
		select {
		case <-ctx.Done():
			return nil
		case <-d.clk.After(rolePoll):
		}
	}
	d.log.Info().Str(obs.FieldAMQ, "AMQ3200I").Msgf("instance %s of %s has started as a replica", d.cfg.NativeHA.Name, d.opt.Name)
	if d.opt.OnReplica != nil {
		d.opt.OnReplica()
	}
	return nil
}

// endReplica ends an instance that was stopped before it served clients.
func (d *daemon) endReplica() error {
	r := StopRequest{Mode: store.Immediate}
	select {
	case r = <-d.stops:
	default:
	}
	d.before = endedWords[r.Mode]
	d.log.Info().Str(obs.FieldAMQ, "AMQ8004I").Str("why", r.Why).Msgf("the replica of queue manager %s ended", d.opt.Name)
	if err := d.abandon(); !d.ha.SteppedDown() { // after a step-down, closing the store fails
		return err
	}
	return nil
}

// compareCertificates warns if the previous active instance presented another certificate to clients.
func (d *daemon) compareCertificates() {
	if d.ha == nil {
		return
	}
	fingerprint := ""
	if cert, _, err := d.keys.Identity(""); err == nil {
		fingerprint = tlsconfig.Fingerprint(&cert)
	}
	if other := d.ha.RecordCertificate(fingerprint); other != "" {
		d.warn("the queue manager's certificate differs from the one that instance " + other + " used; key repositories are not replicated")
	}
}

// beginHandOver prepares the stop of an active instance: its clients are to reconnect to the successor.
func (d *daemon) beginHandOver() {
	if d.ha != nil {
		d.reconnect.Store(true)
	}
}

// stopManager stops the queue manager and then replication. Losing the quorum meanwhile is no failure of the stop: it is what
// happens when all instances are stopped together.
func (d *daemon) stopManager(ctx context.Context, mode store.StopMode) error {
	err := d.qm.Stop(ctx, mode)
	if err != nil && d.ha != nil && d.ha.SteppedDown() {
		d.log.Warn().Str(obs.FieldAMQ, "AMQ3204W").Err(err).Msg("the instance lost its role while it was stopping")
		err = nil
	}
	return errors.Join(err, d.stopReplication())
}

// stopReplication hands over if it can, and leaves the group. The store is closed.
func (d *daemon) stopReplication() error {
	if d.ha == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
	defer cancel()
	return d.ha.Stop(ctx)
}

// addNativeHA adds the lease and the status of a replicated queue manager.
func (d *daemon) addNativeHA(f *features) error {
	if d.ha != nil {
		d.ha.Register(&f.options)
		f.providers = append(f.providers, admin.Provider{Object: "QMSTATUS", Amend: d.ha.AmendStatus})
	}
	return nil
}

// addReplicationStatus adds the instances, and what is wrong with them, to a status.
func (d *daemon) addReplicationStatus(st *web.Status) {
	instance := d.starting.instance.Load()
	if instance == nil {
		return
	}
	st.NativeHA = instance.Status()
	if instance.SteppedDown() && (st.Status == lifecycle.StatusRunning || st.Status == lifecycle.StatusStarting) {
		st.Status, st.NativeHA.Waiting = lifecycle.StatusReplica, instance.Err().Error()
	}
	if err := d.stuck(); err != nil {
		st.NativeHA.Waiting = err.Error()
	}
	if st.NativeHA.Waiting != "" {
		st.Warnings = append(st.Warnings, st.NativeHA.Waiting)
		return
	}
	for _, other := range st.NativeHA.Instances {
		if other.Progress != "" {
			st.Warnings = append(st.Warnings, "instance "+other.Name+" is "+other.Progress)
		}
	}
}
