package daemon

import (
	"cmp"
	"context"
	"net"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
	"github.com/qmgrd/qmgrd/internal/server/web"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Simulation replaces the machine's sockets and clock, so that a queue manager can run under testing/synctest.
type Simulation struct {
	Listener net.Listener // for clients and channels
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	// Ready takes the place of Options.Ready.
	Ready func(*qmgr.Manager)

	// The others are optional.
	Admin net.Listener // for HTTP; every caller is an administrator
	Clock clock.Clock
	Store func(*store.Options) // changes how the store is opened
}

// Simulate is Run for a single instance on a simulated machine. It has the same features and stops in the same way, but it neither
// locks the directory nor watches its files. The caller closes the listeners.
func Simulate(ctx context.Context, o Options, sim Simulation) error {
	o.Embedded, o.Exit = true, func(int) {}
	d, ctx := newDaemon(ctx, o)
	d.sim, d.clk = sim, cmp.Or(sim.Clock, d.clk)
	started := d.runSteps(ctx, d.findDirectory, d.readConfig, d.openLogs, d.prepareHosts, d.openSpans, d.openHistory, d.openSimulatedStore,
		d.startManager, d.runStartupScripts, d.startApplications, d.prepareClients)
	if started {
		d.admitSimulated()
		sim.Ready(d.qm)
	}
	return d.finish()
}

func (d *daemon) openSimulatedStore(context.Context) (err error) {
	o := d.storeOptions()
	if d.sim.Store != nil {
		d.sim.Store(&o)
	}
	d.store, err = store.Start(o)
	if err != nil {
		return err
	}
	d.atEnd(func() error {
		err := d.closeStore()
		d.life.Send(lifecycle.Closed{})
		d.stopper.Wait()
		return err
	})
	return nil
}

func (d *daemon) admitSimulated() {
	d.group.Go("listener", func(ctx context.Context) error {
		context.AfterFunc(ctx, func() { d.sim.Listener.Close() })
		return d.clients.Serve(ctx, hosted.CommandLineListener, d.sim.Listener)
	})
	d.channels.Ready()
	d.admitToPortChannels()
	if d.sim.Admin != nil {
		server := web.New(d.webOptions(true))
		d.group.Go("HTTP", func(ctx context.Context) error {
			context.AfterFunc(ctx, func() { server.Close() })
			return server.Serve(d.sim.Admin)
		})
	}
}
