package clusters_test

import (
	"net"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/amqptxn"
)

func TestAMQPTransactionsOnAClusterQueue(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newCluster(t)
	addr := testnet.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	c.f1.MQSC(`SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT)
SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)
DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('app') AMQPKA(0)
START CHANNEL(AMQP)`, port)
	c.f1.WaitFor("DISPLAY QCLUSTER(Q) CLUSQMGR", "CLUSQMGR(F2)", "CLUSQMGR(B)")
	client, err := amqptxn.Dial(addr)
	must(t, err)
	defer client.Drop()
	to := client.Sender("Q")
	for i, end := range []func(string) error{client.Rollback, client.Commit} {
		txn, err := client.Begin()
		must(t, err)
		for range 4 {
			client.Send(txn, to, []string{"rolled back", "committed"}[i])
		}
		must(t, end(txn))
	}
	var got []string
	testnet.Eventually(t, "four messages", func() bool {
		got = append(append(got, c.f2.Drain("Q")...), c.b.Drain("Q")...)
		return len(got) >= 4
	})
	for _, body := range got {
		if body != "committed" || len(got) != 4 {
			t.Fatalf("got %q", got)
		}
	}
}
