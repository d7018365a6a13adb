package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/amqp"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/channel"
	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/cluster"
	"github.com/qmgrd/qmgrd/internal/daemon/clients"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/daemon/services"
	"github.com/qmgrd/qmgrd/internal/diff"
	"github.com/qmgrd/qmgrd/internal/fap"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/standby"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/systemd"
	"github.com/qmgrd/qmgrd/internal/vfs"
	"github.com/qmgrd/qmgrd/internal/web"
)

// daemon is one running manager with everything around it.
type daemon struct {
	opt    Options
	dir    string
	cfg    config.Config
	clk    clock.Clock
	log    *zerolog.Logger
	errlog *obs.ErrorLog
	notify notifier
	act    *ports.Activation
	lock   io.Closer

	created bool // by this start

	instance   *standby.Active // nil unless a standby is permitted
	wasStandby bool
	starting   starting
	ha         *replication // nil unless the queue manager is replicated

	group     *obs.Group
	listeners *ports.Listeners
	clients   *clients.Server
	channels  *channel.Engine
	amqp      *amqp.Engine
	clusters  *cluster.Service
	balanced  balancedClients
	keys      *tlsconfig.Keys
	keysRead  chan struct{} // closed after the first attempt
	services  *services.Host
	commands  *commandServer
	store     store.Store
	qm        *qmgr.Manager
	flows     *flow.Engine
	diffs     *diff.Service
	metrics   []obs.Source // added by features
	web       *web.Server
	sock      *paths.Listener
	httpAddr  string
	metricsAt string // address of the metrics, when a container asks for them

	deferred    []deferredCommand
	secretUsers secretUsers
	missing     atomic.Pointer[[]missingRule]

	early      *ports.Early // the peers of all ports that have not logged in
	bindSocket func() error // claimSocket, once

	before string       // how the last process ended; a start that fails says no more than that
	status atomic.Value // string
	stops  chan StopRequest
	// reconnect says that the end sends away the clients that connect again by themselves (endmqm -r).
	reconnect atomic.Bool
	// foreground maps the listeners of runmqlsr to channels that endmqlsr closes.
	foreground sync.Map

	keyWarnings atomic.Pointer[[]string] // from the last reading of the key repository

	damage atomic.Pointer[string] // that the background check has found

	serving    atomic.Bool // the start is complete
	configured atomic.Bool // the start-up scripts have run, including their deferred commands
}

// Run starts a manager, says when it is ready, and returns when it has ended. An error before ready means that
// nothing was started.
func Run(ctx context.Context, o Options) (err error) {
	d := &daemon{opt: o, clk: clock.Real(), act: &ports.Activation{}, stops: make(chan StopRequest, 4)}
	if !o.Embedded { // otherwise systemd's variables and sockets belong to the embedding program
		d.notify, d.act = newNotifier(d.clk), ports.NewActivation()
	}
	defer d.act.Close()
	defer func() {
		if err != nil {
			d.notify.send(statusField(systemd.FailedStatus + err.Error()))
		}
	}()
	_, err = qmdir.Find(o.DataDir, o.Name)
	d.created = errors.Is(err, qmdir.ErrNoSuch)
	if d.dir, err = prepare(ctx, o); err != nil {
		return err
	}
	if d.opt.Exit == nil {
		d.opt.Exit = os.Exit
	}
	if err := d.acquire(ctx); errors.Is(err, standby.ErrEnded) {
		d.notify.stopping(lifecycle.StatusEndedNormal)
		return nil
	} else if err != nil {
		return err
	}
	defer d.lock.Close()
	return paths.ExplainDenied(d.run(ctx))
}

// run starts the queue manager and serves until it ends. The lock is held.
func (d *daemon) run(ctx context.Context) error {
	if err := d.startOrTakeOver(ctx); err != nil {
		if d.ha != nil && (errors.Is(err, errReplicaEnded) || ctx.Err() != nil || d.restartIfSteppedDown()) {
			defer d.notify.stopping(lifecycle.StatusEndedNormal)
			return d.endReplica()
		}
		return errors.Join(err, d.abandon())
	}
	return d.serve(ctx)
}

// prepare finds the manager's folder, and makes the manager when asked to.
func prepare(ctx context.Context, o Options) (string, error) {
	dir, err := qmdir.Find(o.DataDir, o.Name)
	if errors.Is(err, qmdir.ErrNoSuch) && o.Create {
		_, err = qmdir.Create(ctx, o.Creation())
		if err != nil && !errors.Is(err, qmdir.ErrExists) {
			return "", err
		}
		return qmdir.Find(o.DataDir, o.Name)
	}
	return dir, err
}

// logCreation reports a queue manager that this start has created. Beside others, its name may be a slip.
func (d *daemon) logCreation() {
	entry, others := d.log.Info(), ""
	names, _ := paths.List(d.opt.DataDir)
	if names = slices.DeleteFunc(names, func(name string) bool { return name == d.opt.Name }); len(names) > 0 {
		entry, others = d.log.Warn(), ", which also has "+strings.Join(names[:min(len(names), 10)], ", ")
	}
	entry.Str(obs.FieldAMQ, "AMQ8001I").Msgf("queue manager %s did not exist and was created in %s%s", d.opt.Name, d.opt.DataDir, others)
}

// start brings everything up to the point where the doors can open.
func (d *daemon) start(ctx context.Context) error {
	d.status.Store(lifecycle.StatusStarting)
	cfg, err := config.Read(d.dir, d.containerConfig()...)
	if err != nil {
		return err
	}
	if err := d.readEnvironment(&cfg); err != nil {
		return err
	}
	d.cfg = cfg
	if !d.opt.Embedded {
		tuneMemory(cfg, os.Getenv)
	}
	d.before = qmdir.LeftBehind(d.dir)
	if err := qmdir.WriteState(d.dir, qmdir.State{Status: lifecycle.StatusRunning, PID: os.Getpid()}); err != nil {
		return err
	}
	if d.errlog, err = obs.OpenErrorLog(filepath.Join(d.dir, qmdir.ErrorsDir), d.opt.Name, VRMF, cfg.ErrorLogSize,
		d.clk.Now); err != nil {
		return err
	}
	d.log = obs.NewLogger(d.opt.Log, d.opt.LogLevel, d.opt.Name, d.errlog)
	for _, w := range cfg.Warnings {
		d.log.Warn().Str(obs.FieldAMQ, "AMQ7090W").Msg(w)
	}
	if d.created {
		d.logCreation()
	}
	if d.before == lifecycle.StatusEndedCrashed && !cfg.NativeHA.Enabled() { // another instance may have kept running
		d.log.Warn().Str(obs.FieldAMQ, "AMQ7499W").
			Msg("the last run ended unexpectedly: persistent messages are recovered, but nonpersistent ones are lost, even with NPMCLASS(HIGH)")
	}
	if d.opt.Unit != "" {
		if err := systemd.Record(d.dir, d.opt.Unit); err != nil {
			d.log.Warn().Err(err).Msg("cannot record the systemd unit; unless it is enabled, strmqm will not use it")
		}
	}
	d.group = obs.NewGroup(context.WithoutCancel(ctx), d.log)
	d.listeners = ports.NewListeners(d.group, d.log, d.act)
	d.metrics = append(d.metrics, d.listenerSamples)
	d.services = services.New(d.log, d.dir, d.clk)
	d.early = ports.NewEarly()
	d.bindSocket = sync.OnceValue(d.claimSocket)
	d.services.InstallPath, d.services.BeforeStart = d.opt.InstallPath, func() { _ = d.bindSocket() }
	d.services.SharedDir = d.instance != nil
	d.services.EndLeftovers()
	if cfg.NativeHA.Enabled() && d.opt.Restart != nil {
		reapChildren()
	}
	if err := d.serveWhileStarting(); err != nil {
		return err
	}
	so := qmdir.StoreOptions(d.dir, cfg)
	if d.instance != nil {
		so.FS = vfs.Shared()
	}
	if d.opt.FS != nil {
		so.FS = d.opt.FS
	}
	so.Clock, so.AcceptLoss = d.clk, d.opt.AcceptLoss
	so.Notice = func(text string) {
		log := d.log
		if d.opt.AcceptLoss { // these warnings are the only record of what is discarded
			log = new(log.Level(zerolog.WarnLevel))
		}
		log.Warn().Str(obs.FieldAMQ, "AMQ7048W").Msg(text)
	}
	if d.store, err = d.openStore(ctx, so); errors.Is(err, errReplicaEnded) {
		return err
	} else if err != nil {
		d.log.Error().Str(obs.FieldAMQ, "AMQ7017E").Err(err).Msg("the store cannot be opened")
		return d.storeError(err)
	}
	if err := qmdir.RecordTakeover(d.dir, os.Geteuid()); err != nil {
		d.log.Warn().Err(err).Msg("cannot record which user runs the queue manager; do not run its commands as root")
	}
	dev, err := d.devSetup()
	if err != nil {
		return err
	}
	loaded := func() {}
	if !d.opt.Embedded {
		loaded = loading(os.Getenv)
	}
	d.qm, err = d.openManager()
	loaded()
	if err != nil {
		return err
	}
	d.log.Info().Str(obs.FieldAMQ, "AMQ5041I").Msgf("queue manager %s is starting", d.opt.Name)
	d.startSecurity()
	if err := d.qm.Start(ctx); err != nil {
		return err
	}
	if err := d.configure(ctx, dev); err != nil {
		return err
	}
	d.compareCertificates()
	d.finishGroupStart()
	d.flows.Autostart(ctx)
	d.startCommandServer(ctx)
	return d.openDoors()
}

// storeError says what to do about a store that cannot be opened.
func (d *daemon) storeError(err error) error {
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%w: another process, perhaps qmgrd check, has the data of %s open: %v", qmdir.ErrRunning, d.opt.Name, err)
	case errors.Is(err, store.ErrCorrupt):
		return fmt.Errorf("the data of queue manager %s is damaged: %w. qmgrd check %s lists every error; restore the directory "+
			"from a backup, or start with --accept-loss to discard the damaged data and everything written after it", d.opt.Name, err, d.opt.Name)
	}
	return err
}

func (d *daemon) managerOptions() qmgr.Options {
	name, group := qmdir.Account()
	return qmgr.Options{Name: d.opt.Name, Dir: d.dir, Store: d.store, Clock: d.clk, Log: d.log, User: name,
		Group: group, Version: Version, Inserts: d.cfg.Inserts, Listeners: d.listeners, Services: d.services, NoAutoStart: d.opt.NoAutoStart,
		Security: securityHost{d}, HostNames: clients.HostNames, InstallPath: d.opt.InstallPath, NoFlowControl: d.cfg.NoFlowControl, NoFastPaths: d.cfg.NoFastPaths}
}

// openDoors opens the socket, --listen and --http, in this order, and then lets connections in.
func (d *daemon) openDoors() error {
	d.clients = clients.New(clients.Options{Manager: d.qm, Log: d.log, Clock: d.clk, Keys: d.keys, Channels: d.channels, Early: d.early,
		Config: d.cfg, Dev: d.opt.Dev, AwaitedRule: d.awaitedRule, Protocol: fap.Options{Spiller: store.SpillerOf(d.store), Arrived: d.lowLatency()}})
	d.web = web.New(d.webOptions(false))
	if err := d.bindSocket(); err != nil {
		return err
	}
	if d.opt.Listen != "" {
		if _, err := d.listeners.Start(commandLineListener, d.opt.Listen, 0); err != nil {
			return fmt.Errorf("--listen %s: %w", d.opt.Listen, err)
		}
	}
	if err := d.openHTTP(); err != nil {
		return err
	}
	d.openMetrics(metricsAddr)
	d.qm.SetClientHost(d.clients)
	d.balanced.server.Store(d.clients.Remote())
	d.listeners.Open(d.clients.Serve)
	d.openLocalSocket()
	d.channels.Ready()
	d.amqp.Ready(d.clients.AMQPGate())
	return nil
}

// lowLatency keeps the processors awake while clients send much, if that is wanted. The result is told of what they send.
func (d *daemon) lowLatency() (arrived func()) {
	if !d.cfg.LowLatency && !d.opt.LowLatency {
		return nil
	}
	a := newAwake(d.clk, d.log, keepAwake)
	if !a.possible() {
		return nil
	}
	d.group.Go("low latency", a.watch)
	return a.note
}

// commandLineListener is the name of what --listen binds; no LISTENER object can have it.
const commandLineListener = "--listen"

func (d *daemon) webOptions(loopbackAdmin bool) web.Options {
	return web.Options{Manager: d.qm, Store: d.store, Name: d.opt.Name, Clock: d.clk, Log: d.log,
		Admins:  web.Admins{UID: os.Getuid(), Group: d.cfg.AdminGroup},
		Network: network{d}, Remote: d.runRemote,
		CheckCertificate: d.keys.Recheck, SecurityFindings: d.checkSecurity,
		Status:     d.statusNow,
		Stuck:      d.stuck,
		ServeMQI:   func(c net.Conn, peer auth.Identity, pid int) { d.clients.ServeLocal(d.group.Context(), c, peer, pid) },
		Metrics:    append([]obs.Source{buildInfo}, d.metrics...),
		Flows:      d.flows.ServeFlow,
		Diff:       d.diffs,
		Users:      d.storedUsers(),
		ErrorLog:   filepath.Join(d.dir, qmdir.ErrorsDir, "AMQERR01.LOG"),
		Stop:       func(m store.StopMode) { d.stopByCommand(StopRequest{Mode: m, Why: "a command"}) },
		Switchover: d.prepareSwitchover,
		Reconnect:  func() { d.reconnect.Store(true) }, Commands: d.commands, LoopbackAdmin: loopbackAdmin}
}

// statusNow is what status shows.
func (d *daemon) statusNow() web.Status {
	st := web.Status{Name: d.opt.Name, Status: d.status.Load().(string), PID: os.Getpid(),
		Socket: paths.Socket(d.opt.DataDir, d.opt.Name), Listeners: []web.Listener{}, HTTP: d.httpAddr}
	for _, b := range d.listeners.Bound() {
		st.Listeners = append(st.Listeners, web.Listener(b))
	}
	st.AMQPPorts = d.amqp.Listening()
	if d.instance != nil {
		st.Instances, _ = qmdir.InstanceStatus(d.dir)
	}
	st.Warnings = append(d.quiesceWarnings(), d.listenerWarnings()...)
	if keys := d.keyWarnings.Load(); keys != nil {
		st.Warnings = append(st.Warnings, *keys...)
	}
	st.Warnings = append(st.Warnings, d.groupWarnings()...)
	d.addReplicationStatus(&st)
	if d.qm.DiskFull() {
		st.Warnings = append(st.Warnings, "the disk is full: operations that need space are refused")
	}
	if damage := d.damage.Load(); damage != nil {
		st.Warnings = append(st.Warnings, *damage)
	}
	for _, f := range d.missingRuleFindings() {
		st.Warnings = append(st.Warnings, f.Text+": "+f.Fix[0])
	}
	return st
}

// ready tells everybody.
func (d *daemon) ready() {
	d.status.Store(lifecycle.StatusRunning)
	d.serving.Store(true)
	// Test frameworks wait for these entries, and then expect everything to work.
	d.listeners.Announce()
	d.warnOfNoListener()
	if d.httpAddr != "" {
		d.log.Info().Str("address", d.httpAddr).Msg("Started web server")
	}
	d.log.Info().Msgf("Started queue manager %s", d.opt.Name)
	d.log.Info().Str(obs.FieldAMQ, "AMQ8003I").Msgf("queue manager %s started using V%s", d.opt.Name, VRMF)
	d.log.Info().Str(obs.FieldAMQ, "AMQ5051I").Int("pid", os.Getpid()).Str("version", Version).
		Msgf("queue manager %s is ready", d.opt.Name)
	d.log.Info().Str(obs.FieldAMQ, "AMQ5806I").Msgf("AMQ5806I: queue manager %s is ready for clients", d.opt.Name)
	d.act.RefuseIdle(true)
	text := statusText(d.statusNow())
	d.notify.send("READY=1\n" + statusField(text) + "\nMAINPID=" + strconv.Itoa(os.Getpid()))
	d.group.Go("unit status", func(ctx context.Context) error { return d.notify.followStatus(ctx, text, d.statusNow) })
	if d.opt.Ready != nil {
		d.opt.Ready()
	}
	if !d.opt.Embedded {
		d.group.Go("memory", func(context.Context) error { debug.FreeOSMemory(); return nil }) // what loading left behind
	}
}

// abandon takes down a start that failed.
func (d *daemon) abandon() error {
	var errs []error
	_ = d.claimSocket() // it cannot fail
	if d.sock != nil {
		d.sock.Close()
	}
	if d.group != nil {
		d.group.Stop()
		d.listeners.CloseAll()
		d.services.StopAll()
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
	defer cancel()
	switch {
	case d.qm != nil:
		errs = append(errs, d.qm.Stop(ctx, store.Immediate))
	case d.store != nil:
		// Nothing was loaded: what the store kept must stay kept for the next start.
		errs = append(errs, d.store.Close(store.Immediate, func(store.QID) bool { return true }))
	}
	errs = append(errs, d.stopReplication())
	if d.group != nil {
		errs = append(errs, d.group.Wait())
	}
	if d.errlog != nil {
		errs = append(errs, qmdir.WriteState(d.dir, qmdir.State{Status: d.before, PID: 0}), d.errlog.Close())
	}
	return errors.Join(errs...)
}

// stopGrace bounds how long the parts of a stop may take that should take no time.
const stopGrace = 10 * time.Second
