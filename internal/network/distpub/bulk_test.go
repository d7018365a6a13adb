package distpub_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// retainPrices publishes the numbers below count to price/0 and so on.
func (n node) retainPrices(count int) {
	c := n.Connect()
	defer c.Close()
	options := mq.PubOptions{PutOptions: mq.PutOptions{Syncpoint: true, Flags: mqi.MQPMO_RETAIN}}
	for i := range count {
		must(n.t, c.Publish(n.t.Context(), fmt.Sprint("price/", i), persistent(strconv.Itoa(i)), options))
		if i%2000 == 1999 || i == count-1 {
			must(n.t, c.Commit(n.t.Context()))
		}
	}
}

func TestRetainedPublicationsInBulkCrossTwoHopsAndThreeKills(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	count, maxDepth := testnet.Rounds(t, 1200, 100_000), testnet.Rounds(t, 200, 5000)
	var qm []node
	for i := range 3 {
		qm = append(qm, node{testnet.Start(t, fmt.Sprint("QM", i), testnet.Options{Process: true}), t})
		if i > 0 {
			connect(qm[i-1], qm[i])
			qm[i-1].MQSC("ALTER QLOCAL(%s) MAXDEPTH(%d)", qm[i].Name, maxDepth)
			qm[i].MQSC("ALTER QLOCAL(%s) MAXDEPTH(%d)", qm[i-1].Name, maxDepth)
			qm[i].join(qm[i-1])
		}
	}
	publisher, far := qm[0], qm[2]
	publisher.MQSC("DEFINE QREMOTE(FAR) RNAME(APP) RQMNAME(QM2) XMITQ(QM1)")
	publisher.retainPrices(count)
	far.MQSC("DEFINE QLOCAL(APP)\nDEFINE QLOCAL(LQ) MAXDEPTH(999999)")
	far.MQSC("DEFINE SUB(S) TOPICSTR('price/#') DEST(LQ)")
	for i, victim := range qm {
		testnet.Eventually(t, "progress", func() bool { return far.Depth("LQ") > count*i/8 })
		victim.Kill()
		victim.Start()
		t.Logf("%s was killed at %d of %d", victim.Name, far.Depth("LQ"), count)
		publisher.Put("FAR", victim.Name)
		far.expect("APP", victim.Name)
	}
	for part := 1; part <= 10; part++ {
		testnet.Eventually(t, "progress", func() bool { return far.Depth("LQ") >= count*part/10 })
	}
	settle(qm...)
	var got []int
	for _, text := range far.Drain("LQ") {
		number, err := strconv.Atoi(text)
		must(t, err)
		got = append(got, number)
	}
	if distinct := len(slices.Compact(slices.Sorted(slices.Values(got)))); len(got) != count || distinct != count {
		t.Errorf("%d publications have arrived, %d of them distinct; want %d", len(got), distinct, count)
	}
	for _, n := range qm {
		n.expect("DLQ")
	}
}
