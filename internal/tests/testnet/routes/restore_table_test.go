package routes

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// The rows of the outage table for an ordinary operation: a hub is stopped, backed up and restored beside a partner that does not answer.

var silentPartners = map[string]func(hub, partner *testnet.Node){
	"stopped": func(hub, partner *testnet.Node) {
		joinHub(hub, partner)
		partner.Stop()
	},
	"one-way": func(hub, partner *testnet.Node) { testnet.Channel(hub, partner, "") },
	"misnamed": func(hub, partner *testnet.Node) {
		partner.MQSC("DEFINE CHANNEL(PAY) CHLTYPE(RCVR)")
		hub.MQSC(`DEFINE QLOCAL(XQ1) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL(PAY) CHLTYPE(SDR) XMITQ(XQ1) CONNAME('%s')`, partner.ConnName())
	},
}

func joinHub(hub, child *testnet.Node) {
	testnet.Channel(hub, child, "")
	testnet.Channel(child, hub, "")
	child.MQSC("ALTER QMGR PARENT(%s)", hub.Name)
	child.WaitFor("DISPLAY PUBSUB TYPE(PARENT)", "STATUS(ACTIVE)")
}

// checkRestore fails if the hub waits for the partner, which would take five minutes.
func checkRestore(t *testing.T, kind string) {
	o := testnet.Options{Process: true}
	hub, child, partner := testnet.Start(t, "HUB", o), testnet.Start(t, "A", o), testnet.Start(t, "B", o)
	joinHub(hub, child)
	child.MQSC("DEFINE QLOCAL(OUT)\nDEFINE SUB(S) TOPICSTR('news') DEST(OUT) PSPROP(NONE)")
	hub.MQSC("DEFINE TOPIC(NEWS) TOPICSTR('news')\nDEFINE QALIAS(IN) TARGTYPE(TOPIC) TARGET(NEWS) DEFPSIST(YES)")
	hub.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(news)")
	silentPartners[kind](hub, partner)

	hub.Rehost()
	sent := numbered(tableBacklog)
	hub.Put("IN", sent...)
	child.WaitDepth("OUT", len(sent))
	if got := child.Drain("OUT"); !slices.Equal(got, sent) {
		t.Errorf("the subscriber has %q", got)
	}
}
