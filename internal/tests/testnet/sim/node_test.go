package sim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/memnet"
)

var (
	background    = context.Background()
	user, group   = qmdir.Account()
	administrator = auth.System(user)
)

// node is a machine with one queue manager. It is that queue manager's clock.
type node struct {
	clock.Clock
	nodeShape
	w                    *world
	name, ip             string
	index                int
	channels, xmitQueues []string
	inGroup              *member // nil outside a queue-sharing group

	data       *crashfs.FS // belongs to the operation that has claimed the machine, as backup does
	backup     *savedCopy
	moves      atomic.Int32 // to another port
	advice     sync.Map     // by queue: the command with which the log has advised to define it
	process    atomic.Pointer[process]
	shortWaits atomic.Int64    // of a second or less
	retaining  invariants.Turn // keeps the numbers of its retained publications in the order of their puts

	// Guarded by world.mu.
	parent             *node // as the operator intends it, also before the join
	joined             bool
	proxyUp, proxyDown bool                // the first join has put the proxy subscriptions for that direction in place
	lastDelivered      map[string]*message // by retained topic, to SUB(STATE)
	newest             map[string]*message // by topic: the latest publication that it has retained
}

// process is one run of a queue manager.
type process struct {
	node      *node
	manager   *qmgr.Manager
	host      *memnet.Host
	disk      *disk
	stops     chan daemon.StopRequest
	exited    chan error
	stopping  chan struct{}
	crashed   atomic.Bool // whatever it still returns, no real caller would have seen
	consumers sync.WaitGroup
}

func (n *node) String() string { return n.name }
func (n *node) Now() time.Time { return time.Now().Add(n.skew) }

func (n *node) port() int32      { return 1414 + n.moves.Load() }
func (n *node) connName() string { return fmt.Sprintf("%s(%d)", n.ip, n.port()) }

func (n *node) After(d time.Duration) <-chan time.Time {
	if d <= time.Second {
		n.shortWaits.Add(1)
	}
	return time.After(d)
}

func (n *node) scratch() string { return must(os.MkdirTemp(n.w.dir, "disk")) }

func (n *node) mount() *disk {
	return &disk{FS: errfs.New(n.data), Clock: n, syncTime: n.w.shape.syncTime}
}

// create replaces the queue manager with a new one.
func (n *node) create() {
	dir := paths.Dir(n.w.dir, n.name)
	check(os.MkdirAll(filepath.Join(dir, qmdir.ErrorsDir), 0o700))
	check(os.WriteFile(filepath.Join(dir, config.FileName), fmt.Appendf(nil, config.Initial, n.name), 0o600))
	n.data = crashfs.New(n.scratch())
	var o store.Options
	n.mount().configure(&o)
	s := must(store.Start(o))
	check(qmgr.Create(qmgr.Options{Name: n.name, Store: s, Clock: n, Log: new(zerolog.Nop()), User: user, Group: group}))
	check(s.Close(store.Immediate, nil))
}

// start starts the queue manager and its consumers. The scripts run before anybody can connect.
func (n *node) start(scripts ...string) {
	p := &process{node: n, host: n.w.net.Host(n.ip, n.skew), disk: n.mount(), stops: make(chan daemon.StopRequest, 1),
		exited: make(chan error, 1), stopping: make(chan struct{})}
	o := daemon.Options{Name: n.name, DataDir: n.w.dir, Log: p, LogLevel: zerolog.InfoLevel, Stops: p.stops, OpenGroup: p.openGroup}
	for _, script := range scripts {
		name := filepath.Join(n.scratch(), "start.mqsc")
		check(os.WriteFile(name, []byte(script), 0o600))
		o.Scripts = append(o.Scripts, name)
	}
	ready := make(chan *qmgr.Manager)
	machine := daemon.Simulation{Listener: must(p.host.Listen(fmt.Sprint(n.ip, ":", n.port()))), Dial: p.host.Dial, Clock: n,
		Store: p.disk.configure, Ready: func(m *qmgr.Manager) {
			n.observePublications(m)
			ready <- m
		}}
	go func() {
		err := daemon.Simulate(background, o, machine)
		machine.Listener.Close()
		p.host.Exit()
		p.exited <- err
	}()
	select {
	case p.manager = <-ready:
	case err := <-p.exited:
		panic(fmt.Sprintf("%s does not start: %v. The trace is in %s", n, err, n.w.saveTrace()))
	}
	n.w.tell("%s: strmqm", n)
	if n.inGroup != nil {
		p.consumers.Go(p.consumeLive)
	} else {
		p.startConsumers()
	}
	n.process.Store(p)
	n.w.reach(startedInDoubt, len(n.channelsInDoubt()) > 0)
}

// ending is a way for a queue manager to end.
type ending string

const (
	quiesced    ending = "endmqm -w"
	immediately ending = "endmqm -i"
	killed      ending = "kill -9"
	powerCut    ending = "the power fails"
)

// stop ends the queue manager. The seed chooses the writes that survive a power cut.
func (n *node) stop(how ending, seed uint64) {
	p, mode := n.process.Swap(nil), store.Preempt
	n.w.tell("%s: %s", n, how)
	p.crashed.Store(how == killed || how == powerCut)
	switch how {
	case quiesced:
		mode = store.Quiesce
	case immediately:
		mode = store.Immediate
	case killed:
		p.host.Exit()
		n.data = n.copyOf(n.data)
	case powerCut:
		p.host.Vanish()
		n.data = must(n.data.Crash(crashfs.Random, seed, n.scratch()))
	}
	close(p.stopping)
	p.stops <- daemon.StopRequest{Mode: mode, Why: "a command"}
	if err := <-p.exited; err != nil && !p.crashed.Load() {
		n.w.violate(failed, n, nil, "the stop: %v", err)
	}
	p.consumers.Wait()
}

// copyOf copies a disk, which from then on can only be copied again.
func (n *node) copyOf(data *crashfs.FS) *crashfs.FS {
	return must(data.Crash(crashfs.All, 0, n.scratch()))
}

// Write takes one log entry.
func (p *process) Write(line []byte) (int, error) {
	if !p.crashed.Load() {
		p.node.w.checkLogEntry(p.node, strings.TrimSpace(string(line)))
	}
	return len(line), nil
}

// connect runs an application, unless the queue manager is down. p may be nil.
func (p *process) connect(application func(*qmgr.Conn)) {
	if p == nil {
		return
	}
	c, err := p.manager.Connect(background, administrator, qmgr.ConnectOptions{})
	if err == nil {
		defer c.Break()
		application(c)
	}
}

// sleep returns false if the queue manager begins to stop first.
func (p *process) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-p.stopping:
		return false
	}
}
