package testnet

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// ClientChannel is the server-connection channel through which tests connect as an administrator.
const ClientChannel = "TESTNET"

// qsgtest.Enable sets these for a package whose nodes are in queue-sharing groups.
var (
	OpenGroup daemon.GroupOpener
	// GroupLease reads a group directory. A member without a quorum waits that long for a write in flight before it stops.
	GroupLease = func(dir string) time.Duration { return 0 }
)

// Options configure a Node.
type Options struct {
	Process bool     // run in a child process; the package's TestMain must call Main
	INI     string   // contents of qm.ini
	Env     []string // added to the child's environment
	DataDir string   // a data directory that already holds the queue manager; blank creates one
	// Embedded spares a node in the test process the garbage collections that a queue manager forces in a process of its own.
	Embedded bool
	Release  string // a released commit whose program creates and runs the node until Upgrade; implies Process
	OnDisk   bool   // despite Economize, for example because the test runs a program in the directory

	MemoryLimit int          // in MiB, with Process; see memory_limit.go
	Alarm       *alarm.Alarm // without Process: a memory alarm whose level the test sets

	DiskMiB int // within Simulate: the space that is free for the store at each start; 0 is unlimited

	StartTimeout time.Duration // if a start can take longer than Timeout

	instance string // of a Replicated
}

// Node is a queue manager. Its address and data survive restarts. Methods that return no error fail the test and belong
// on the test's goroutine.
type Node struct {
	Name, Addr, DataDir string
	// OpenGroup joins a queue-sharing group within Simulate. qsgtest.StartSimulated sets it.
	OpenGroup daemon.GroupOpener

	t          testing.TB
	opt        Options
	log        logBuffer
	client     *http.Client
	configured bool
	machine    *machine // nil outside Simulate
	adminAddr  string   // on that machine

	limit   memoryLimit
	process *os.Process // nil in-process
	stop    func()      // nil while the node is down
	exited  chan error
	paused  atomic.Bool // by SIGSTOP
}

// New creates a queue manager without starting it.
func New(t testing.TB, name string, o Options) *Node {
	t.Helper()
	os.Setenv("QMGRD_LOOPBACK_ONLY", "1") // whatever a test defines, channels stay on this machine
	o.Process = o.Process || o.Release != ""
	n := &Node{Name: name, Addr: FreeAddr(t), DataDir: o.DataDir, t: t, opt: o}
	if n.DataDir == "" {
		n.create()
	}
	n.writeINI()
	// The limit only ends a hang. With the race detector on a busy machine, clearing a deep shared queue takes minutes.
	n.client = &http.Client{Timeout: 10 * Timeout, Transport: adminsock.Transport(paths.Socket(n.DataDir, name))}
	if m := machineOf(t); m != nil {
		n.useMachine(m)
	}
	t.Cleanup(n.cleanup)
	return n
}

func (n *Node) writeINI() {
	n.t.Helper()
	ini := "Log:\n SegmentSize=4M\n" + n.opt.INI
	if n.opt.Release == "" {
		ini = fmt.Sprintf(config.Initial, n.Name) + ini
	}
	n.check(os.WriteFile(filepath.Join(n.Dir(), "qm.ini"), []byte(ini), 0o600))
}

func (n *Node) create() {
	n.t.Helper()
	if n.DataDir = n.newDataDir(); n.opt.Release != "" {
		args := []string{"create", n.Name, "--data", n.DataDir}
		if n.opt.instance != "" {
			args = append(args, "--instance", n.opt.instance)
		}
		run(n.t, ".", Released(n.t, n.opt.Release), args...)
		return
	}
	o := qmdir.CreateOptions{DataDir: n.DataDir, Name: n.Name, SegmentSize: 1 << 20, Instance: n.opt.instance}
	if machineOf(n.t) != nil {
		o.FS, o.SegmentSize = vfs.Unsynced(), simulatedSegmentSize
	}
	_, err := qmdir.Create(context.Background(), o)
	n.check(err)
}

// Start creates and starts a queue manager.
func Start(t testing.TB, name string, o Options) *Node {
	t.Helper()
	n := New(t, name, o)
	n.Start()
	return n
}

func (n *Node) cleanup() {
	if log := n.Log(); n.t.Failed() {
		n.t.Logf("end of the log of %s:\n%s", n.Name, log[max(0, len(log)-3000):])
	}
	if n.opt.Process {
		n.Kill()
	}
	n.Stop()
}

func (n *Node) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatalf("%s: %v", n.Name, err)
	}
}

// Dir returns the queue manager's directory.
func (n *Node) Dir() string { return paths.Dir(n.DataDir, n.Name) }

// ConnName returns the listener's address as a CONNAME.
func (n *Node) ConnName() string { return ConnName(n.Addr) }

// HTTP returns a client of the admin socket. The host in URLs is ignored.
func (n *Node) HTTP() *http.Client { return n.client }

// Running reports whether the node was started and not stopped or killed since.
func (n *Node) Running() bool { return n.stop != nil }

// Start starts the queue manager, if it is down, and waits until it accepts work.
func (n *Node) Start() {
	n.t.Helper()
	if n.Running() {
		return
	}
	ready := make(chan struct{})
	n.exited = make(chan error, 1)
	if n.opt.Process {
		n.spawn(ready)
	} else {
		ctx, cancel := context.WithCancel(context.Background())
		n.stop = cancel
		go func() {
			n.exited <- n.serveInProcess(ctx, func() { close(ready) })
		}()
	}
	select {
	case <-ready:
	case err := <-n.exited:
		n.stop = nil
		n.t.Fatalf("%s did not start: %v", n.Name, err)
	case <-time.After(max(Timeout, n.opt.StartTimeout)):
		n.t.Fatalf("%s did not start in time", n.Name)
	}
	if !n.configured {
		n.configure()
	}
}

func serve(ctx context.Context, name, dataDir, addr string, o Options, log io.Writer, ready func(), restart func() error) error {
	return daemon.Run(ctx, daemon.Options{Name: name, DataDir: dataDir, Listen: addr, Log: log, LogLevel: zerolog.InfoLevel,
		Embedded: o.Embedded, Alarm: o.Alarm, Ready: ready, Restart: restart, OpenGroup: OpenGroup})
}

// configure defines the dead-letter queue and ClientChannel.
func (n *Node) configure() {
	n.t.Helper()
	n.MQSC("%s", clientAccess())
	n.configured = true
}

func clientAccess() string {
	name := strconv.Itoa(os.Getuid())
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	return fmt.Sprintf(`DEFINE QLOCAL(DLQ) REPLACE
DEFINE CHANNEL(%[1]s) CHLTYPE(SVRCONN) MCAUSER('%[2]s') MAXMSGL(104857600) REPLACE
SET CHLAUTH(%[1]s) TYPE(BLOCKUSER) USERLIST('no-such-user') ACTION(REPLACE)
ALTER QMGR DEADQ(DLQ) CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)`, ClientChannel, name)
}

// Stop shuts the queue manager down as endmqm -i does.
func (n *Node) Stop() {
	n.t.Helper()
	if !n.Running() {
		return
	}
	n.stop()
	n.stop = nil
	select {
	case err := <-n.exited:
		n.check(err)
	case <-time.After(Timeout + GroupLease(filepath.Join(n.Dir(), daemon.GroupDir))):
		n.t.Fatalf("%s did not stop in time", n.Name)
	}
	awaitForks()
}

// Quiesce stops the queue manager as endmqm -w does.
func (n *Node) Quiesce() {
	n.t.Helper()
	req, err := http.NewRequest(http.MethodPost, "http://qmgrd/qmgrd/stop?mode=quiesce", nil)
	n.check(err)
	req.Header.Set("ibm-mq-rest-csrf-token", "testnet")
	resp, err := n.client.Do(req)
	n.check(err)
	resp.Body.Close()
	select {
	case err := <-n.exited:
		n.exited <- err // for Stop
	case <-time.After(Timeout):
		n.t.Fatalf("%s did not end", n.Name)
	}
	n.Stop()
}

// Restart stops and starts the queue manager.
func (n *Node) Restart() {
	n.t.Helper()
	n.Stop()
	n.Start()
}

// Log returns the JSON log of all runs so far.
func (n *Node) Log() string {
	n.log.mu.Lock()
	defer n.log.mu.Unlock()
	return n.log.text.String()
}

// WaitLog waits for a log entry that contains all the texts.
func (n *Node) WaitLog(texts ...string) {
	n.t.Helper()
	Eventually(n.t, fmt.Sprintf("%q in the log of %s", texts, n.Name), func() bool {
		return slices.ContainsFunc(strings.Split(n.Log(), "\n"), func(line string) bool { return containsAll(line, texts) })
	})
}

func containsAll(s string, texts []string) bool {
	return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(s, text) })
}

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}
