package nativeha

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Options of Start. All are required.
type Options struct {
	Config
	QueueManager, Version string
	Store                 store.Options
	Keys                  *tlsconfig.Keys // empty; it receives KeyRepository
	Log                   *zerolog.Logger
	// ReadUsers returns the password file of a queue manager that is being converted.
	ReadUsers func() ([]byte, error)
	// ReadConfig returns the settings as the next start would read them.
	ReadConfig func() (Config, error)
	Readiness  readiness.Report // until SetReadiness
	// OnLeader and StopServing are OnWaiting and StopServing of recovery.Config.
	OnLeader, StopServing func()
}

// Instance is the local instance. It becomes active at most once, because no state of a queue manager may outlive its role.
type Instance struct {
	opt      Options
	node     *replica.Node
	started  time.Time
	logQueue *obs.LossyWriter // of node
	link     *recovery.Link   // nil without settings for one
	linked   atomic.Bool      // the settings are in use

	// Set by AwaitActive.
	store store.Store
	users *Users
	epoch time.Time
}

// Start opens the replication port and joins the other instances in the background.
func Start(o Options) (*Instance, error) {
	o.Store.FS = cmp.Or(o.Store.FS, vfs.OS())
	config, err := o.replicaConfig()
	var link recovery.Config
	if err == nil && config.Link != nil {
		link, err = o.linkConfig()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot replicate queue manager %s: %w", o.QueueManager, err)
	}
	if err := importUsers(o.Store, o.ReadUsers); err != nil {
		return nil, err
	}
	var logQueue *obs.LossyWriter
	config.Log, logQueue = newQueuedLog(o.Log)
	node, err := replica.Start(config)
	if err != nil {
		logQueue.Flush()
		return nil, err
	}
	for _, warning := range o.Keys.ExpiryWarnings(o.Store.Clock.Now()) {
		o.Log.Warn().Str(obs.FieldAMQ, executor.MsgSecurityWarning).Msg("replication: " + warning)
	}
	i := &Instance{opt: o, node: node, logQueue: logQueue, started: o.Store.Clock.Now()}
	if config.Link != nil {
		link.Log = config.Log
		i.linked.Store(config.Link.Required)
		if i.link, err = recovery.New(link, node); err != nil {
			return nil, errors.Join(err, i.Close())
		}
	}
	return i, nil
}

func (o *Options) replicaConfig() (replica.Config, error) {
	config := replica.Config{QueueManager: o.QueueManager, Name: o.Name, Instances: o.members(), Link: o.link(), LocalAddress: o.bindAddress(),
		HeartbeatInterval: o.HeartbeatInterval, HeartbeatTimeout: o.HeartbeatTimeout, AllowPlaintext: o.PlainReplication,
		Version: o.Version, Store: o.Store, WatchInterval: time.Second, Restored: o.AssumeRestored, BootClock: true, Readiness: o.Readiness}
	if o.group.isEnabled() {
		config.Store.RemoteLogLimit = cmp.Or(o.LogLimit, defaultLogLimit)
	}
	if o.Store.AcceptLoss && len(config.Instances) == 1 {
		return config, errors.New("--accept-loss would make the groups differ: make the other group live, or use it with qmgrd backup and qmgrd restore")
	}
	if o.Store.AcceptLoss {
		return config, errors.New("--accept-loss is not needed: a damaged instance copies the data from the others")
	}
	err := o.checkComplete()
	if err == nil {
		config.TLS, err = o.loadKeys(o.Keys)
	}
	if err != nil {
		return config, err
	}
	return config, config.Validate()
}

// AwaitActive waits until this instance is the active one, and returns its store.
func (i *Instance) AwaitActive(ctx context.Context) (store.Store, error) {
	if err := i.awaitLiveGroup(ctx); err != nil {
		return nil, err
	}
	s, err := i.node.AwaitActive(ctx)
	if err != nil {
		return nil, err
	}
	i.opt.Log.Info().Str(obs.FieldAMQ, "AMQ3201I").Msgf("instance %s of %s is becoming active", i.opt.Name, i.opt.QueueManager)
	i.store, i.users = s, &Users{store: s}
	i.epoch, err = nextEpoch(context.WithoutCancel(ctx), s, i.opt.Store.Clock.Now(), i.ownEpoch)
	return s, err
}

// SetReadiness tells the other instances, and the other group, whether this one could start the queue manager.
func (i *Instance) SetReadiness(r readiness.Report) { i.node.SetReadiness(r) }

// Serving returns what the queue manager uses where it runs, in this group or the other. It is nil if that is unknown.
func (i *Instance) Serving() *readiness.Serving {
	serving := i.node.Serving()
	if serving == nil && i.link != nil {
		return i.link.RemoteServing()
	}
	return serving
}

// ReadIfInSync calls read only if this instance has caught up with a queue manager that runs, in this group or the other.
func (i *Instance) ReadIfInSync(ctx context.Context, read func(*store.ReplicaLog)) {
	if link := i.Link(); link != nil {
		if groups := link.Status(); !groups.Local.Serving && !groups.InSync() {
			return
		}
	}
	if i.node.Status().InSync && i.Serving() != nil {
		i.node.ReadLog(ctx, read)
	}
}

// DiskFull reports whether this instance's own disk has no space for puts.
func (i *Instance) DiskFull() bool { return i.node.DiskFull() }

// SpaceForPuts returns the bytes that puts may still add to this instance's own disk, once it has a store.
func (i *Instance) SpaceForPuts() (bytes uint64, known bool) { return i.node.SpaceForPuts() }

// Users returns the password file of an active instance.
func (i *Instance) Users() *Users { return i.users }

// Lapses lists the certificates of KeyRepository that need attention.
func (i *Instance) Lapses(now time.Time) []tlsconfig.Lapse { return i.opt.Keys.Lapses(now) }

// Register adds an active instance to its queue manager's options.
func (i *Instance) Register(o *qmgr.Options) {
	o.Replication = qmgr.Replication{Epoch: i.epoch, Lease: func() bool {
		return i.node.HasLease() || i.node.AwaitLease(context.Background()) == nil
	}}
	executor.In(o).Add(executor.Command{Verb: "DISPLAY", Object: "QMSTATUS", Types: []string{"NATIVEHA"}, Run: i.display})
}

// Done is closed when replication has ended.
func (i *Instance) Done() <-chan struct{} { return i.node.Done() }

// Err says why replication has ended.
func (i *Instance) Err() error { return i.node.Err() }

// SteppedDown reports whether this instance was active and has lost that role.
func (i *Instance) SteppedDown() bool { return errors.Is(i.node.Err(), replica.ErrSteppedDown) }

// AnnounceStop tells the other instances that this one is stopping.
func (i *Instance) AnnounceStop(ctx context.Context) { i.node.AnnounceStop(ctx) }

// AwaitDispensable holds up the stop of a replica while the active instance may need it to save NPMCLASS(HIGH) messages.
func (i *Instance) AwaitDispensable(ctx context.Context) { i.node.AwaitDispensable(ctx) }

// Stop hands over to a replica if this instance is active, and ends replication. The caller has closed the store.
// A successor without a quorum would take the saved NPMCLASS(HIGH) messages and then lose them, so that case leaves them saved.
func (i *Instance) Stop(ctx context.Context) error {
	if i.link != nil {
		// A commit that waits for a lost quorum or a full disk must not hold up the stop.
		cancel := context.AfterFunc(ctx, func() { _ = i.node.Close() })
		if err := i.link.Finish(ctx); err != nil {
			i.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ3211W").Err(err).Msg("the instance ends without completing its work for the other group")
		}
		i.link.Close()
		cancel()
	}
	if i.node.Err() == nil && !i.Status().BreaksQuorum() {
		if err := i.node.HandOver(ctx); err != nil {
			i.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ3204W").Err(err).Msg("the instance ends without a successor")
		}
	}
	i.node.Checkpoint(ctx)
	return i.Close()
}

// Close ends replication without handing over. It waits for the disk.
func (i *Instance) Close() error {
	defer i.logQueue.Flush()
	if i.link != nil {
		defer i.link.Close()
	}
	return i.node.Close()
}
