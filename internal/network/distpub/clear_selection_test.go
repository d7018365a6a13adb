package distpub_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestGlobalClearKeepsToItsApplicationAndPattern(t *testing.T) {
	testtier.Long(t)
	nodes := chain(t, 2)
	subscriber, publisher := nodes[0], nodes[1]
	subscriber.subscribe("S", "site/#")
	publisher.waitProxies("site/#")
	retain := func(application, topic string) {
		options := publisher.ClientOptions(testnet.ClientChannel)
		options.ApplName = application
		c, err := mq.Connect(t.Context(), options)
		must(t, err)
		defer c.Close()
		must(t, c.Publish(t.Context(), topic, persistent("x"), mq.PubOptions{PutOptions: mq.PutOptions{Flags: mqi.MQPMO_RETAIN}}))
	}
	for i := range 30 {
		retain("devices", fmt.Sprintf("site/dev%d/state", i))
	}
	retain("scada", "site/dev7/state")
	retain("devices", "site/config/state")
	settle(nodes...)

	publisher.MQSC("CLEAR TOPICSTR('site/dev*') CLRTYPE(RETAINED) WSCHEMA(CHAR) APPLNAME('devices') SCOPE(GLOBAL)")
	settle(nodes...)
	for _, n := range nodes {
		left := n.values("DISPLAY TPSTATUS('site/#') WHERE(RETAINED EQ YES)", "TOPICSTR")
		slices.Sort(left)
		if !slices.Equal(left, []string{"site/config/state", "site/dev7/state"}) {
			t.Errorf("%s retains %q", n.Name, left)
		}
	}
}
