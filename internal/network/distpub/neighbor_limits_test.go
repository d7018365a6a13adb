package distpub_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestProxySubscriptionsDoNotUseUpTheLimitOfDurableOnes(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, shop := pair(t)
		own := hub.Depth(qmgr.DurableStore)
		hub.MQSC("ALTER QLOCAL(%s) MAXDEPTH(%d)", qmgr.DurableStore, own+1)
		for i := range 5 {
			shop.subscribe(fmt.Sprint("R", i), fmt.Sprint("reply/", i))
		}
		hub.waitProxies("reply/0", "reply/1", "reply/2", "reply/3", "reply/4")
		hub.subscribe("FIRST", "news")
		out, err := hub.TryMQSC("DEFINE SUB(SECOND) TOPICSTR('news') DEST(FIRST)")
		if depth := hub.Depth(qmgr.DurableStore); err == nil || !strings.Contains(out, "2436") || depth != own+1 {
			t.Errorf("CURDEPTH is %d, and a subscription beyond the limit gives %s", depth, out)
		}
	})
}

func TestRetainedCopiesOfANeighborStayWithinTheLimit(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, shop := pair(t)
		hub.MQSC("ALTER QLOCAL(%s) MAXDEPTH(2)", qmgr.RetainedQueue)
		hub.subscribe("ALL", "stock/#")
		shop.waitProxies("stock/#")
		for _, item := range []string{"1", "2", "3"} {
			must(t, shop.tryPublish("stock/"+item, persistent(item), mqi.MQPMO_RETAIN))
		}
		time.Sleep(time.Minute)
		hub.expect("ALL", "1", "2")
		hub.expectDeadLetter(pubs, mqi.MQRC_PUT_NOT_RETAINED)
		if depth := hub.Depth(qmgr.RetainedQueue); depth != 2 {
			t.Errorf("the hub retains %d publications", depth)
		}
		wantReason(t, hub.tryPublish("own", persistent("own"), mqi.MQPMO_RETAIN), mqi.MQRC_PUT_NOT_RETAINED)
	})
}
