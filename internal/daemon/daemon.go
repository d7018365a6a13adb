package daemon

import (
	"context"
	"os"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm/gauge"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/clients"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/notify"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/daemon/services"
	"github.com/qmgrd/qmgrd/internal/daemon/support"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/network/cluster"
	"github.com/qmgrd/qmgrd/internal/network/distpub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/server/mqtt"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/store"
)

// process is what the daemon and its parts share. The steps of the start fill it in.
type process struct {
	opt  Options
	clk  clock.Clock
	life *lifecycle.Machine
	unit *notify.Unit
	act  *ports.Activation

	dir       string
	cfg       config.Config
	log       *zerolog.Logger
	group     *obs.Group   // the goroutines that end after the store is closed
	early     *ports.Early // the peers of all ports that have not logged in
	listeners *ports.Listeners
	services  *services.Host
	metrics   []obs.Source // added by features
	qm        *qmgr.Manager
	changes   *changelog.Log
	traces    trace.Hub
	history   *history.History // nil if it is off
	hasStore  atomic.Bool      // the history may ask the store for its space

	parsed atomic.Pointer[parsedConfig] // see currentConfig

	httpAddr  string
	metricsAt string // address of the metrics, when a container asks for them
}

// daemon starts, connects and stops the parts of one queue manager.
type daemon struct {
	*process
	support support.Collector
	created bool // by this start

	controllerWarning string // why amqzxma0 does not run
	diskCheck         diskCheck

	multi    *multiInstance // nil unless a standby is permitted
	ha       *replication   // nil unless the queue manager is replicated
	sim      Simulation     // zero unless Simulate runs the daemon
	socket   *adminSocket
	security *security
	startup  *startup

	alarm *alarm.Alarm // nil if the memory is that of another program
	gauge *gauge.Gauge // nil unless it sets the alarm

	progress store.Progress
	store    store.Store
	clients  *clients.Server
	channels *channel.Engine
	ownPorts []*portchannel.Set // the AMQP channels and the MQTT channels
	mqtt     *mqtt.Engine
	serving  servingChannels
	clusters *cluster.Service
	pubsub   *distpub.Engine
	balanced balancedClients
	commands *commandServer
	flows    *flow.Engine
	spans    spanExport
	diffs    *diff.Service
	applies  *apply.Service
	// openClients counts the connections of SVRCONN, AMQP and MQTT channels by their definitions.
	openClients unapplied.Clients
	// foreground maps the listeners of runmqlsr to channels that endmqlsr closes.
	foreground sync.Map

	// Only the goroutine of Run uses these.
	releases     []func() error
	stopper      sync.WaitGroup // followStop
	failure      error
	releaseErr   error
	messagesLost bool // NPMCLASS(HIGH) messages could not be saved
}

// newDaemon also returns the context for the start.
func newDaemon(ctx context.Context, o Options) (*daemon, context.Context) {
	if o.Exit == nil {
		o.Exit = os.Exit
	}
	p := &process{opt: o, clk: clock.Real(), act: &ports.Activation{}, early: ports.NewEarly()}
	if !o.Embedded { // otherwise systemd's variables and sockets belong to the embedding program
		p.act = ports.NewActivation()
	}
	if o.Temporary != nil {
		p.act = ports.Borrow(o.Temporary.Sockets)
	}
	p.life, ctx = lifecycle.Start(ctx, o.Stops)
	p.unit = notify.New(p.life, p.clk, o.Embedded)
	s := &security{process: p}
	return &daemon{process: p, security: s, startup: &startup{process: p, security: s}}, ctx
}
