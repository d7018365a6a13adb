//go:build !race

package memorylimit

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

var (
	limitMiB     = flag.Int("limit", 64, "the memory limit in MiB")
	filterLevels = flag.Int("levels", 1, "the levels of an MQTT session's filter, up to 100; with more, fewer sessions fill the memory")
)

// defaultLog undoes the short segments of testnet, which would make checkpoints more frequent.
const defaultLog = "Log:\n SegmentSize=64M\n"

const setup = `DEFINE QLOCAL(HIGH) NPMCLASS(HIGH)
DEFINE QLOCAL(SERVED)
DEFINE QLOCAL(BACKLOG) MAXDEPTH(999999999)
ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) MAXDEPTH(999999999)
ALTER QMGR MAXHANDS(999999)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT,INQ)
SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT,GET,BROWSE,DSP,INQ)
SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('app') AUTHADD(PUB,SUB,RESUME)
DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('app')
DEFINE CHANNEL(MQTT) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('app')
START CHANNEL(MQTT) CHLTYPE(MQTT)
DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('app') AMQPKA(0)
START CHANNEL(AMQP)`

// rig is a queue manager under a limit, and the clients that make it grow. Its methods that return an error may run concurrently.
type rig struct {
	*testnet.Node
	t          testing.TB
	ctx        context.Context
	mqtt, amqp string
	peak       int // MiB

	mu      sync.Mutex
	clients []io.Closer
	added   map[string]int // by the name of a growth
}

func startRig(t testing.TB, o testnet.Options) *rig {
	o.Process, o.MemoryLimit, o.INI = true, *limitMiB, defaultLog+o.INI
	return setUp(t, testnet.Start(t, "QM1", o))
}

func setUp(t testing.TB, n *testnet.Node) *rig {
	r := &rig{Node: n, t: t, ctx: t.Context(), mqtt: testnet.FreeAddr(t), amqp: testnet.FreeAddr(t), added: map[string]int{}}
	_, mqttPort, _ := net.SplitHostPort(r.mqtt)
	_, amqpPort, _ := net.SplitHostPort(r.amqp)
	r.MQSC(setup, mqttPort, amqpPort)
	t.Cleanup(r.endClients)
	return r
}

func (r *rig) hold(c io.Closer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clients = append(r.clients, c)
}

func (r *rig) endClients() {
	for _, c := range r.clients {
		c.Close()
	}
	r.clients = nil
}

func (r *rig) add(growth string, n int) (total int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.added[growth] += n
	return r.added[growth]
}

// connect connects as an ordinary user.
func (r *rig) connect() (*mq.Conn, error) {
	c, err := mq.Connect(r.ctx, r.ClientOptions("APP"))
	if err == nil {
		r.hold(c)
	}
	return c, err
}

func (r *rig) open(queue string, mode mq.OpenMode) (*mq.Conn, *mq.Queue, error) {
	c, err := r.connect()
	if err != nil {
		return nil, nil, err
	}
	q, err := c.Open(r.ctx, queue, mode)
	return c, q, err
}

// each runs a command for the numbers from 0 to n-1, in scripts of a moderate size. Commands may fail.
func (r *rig) each(n int, format string) {
	for from := 0; from < n; from += 1000 {
		var script strings.Builder
		for i := from; i < min(from+1000, n); i++ {
			fmt.Fprintf(&script, format+"\n", i)
		}
		_, _ = r.TryMQSC(script.String())
	}
}

// level returns the name of the level in the status.
func level(n *testnet.Node) string {
	for _, warning := range n.Status().Warnings {
		if rest, found := strings.CutPrefix(warning, "the memory level is "); found {
			name, _, _ := strings.Cut(rest, ":")
			return name
		}
	}
	return "normal"
}

// getOverHTTP does what qmgrd get does.
func (r *rig) getOverHTTP(queue string) string {
	return string(r.Request(http.MethodDelete, "/ibmmq/rest/v2/messaging/qmgr/QM1/queue/"+queue+"/message"))
}

// errRefused stands for a refusal in a protocol that has no reason codes.
var errRefused = errors.New("refused for lack of memory")

func isRefusal(err error) bool {
	return errors.Is(err, mq.Reason(mqi.MQRC_STORAGE_NOT_AVAILABLE)) || errors.Is(err, errRefused)
}

// within is testnet.Eventually for an emulated machine.
func within(t testing.TB, what string, cond func() bool) {
	t.Helper()
	for deadline := time.Now().Add(5 * testnet.Timeout); !cond(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("gave up waiting for %s", what)
		}
	}
}
