package apply_test

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

func TestRetainedValueWithoutAnExpiryReachesARemoteQueue(t *testing.T) {
	testtier.Long(t)
	n, partner := start(t), testnet.Start(t, "PARTNER", testnet.Options{Embedded: true})
	partner.MQSC("DEFINE QLOCAL(R)")
	testnet.Channel(n, partner, "")
	retainOn(t, n, "defined", "switched")
	n.MQSC("DEFINE SUB(S) TOPICSTR('defined') DEST(R) DESTQMGR(PARTNER)")
	mustApply(t, n, "DEFINE SUB(S) TOPICSTR('switched') DEST(R) DESTQMGR(PARTNER)", false)

	md := mqi.DefaultMD()
	md.Expiry, md.Priority, md.Persistence = 0, 0, mqi.MQPER_NOT_PERSISTENT // as release 0.11.0 left it on the transmission queue
	outer, data := xmitq.Wrap(&md, []byte("stored"), "R", "PARTNER", 1208)
	stored := mq.NewText("")
	stored.Body, stored.Format, stored.Encoding = data, outer.Format, outer.Encoding
	if err := n.Connect().Put1(t.Context(), "PARTNER", stored, mq.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	partner.WaitDepth("R", 3)
	if got := partner.Drain("R"); !slices.Equal(got, []string{"defined", "switched", "stored"}) {
		t.Error(got)
	}
}
