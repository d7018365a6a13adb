package group_test

import (
	"fmt"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestAsynchronousPutsShareCommits(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "MAXDEPTH(2000)")
	sender, before := a.open(t, "Q", mq.Output), a.service.Stats().Transactions
	for i, text := range numbered(500) {
		m := mq.NewText(text)
		if i%97 == 96 {
			m.Persistence = mq.Persistent
		}
		check(t, sender.q.Put(t.Context(), m, mq.PutOptions{Async: true}))
	}
	sender.end()
	if n := a.service.Stats().Transactions - before; n > 250 {
		t.Errorf("500 puts took %d transactions", n)
	}
	wantTexts(t, a.Drain("Q"), numbered(500)...)

	c, h, _ := a.openDirect(t, "Q", mqi.MQOO_OUTPUT)
	defer c.Break()
	putBatch := func() string {
		c.BatchPuts()
		for _, text := range numbered(40) {
			md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
			pmo.Options = mqi.MQPMO_ASYNC_RESPONSE
			_ = c.Put(t.Context(), h, &md, &pmo, []byte(text)) // MQSTAT has the result
		}
		c.EndBatch()
		status, err := c.Stat(mqi.MQSTAT_TYPE_ASYNC_ERROR)
		check(t, err)
		return fmt.Sprint(status.PutSuccessCount, " put, ", status.PutFailureCount, " refused by ", status.ObjectName)
	}
	a.faults.once("/m/Q/", func(*txn) (*clientv3.TxnResponse, error) { return nil, rpctypes.ErrTooManyOps })
	equal(t, putBatch(), "0 put, 40 refused by Q")
	a.MQSC("ALTER QLOCAL(Q) MAXDEPTH(30)")
	equal(t, putBatch(), "30 put, 10 refused by Q")
	wantTexts(t, a.Drain("Q"), numbered(30)...)
}
