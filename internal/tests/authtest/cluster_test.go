package authtest

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// newCluster defines the cluster SALES with the full repository PARIS, which hosts ORDERS. QM1 has not joined yet.
func newCluster(t *testing.T) (r, paris *rig) {
	t.Parallel()
	r, paris = newRig(t, ""), &rig{t: t, Node: testnet.Start(t, "PARIS", testnet.Options{})}
	r.MQSC("DELETE QLOCAL(ORDERS)")
	r.grant("PRINCIPAL('shop')")
	paris.MQSC("ALTER QMGR REPOS(SALES)\nDEFINE QLOCAL(ORDERS) CLUSTER(SALES)")
	r.defineClusterChannel("CLUSRCVR", r)
	paris.defineClusterChannel("CLUSRCVR", paris)
	return r, paris
}

func (r *rig) defineClusterChannel(kind string, to *rig) {
	r.MQSC("DEFINE CHANNEL(SALES.%s) CHLTYPE(%s) CLUSTER(SALES) CONNAME('%s') SHORTTMR(1) SHORTRTY(999)", to.Name, kind, to.ConnName())
}

func TestClusterRecipeAdmitsOnlyMembers(t *testing.T) {
	testtier.Long(t)
	r, paris := newCluster(t)
	r.ca.Install(paris.Dir(), "sales-paris")
	script := refreshKeys + "\n" + recipe(t, "clusters.md", "SSLPEERMAP") + recipe(t, "clusters.md", "MCAUSER('cluster')")
	paris.MQSC("%s", script)
	r.MQSC("%s", strings.ReplaceAll(script, "PARIS", "QM1"))
	r.defineClusterChannel("CLUSSDR", paris)
	paris.WaitLog("does not use TLS")
	r.MQSC("ALTER CHANNEL(SALES.PARIS) CHLTYPE(CLUSSDR) SSLCIPH(ANY_TLS13)")
	paris.WaitLog("NOACCESS")
	r.ca.Install(r.Dir(), "sales-qm1")
	r.MQSC(refreshKeys)
	testnet.Eventually(t, "a put to the cluster queue", func() bool { return r.put(mq.Options{}) == nil })
	paris.WaitDepth("ORDERS", 1)
}

func TestClusterQueueAccessControlChoosesTheProfile(t *testing.T) {
	r, paris := newCluster(t)
	r.defineClusterChannel("CLUSSDR", paris)
	testnet.Eventually(t, "a put to the cluster queue", func() bool { return r.put(mq.Options{}) == nil })
	r.addINI("Security:\nClusterQueueAccessControl=Xmitq")
	r.Restart()
	r.denies(mq.Options{}, "lacks PUT for QUEUE SYSTEM.CLUSTER.TRANSMIT.QUEUE")
	r.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(SYSTEM.CLUSTER.TRANSMIT.QUEUE) PRINCIPAL('shop') AUTHADD(PUT)")
	r.admits(mq.Options{})
	r.addINI("ClusterQueueAccessControl=RQMName")
	r.Restart()
	r.admits(mq.Options{})
	r.MQSC("DELETE AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) PRINCIPAL('shop')")
	r.denies(mq.Options{}, "lacks PUT for QUEUE ORDERS")
}
