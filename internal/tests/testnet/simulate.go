package testnet

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/memnet"
)

// A simulated node cannot crash, so it skips syncs. Short log segments make its start cheap.
const simulatedSegmentSize = 256 << 10

// machine is the loopback interface of a test. The nil machine is the real one.
type machine struct {
	host  *memnet.Host
	ports atomic.Int32
}

// machines has a *machine for each test that Simulate is running.
var machines sync.Map

// Simulate runs a test in virtual time, in parallel with others. Its nodes, links and clients use a network in memory, so a wait for a
// timer costs almost nothing. The test cannot use subtests, child processes, LISTENER objects or replication. For a queue-sharing
// group, see qsgtest.StartSimulated.
func Simulate(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		machines.Store(t, &machine{host: memnet.New(0).Host("127.0.0.1", 0)})
		t.Cleanup(func() {
			time.Sleep(time.Hour) // the last timers expire
			machines.Delete(t)
		})
		test(t)
	})
}

func machineOf(t testing.TB) *machine {
	value, _ := machines.Load(t)
	m, _ := value.(*machine)
	return m
}

func (m *machine) freeAddr() string { return fmt.Sprint("127.0.0.1:", firstPort+m.ports.Add(1)) }

func (m *machine) listen(addr string) (net.Listener, error) {
	if m == nil {
		return net.Listen("tcp", addr)
	}
	return m.host.Listen(addr)
}

func (m *machine) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if m == nil {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	return m.host.Dial(ctx, addr)
}

// useMachine replaces the node's admin socket.
func (n *Node) useMachine(m *machine) {
	if n.opt.Process {
		n.t.Fatalf("%s: a child process cannot run in virtual time", n.Name)
	}
	n.machine, n.adminAddr = m, m.freeAddr()
	n.client.Transport = adminTransport{n.adminAddr, &http.Transport{DisableKeepAlives: true, DialContext: m.dial}}
}

// adminTransport sends every request to one address, whatever host its URL has.
type adminTransport struct {
	addr string
	next http.RoundTripper
}

func (t adminTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Host, r.URL.Host = t.addr, t.addr
	return t.next.RoundTrip(r)
}

// serveInProcess returns when the queue manager has ended.
func (n *Node) serveInProcess(ctx context.Context, ready func()) (err error) {
	if n.machine == nil {
		return serve(ctx, n.Name, n.DataDir, n.Addr, n.opt, &n.log, ready, nil)
	}
	disk := vfs.Unsynced()
	if n.opt.DiskMiB > 0 {
		small := errfs.New(disk)
		small.SetRoom(int64(n.opt.DiskMiB) << 20)
		disk = small
	}
	sim := daemon.Simulation{Dial: n.machine.host.Dial, Ready: func(*qmgr.Manager) { ready() },
		Store: func(o *store.Options) { o.FS, o.SegmentSize = disk, simulatedSegmentSize }}
	sim.Listener, err = n.machine.listen(n.Addr)
	if err != nil {
		return err
	}
	defer sim.Listener.Close()
	sim.Admin, err = n.machine.listen(n.adminAddr)
	if err != nil {
		return err
	}
	defer sim.Admin.Close()
	options := daemon.Options{Name: n.Name, DataDir: n.DataDir, Log: &n.log, LogLevel: zerolog.InfoLevel, OpenGroup: n.OpenGroup}
	return daemon.Simulate(ctx, options, sim)
}
