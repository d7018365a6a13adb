package discards

import (
	"io"
	"net"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

// groupServices has the *group.Service of each group directory.
var groupServices sync.Map

func TestMain(m *testing.M) {
	qsgtest.Enable()
	testnet.OpenGroup = func(dir string, o *qmgr.Options) (obs.Source, error) {
		service, err := group.New(dir, o)
		groupServices.Store(dir, service)
		return service.Samples, err
	}
	testnet.Main(m)
}

const lastResort = qmgr.LastResortQueue

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var embedded = testnet.Options{Embedded: true}

// start returns a queue manager with the queue Q. Like a new one, it has no DEADQ.
func start(t *testing.T, name string, o testnet.Options) *testnet.Node {
	n := testnet.Start(t, name, o)
	n.MQSC("ALTER QMGR DEADQ(' ')\nDEFINE QLOCAL(Q)")
	return n
}

// startPair returns queue managers A and B with a default channel A.B. On A, R stands for Q on B, and ASTRAY for a queue that B lacks.
func startPair(t *testing.T, optionsOfB testnet.Options) (a, b *testnet.Node, link *testnet.Link) {
	a, b = start(t, "A", embedded), start(t, "B", optionsOfB)
	link = testnet.Channel(a, b, "")
	a.MQSC("DEFINE QREMOTE(R) RNAME(Q) RQMNAME(B)\nDEFINE QREMOTE(ASTRAY) RNAME(MISSING) RQMNAME(B)")
	return a, b, link
}

func startGroup(t *testing.T, names ...string) (members []*testnet.Node) {
	for _, name := range names {
		members = append(members, testnet.New(t, name, embedded))
	}
	qsgtest.Start(t, members...)
	for _, n := range members {
		n.MQSC("ALTER QMGR DEADQ(' ')")
	}
	return members
}

// fillLastResort lets the last resort take no further message.
func fillLastResort(n *testnet.Node) {
	n.MQSC("ALTER QLOCAL(%s) MAXDEPTH(%d)", lastResort, n.Depth(lastResort))
}

func persistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.Persistent
	return m
}

func publish(t *testing.T, n *testnet.Node, topic string, messages ...*mq.Message) error {
	publisher, err := n.Connect().OpenTopic(t.Context(), topic)
	for i := 0; i < len(messages) && err == nil; i++ {
		err = publisher.Publish(t.Context(), messages[i], mq.PubOptions{})
	}
	return err
}

// subscribeByMQTT connects a client with a durable session, which subscribes to # with QoS 1.
func subscribeByMQTT(t *testing.T, n *testnet.Node) net.Conn {
	addr := testnet.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	n.MQSC(`SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('device') AUTHADD(CONNECT)
SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHADD(SUB,RESUME)
DEFINE CHANNEL(MQTT) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('device')
START CHANNEL(MQTT) CHLTYPE(MQTT)`, port)
	c, err := net.Dial("tcp", addr)
	check(t, err)
	t.Cleanup(func() { c.Close() })
	const connect, subscribe = "\x10\x0d\x00\x04MQTT\x04\x00\x00\x00\x00\x01d", "\x82\x06\x00\x01\x00\x01#\x01"
	const accepted = "\x20\x02\x00\x00" + "\x90\x03\x00\x01\x01"
	_, err = io.WriteString(c, connect+subscribe)
	check(t, err)
	replies := make([]byte, len(accepted))
	_, err = io.ReadFull(c, replies)
	check(t, err)
	if string(replies) != accepted {
		t.Fatalf("CONNACK and SUBACK are %q", replies)
	}
	return c
}
