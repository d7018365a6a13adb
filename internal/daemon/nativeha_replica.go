package daemon

import (
	"context"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/web"
)

// serveAsReplica answers probes and status requests until the queue manager does. That includes a promotion, which can be long.
func (d *daemon) serveAsReplica() error {
	if err := d.openSocket(); err != nil {
		return err
	}
	options := web.Options{Name: d.opt.Name, Clock: d.clk, Log: d.log, Admins: web.Admins{UID: os.Getuid(), Group: d.cfg.AdminGroup},
		Metrics: []obs.Source{d.ha.Metrics}, Status: d.replicaStatus,
		Stop: func(m store.StopMode) { d.request(StopRequest{Mode: m, Why: "a command"}) }}
	servers := obs.NewGroup(context.Background(), d.log)
	serve := func(name string, server *web.Server, l net.Listener) {
		servers.Go(name, func(context.Context) error { return server.Serve(l) })
		servers.Go(name+" shutdown", func(ctx context.Context) error {
			<-ctx.Done()
			grace, cancel := context.WithTimeout(context.Background(), replicaRequestGrace)
			defer cancel()
			return server.Shutdown(grace)
		})
	}
	socket := &borrowedListener{deadlineListener: d.sock}
	serve("socket", web.NewReplica(options, false), socket)
	if d.containerEnables("MQ_ENABLE_METRICS") {
		if l, err := net.Listen("tcp", metricsAddr); err != nil {
			d.log.Error().Err(err).Msgf("MQ_ENABLE_METRICS: cannot serve metrics on %s", metricsAddr)
		} else {
			serve("metrics", web.NewReplica(options, true), l)
		}
	}
	d.act.refuseIdle(true)
	servers.Go("unit status", func(ctx context.Context) error { return d.notify.followStatus(ctx, StatusReplica, d.replicaStatus) })
	d.group.Go("replica watchdog", func(ctx context.Context) error {
		return d.notify.watchdog(ctx, func() bool { return !d.serving.Load() })
	})
	d.ha.stopServers = sync.OnceFunc(func() {
		servers.Stop()
		_ = servers.Wait() // a request that was cut short is repeated by its sender
		_ = socket.SetDeadline(time.Time{})
		d.act.refuseIdle(false)
	})
	return nil
}

// replicaRequestGrace bounds how long a request to a replica delays its promotion.
const replicaRequestGrace = 200 * time.Millisecond

// claimSocket opens admin.sock for the queue manager, or takes it from the replica's server.
func (d *daemon) claimSocket() error {
	if d.ha == nil {
		return d.openSocket()
	}
	d.stopReplicaServers()
	return nil
}

func (d *daemon) stopReplicaServers() {
	if d.ha != nil && d.ha.stopServers != nil {
		d.ha.stopServers()
	}
}

func (d *daemon) replicaStatus() web.Status {
	st := web.Status{Name: d.opt.Name, Status: d.status.Load().(string), PID: os.Getpid(),
		Socket: paths.Socket(d.opt.DataDir, d.opt.Name), Listeners: []web.Listener{}}
	d.addReplicationStatus(&st)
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
