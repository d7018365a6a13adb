package routes

import (
	"fmt"
	"os/user"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) {
	qsgtest.Enable()
	debug.SetGCPercent(400)
	testnet.Main(m)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func userName() string {
	u, err := user.Current()
	if err != nil {
		panic(err)
	}
	return u.Username
}

// quickRetry makes channels reconnect soon. quickDeadLetter makes them give up a full or disabled queue soon.
const (
	quickRetry      = "SHORTTMR(1) SHORTRTY(999999)"
	quickDeadLetter = "MRRTY(2) MRTMR(20)"
)

// site is a queue manager of the network.
type site struct {
	*testnet.Node                     // the active instance, if it is replicated
	instances     *testnet.Replicated // or nil
	amqpAddr      string
	conn          *mq.Conn
	script        strings.Builder // commands that have yet to run
}

// connection returns a connection that lasts until the queue manager stops.
func (s *site) connection() *mq.Conn {
	if s.conn != nil {
		select {
		case <-s.conn.Done():
		default:
			return s.conn
		}
	}
	s.conn = s.Connect()
	return s.conn
}

func (s *site) define(format string, a ...any) { fmt.Fprintf(&s.script, format+"\n", a...) }

func (s *site) runScript() {
	if s.script.Len() > 0 {
		s.MQSC("%s", &s.script)
		s.script.Reset()
	}
}

func (s *site) stop() {
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
	s.Stop()
}

// network has four queue managers. A and B are a queue-sharing group, whose only voter is A. A, B and C are a cluster. D is
// A's child in a hierarchy. Channels connect A and B with C, and A with D. H, if it is there, is replicated and connected with C.
type network struct {
	*testing.T
	sites   map[string]*site
	clients map[string]client

	directory *testnet.Link // to the LDAP server, if there is one
}

var embedded = testnet.Options{Embedded: true}

// startNetwork starts the network. The queue managers named in old run the given release.
func startNetwork(t *testing.T, release, old string) *network {
	w := &network{T: t, sites: map[string]*site{}}
	for _, name := range []string{"A", "B", "C", "D"} {
		o := embedded
		if strings.Contains(old, name) {
			o = testnet.Options{Release: release}
		}
		w.sites[name] = &site{Node: testnet.New(t, name, o)}
	}
	a, b, c, d := w.sites["A"], w.sites["B"], w.sites["C"], w.sites["D"]
	qsgtest.Start(t, a.Node, b.Node)
	c.Start()
	d.Start()
	connect(a, c)
	connect(b, c)
	connect(a, d)
	const clusterChannel = "DEFINE CHANNEL(CL.%s) CHLTYPE(%s) CLUSTER(CL) CONNAME('%s') %s"
	c.define("ALTER QMGR REPOS(CL)\nDEFINE QREMOTE(D) RQMNAME(D) XMITQ(A)")
	for _, s := range []*site{a, b, c} {
		s.define(clusterChannel, s.Name, "CLUSRCVR", s.ConnName(), quickRetry+" "+quickDeadLetter)
		if s != c {
			s.define(clusterChannel, c.Name, "CLUSSDR", c.ConnName(), quickRetry)
		}
	}
	c.define("DEFINE TOPIC(CLUSTERED) TOPICSTR('clustered') CLUSTER(CL)")
	b.define("DEFINE QREMOTE(D) RQMNAME(D) XMITQ(C)")
	d.define("ALTER QMGR DEFXMITQ(A) PARENT(A)")
	for _, s := range w.sites {
		s.defineAMQP(t)
	}
	w.runScripts()
	a.WaitFor("DISPLAY TCLUSTER(CLUSTERED)", "CLUSQMGR(C)")
	b.WaitFor("DISPLAY TCLUSTER(CLUSTERED)", "CLUSQMGR(C)")
	w.clients = newClients(t)
	return w
}

// addReplicated adds H.
func (w *network) addReplicated() {
	instances := testnet.StartReplicated(w.T, "H")
	h := &site{Node: instances.Active(), instances: instances}
	w.sites["H"] = h
	connect(w.sites["C"], h)
	w.runScripts()
}

// connect defines channels in both directions.
func connect(x, y *site) {
	for from, to := range map[*site]*site{x: y, y: x} {
		name, address := from.Name+"."+to.Name, to.ConnName()
		if to.instances != nil {
			address = to.instances.ConnName()
		}
		to.define("DEFINE CHANNEL(%s) CHLTYPE(RCVR) %s", name, quickDeadLetter)
		from.define(`DEFINE QLOCAL(%[2]s) USAGE(XMITQ) PROPCTL(NONE) TRIGGER TRIGDATA(%[1]s) INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL(%[1]s) CHLTYPE(SDR) XMITQ(%[2]s) CONNAME('%[3]s') %[4]s`, name, to.Name, address, quickRetry)
	}
}

func (w *network) runScripts() {
	for _, s := range w.sites {
		s.runScript()
	}
}
