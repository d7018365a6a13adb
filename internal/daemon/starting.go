package daemon

import (
	"context"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/nativeha"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/web"
)

// starting answers probes and status requests until the queue manager does: while the store is opened and the queues are loaded,
// and for as long as an instance is a replica.
type starting struct {
	began    time.Time
	progress store.Progress
	instance atomic.Pointer[nativeha.Instance] // nil until replication has started

	servers *obs.Group
	stop    func() // nil until it serves
}

const (
	// startingRequestGrace bounds how long a request delays the start.
	startingRequestGrace = 200 * time.Millisecond
	progressLogEvery     = 10 * time.Second
)

func (d *daemon) serveWhileStarting() error {
	if err := d.openSocket(); err != nil {
		return err
	}
	s, socket := &d.starting, &borrowedListener{deadlineListener: d.sock}
	s.began, s.servers = d.clk.Now(), obs.NewGroup(context.Background(), d.log)
	s.stop = sync.OnceFunc(func() {
		s.servers.Stop()
		_ = s.servers.Wait() // a request that was cut short is repeated by its sender
		_ = socket.SetDeadline(time.Time{})
		d.act.RefuseIdle(false)
	})
	d.serveStarting("socket", socket, false)
	s.servers.Go("progress", d.logProgress)
	return nil
}

func (d *daemon) serveStarting(name string, l net.Listener, public bool) {
	metrics := func(emit func(obs.Sample)) {
		if instance := d.starting.instance.Load(); instance != nil {
			instance.Metrics(emit)
		}
	}
	server := web.NewReplica(web.Options{Name: d.opt.Name, Clock: d.clk, Log: d.log, Admins: web.Admins{UID: os.Getuid(), Group: d.cfg.AdminGroup},
		Metrics: []obs.Source{metrics, buildInfo}, Status: d.startingStatus, Stuck: d.stuck, Switchover: d.prepareSwitchover,
		Stop: func(m store.StopMode) { d.stopByCommand(StopRequest{Mode: m, Why: "a command"}) }}, public)
	d.starting.servers.Go(name, func(context.Context) error { return server.Serve(l) })
	d.starting.servers.Go(name+" shutdown", func(ctx context.Context) error {
		<-ctx.Done()
		grace, cancel := context.WithTimeout(context.Background(), startingRequestGrace)
		defer cancel()
		return server.Shutdown(grace)
	})
}

// serveAsReplica adds what a replica has beyond an ordinary start.
func (d *daemon) serveAsReplica() {
	if d.containerEnables("MQ_ENABLE_METRICS") {
		if l, err := net.Listen("tcp", metricsAddr); err != nil {
			d.log.Error().Err(err).Msgf("MQ_ENABLE_METRICS: cannot serve metrics on %s", metricsAddr)
		} else {
			d.serveStarting("metrics", d.early.Limit("metrics", l, d.clk, d.log), true)
		}
	}
	d.act.RefuseIdle(true)
	d.starting.servers.Go("unit status", func(ctx context.Context) error {
		return d.notify.followStatus(ctx, lifecycle.StatusReplica, d.startingStatus)
	})
	d.group.Go("replica watchdog", func(ctx context.Context) error {
		return d.notify.watchdog(ctx, func() bool { return !d.serving.Load() })
	})
}

func (d *daemon) logProgress(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-d.clk.After(progressLogEvery):
		}
		if step := d.starting.progress.String(); step != "" {
			d.log.Info().Msgf("queue manager %s is %s", d.opt.Name, step)
		}
	}
}

// claimSocket takes admin.sock for the queue manager, or for a start that has failed.
func (d *daemon) claimSocket() error {
	if d.starting.stop != nil {
		d.starting.stop()
	}
	return nil
}

func (d *daemon) startingStatus() web.Status {
	st := web.Status{Name: d.opt.Name, Status: d.status.Load().(string), PID: os.Getpid(),
		Socket: paths.Socket(d.opt.DataDir, d.opt.Name), Listeners: []web.Listener{}}
	if d.instance != nil {
		st.Instances, _ = qmdir.InstanceStatus(d.dir)
	}
	d.addReplicationStatus(&st)
	step := d.starting.progress.String()
	if st.NativeHA == nil && d.cfg.NativeHA.Enabled() {
		st.NativeHA = d.cfg.NativeHA.StoppedStatus()
		st.NativeHA.Started, st.NativeHA.Waiting = d.starting.began, "this instance is opening its data"
	}
	if step != "" && st.Status == lifecycle.StatusStarting {
		st.Warnings = append(st.Warnings, step)
	}
	return st
}

type deadlineListener interface {
	net.Listener
	SetDeadline(time.Time) error
}

// borrowedListener is a listener whose Close ends Accept but leaves the socket open. The owner then clears the deadline.
type borrowedListener struct {
	deadlineListener
	closed atomic.Bool
}

func (l *borrowedListener) Accept() (net.Conn, error) {
	c, err := l.deadlineListener.Accept()
	if err != nil && l.closed.Load() {
		return nil, net.ErrClosed
	}
	return c, err
}

func (l *borrowedListener) Close() error {
	l.closed.Store(true)
	return l.SetDeadline(time.Unix(1, 0))
}
