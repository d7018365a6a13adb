package nativeha

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/replica"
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
}

// Instance is the local instance. It becomes active at most once, because no state of a queue manager may outlive its role.
type Instance struct {
	opt      Options
	node     *replica.Node
	started  time.Time
	logQueue *obs.LossyWriter // of node

	// Set by AwaitActive.
	store store.Store
	users *Users
	epoch time.Time
}

// Start opens the replication port and joins the other instances in the background.
func Start(o Options) (*Instance, error) {
	config, err := o.replicaConfig()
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
		o.Log.Warn().Str(obs.FieldAMQ, qmgr.MsgSecurityWarning).Msg("replication: " + warning)
	}
	return &Instance{opt: o, node: node, logQueue: logQueue, started: o.Store.Clock.Now()}, nil
}

func (o *Options) replicaConfig() (replica.Config, error) {
	config := replica.Config{QueueManager: o.QueueManager, Name: o.Name, Instances: o.Instances, LocalAddress: o.bindAddress(),
		HeartbeatInterval: o.HeartbeatInterval, HeartbeatTimeout: o.HeartbeatTimeout, AllowPlaintext: o.PlainReplication,
		Version: o.Version, Store: o.Store, WatchInterval: time.Second, Restored: o.AssumeRestored, BootClock: true}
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
	s, err := i.node.AwaitActive(ctx)
	if err != nil {
		return nil, err
	}
	i.opt.Log.Info().Str(obs.FieldAMQ, "AMQ3201I").Msgf("instance %s of %s is becoming active", i.opt.Name, i.opt.QueueManager)
	i.store, i.users = s, &Users{store: s}
	i.epoch, err = nextEpoch(context.WithoutCancel(ctx), s, i.opt.Store.Clock.Now())
	return s, err
}

// Users returns the password file of an active instance.
func (i *Instance) Users() *Users { return i.users }

// Register adds an active instance to its queue manager's options.
func (i *Instance) Register(o *qmgr.Options) {
	o.Replication = qmgr.Replication{Epoch: i.epoch, Lease: func() bool {
		return i.node.HasLease() || i.node.AwaitLease(context.Background()) == nil
	}}
	o.Commands = append(o.Commands, qmgr.Command{Verb: "DISPLAY", Object: "QMSTATUS", Types: []string{"NATIVEHA"}, Run: i.display})
}

// Done is closed when replication has ended.
func (i *Instance) Done() <-chan struct{} { return i.node.Done() }

// Err says why replication has ended.
func (i *Instance) Err() error { return i.node.Err() }

// SteppedDown reports whether this instance was active and has lost that role.
func (i *Instance) SteppedDown() bool { return errors.Is(i.node.Err(), replica.ErrSteppedDown) }

// Stop hands over to a replica if this instance is active, and ends replication. The caller has closed the store.
// A successor without a quorum would take the saved NPMCLASS(HIGH) messages and then lose them, so that case leaves them saved.
func (i *Instance) Stop(ctx context.Context) error {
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
	return i.node.Close()
}
