package clusters_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// newUniform creates three queue managers from one stanza and one script.
func newUniform(t *testing.T) (nodes []*node) {
	script := filepath.Join(t.TempDir(), "uniform.mqsc")
	must(t, os.WriteFile(script, []byte(`DEFINE QLOCAL(Q) CLUSTER('+AUTOCL+') REPLACE
DEFINE CHANNEL('+AUTOCL+_+QMNAME+') CHLTYPE(CLUSRCVR) CLUSTER('+AUTOCL+') CONNAME('+CONNAME+') REPLACE `+quickRetry), 0o600))
	for _, name := range []string{"U1", "U2", "U3"} {
		nodes = append(nodes, start(t, name))
	}
	for _, n := range nodes {
		n.Stop()
		must(t, os.WriteFile(filepath.Join(n.Dir(), "qm.ini"), fmt.Appendf(nil, `Log:
 SegmentSize=1M
AutoCluster:
 Type=Uniform
 ClusterName=UC
 Repository1Name=U1
 Repository1Conname=%s
 Repository2Name=U2
 Repository2Conname=%s
 BalanceInterval=1
AutoConfig:
 MQSCConfig=%s
Variables:
 CONNAME=%s
`, nodes[0].ConnName(), nodes[1].ConnName(), script, n.ConnName()), 0o600))
	}
	return nodes
}

func TestUniformClusterSpreadsReconnectableClients(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	nodes := newUniform(t)
	first := nodes[0]
	first.Start() // alone at first, so that no client is moved before it is ready
	first.WaitFor("DISPLAY QMSTATUS ALL", "AUTOCLUS(UNIFORM)", "UNICLUS(UC)")
	var getters sync.WaitGroup
	t.Cleanup(getters.Wait)
	connect := func(name string, reconnect *mq.Reconnect) (*mq.Conn, *mq.Queue) {
		c, err := mq.Connect(t.Context(), mq.Options{Channel: testnet.ClientChannel, ApplName: name, Reconnect: reconnect,
			Addr: strings.Join([]string{first.Addr, nodes[1].Addr, nodes[2].Addr}, ",")})
		must(t, err)
		t.Cleanup(func() { c.Close() })
		q, err := c.Open(t.Context(), "Q", mq.InputShared|mq.Output)
		must(t, err)
		return c, q
	}
	var workers []*mq.Conn
	for range 6 {
		c, q := connect("worker", &mq.Reconnect{})
		workers = append(workers, c)
		getters.Go(func() {
			if _, err := q.Get(t.Context(), mq.GetOptions{Wait: time.Hour}); t.Context().Err() == nil {
				t.Errorf("a waiting get ended: %v", err)
			}
		})
	}
	for range 2 {
		connect("fixed", nil)
		_, q := connect("busy", &mq.Reconnect{})
		must(t, q.Put(t.Context(), mq.NewText("uncommitted"), mq.PutOptions{Syncpoint: true}))
	}
	for _, n := range nodes {
		n.Start()
	}
	for _, n := range nodes {
		waitRows(t, n, "DISPLAY QCLUSTER(Q)", len(nodes))
	}
	testnet.Eventually(t, "two workers on each member", func() bool {
		got := map[string]int{}
		for _, c := range workers {
			got[c.QueueManager()]++
		}
		return maps.Equal(got, map[string]int{"U1": 2, "U2": 2, "U3": 2})
	})
	nodes[2].WaitFor("DISPLAY APSTATUS('worker')", "BALANCED(YES)", " COUNT(6)", "MOVCOUNT(6)", "CLUSTER(UC)")
	waitRows(t, first, "DISPLAY APSTATUS('worker') TYPE(QMGR) WHERE(COUNT EQ 2)", 3)
	first.WaitFor("DISPLAY APSTATUS('fixed') TYPE(LOCAL)", "MOVABLE(NO)", "IMMREASN(NOTRECONN)")
	first.WaitFor("DISPLAY APSTATUS('fixed')", "BALANCED(NO)", " COUNT(2)")
	waitRows(t, first, "DISPLAY APSTATUS('busy') TYPE(LOCAL) WHERE(IMMREASN EQ INTRANS)", 2)
}

func TestFaultyAutoClusterStanzaIsLoggedAndIgnored(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for keys, cause := range map[string]string{
		"Type=Uniform": "needs ClusterName",
		"Type=Other":   "use Uniform",
		"Type=Uniform\nClusterName=UC\nRepository1Name=A":    "Repository1Conname",
		"BalanceInterval=soon\nType=Uniform\nClusterName=UC": "number of seconds",
	} {
		n := testnet.Start(t, "A", testnet.Options{INI: "AutoCluster:\n" + keys + "\n"})
		n.WaitLog("AMQ7090E", "AutoCluster", cause)
		n.WaitFor("DISPLAY QMSTATUS AUTOCLUS", "AUTOCLUS(NONE)")
	}
}
