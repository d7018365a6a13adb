package daemon

import (
	"context"
	"io"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/manual"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/controller"
	"github.com/qmgrd/qmgrd/internal/daemon/devaccess"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// VRMF is the command level that clients and the error log see.
const VRMF = "9.4.1.0"

// Options of Run.
type Options struct {
	Name    string
	DataDir string

	Create       bool // make it when it is missing
	Container    bool // the environment names it
	Listen       string
	HTTP         string
	HTTPInsecure bool
	Scripts      []string // --mqsc: files, or directories whose *.mqsc run in name order
	// Variables are replaced in all start-up scripts. If it is nil, the scripts are literal.
	Variables *load.Variables
	// Dev makes the objects and users that tutorials assume (docs/dev-setup.md).
	Dev bool
	// LowLatency keeps the processors awake while clients send much.
	LowLatency bool
	Lenient    bool // a failing start-up command is logged, not fatal

	// NoAutoStart starts no listener, service or command server (strmqm -ns).
	NoAutoStart bool
	// ResetDefaults replaces the SYSTEM objects instead of running start-up scripts (strmqm -c).
	ResetDefaults bool
	// InstallPath returns a directory whose bin holds the commands under their MQ names. It may be nil.
	InstallPath func() string
	// Manual is what the console and runmqsc show. It may be nil.
	Manual *manual.Manual

	// Standby permits a second instance on the same directory, and makes this one the standby if another is active (strmqm -x).
	Standby bool
	// StandbyLog takes the log while the directory belongs to another instance, and OnStandby, if set, is called when that begins.
	StandbyLog io.Writer
	OnStandby  func()

	// OnReplica, if set, is called once if this instance of a replicated queue manager does not start as the active one.
	OnReplica func()
	// Restart calls RestartProcess when an active instance loses its role. If it is nil, Run returns an error instead.
	Restart func() error

	// Controller is the process amqzxma0, which Run starts and ends. It is nil outside IBM's layout.
	Controller *controller.Process

	// Unit names the systemd unit that runs this process, if any.
	Unit string

	// AcceptLoss starts on a damaged store and gives up what is damaged.
	AcceptLoss bool
	// Embedded leaves the garbage collector to the program that hosts the queue manager.
	Embedded bool
	// EndsProcess says that the process exits, or is replaced, after Run. Otherwise Run waits until the history has left the directory.
	EndsProcess bool
	// Alarm, if it is set, replaces the memory alarm of the process with one whose level the caller sets.
	Alarm *alarm.Alarm
	// Temporary is nil unless the queue manager is one for tests.
	Temporary *Temporary

	FS        vfs.FS    // of the store; nil is the machine's
	historyFS vfs.FS    // likewise for the history
	Log       io.Writer // JSON lines
	LogLevel  zerolog.Level
	// OpenGroup is required for a member of a queue-sharing group.
	OpenGroup GroupOpener
	// WithFlows, if set, is given the flow engine before the start.
	WithFlows func(*flow.Engine)
	// Ready is called once, when work is accepted.
	Ready func()
	// Stops brings stop requests from outside (signals); may be nil.
	Stops <-chan StopRequest
	// Exit ends the process at once; a preemptive stop calls it. Tests put something else here.
	Exit func(code int)
}

// hasDevObjects reports whether the start defines the developer objects.
func (o *Options) hasDevObjects() bool { return o.Dev && devObjects() }

// CreateManager creates the queue manager that a start has found missing.
func (o *Options) CreateManager(ctx context.Context) error {
	if _, err := qmdir.Create(ctx, o.Creation()); err != nil || !o.hasDevObjects() {
		return err
	}
	return devaccess.OpenByDefault(paths.Dir(o.DataDir, o.Name))
}

// Creation is how a start makes the manager that is missing. One that a container brings, or that has no developer objects though it
// was started with --dev, listens; developer objects have a listener of their own.
func (o *Options) Creation() qmdir.CreateOptions {
	c := qmdir.CreateOptions{DataDir: o.DataDir, Name: o.Name}
	if o.Listen == "" && (o.Container || o.Dev) && !o.hasDevObjects() {
		c.Port = containerPort
	}
	if o.Container || o.Dev {
		c.Instance = nativeha.ContainerInstance()
	}
	return c
}

// ListenWarning is blank unless Listen opens a port that the operator may expect NoAutoStart to keep closed.
func (o *Options) ListenWarning() string {
	if !o.NoAutoStart || o.Listen == "" {
		return ""
	}
	return "--listen opens " + o.Listen + " in spite of --no-autostart, so clients and other queue managers can connect"
}
