package routes

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// The rows of the outage table for an ordinary operation: a hub is stopped, backed up and restored beside a partner that does not answer.

// arrivalSlack is by how much a busy machine may delay an arrival. A wait for the partner would take five minutes.
const arrivalSlack = 10 * time.Second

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

// arrivals says how many publications a running subscriber had, and after what time.
type arrivals struct {
	release string
	count   int
	took    time.Duration
}

func (a arrivals) String() string {
	return fmt.Sprintf("%s has %d after %v", a.release, a.count, a.took.Round(time.Millisecond))
}

// compareRestores judges the last release by the others.
func compareRestores(t *testing.T, partner string, releases []string) {
	var results []arrivals
	for _, release := range releases {
		results = append(results, publishAfterRestore(t, partner, release))
	}
	got := results[len(results)-1]
	for _, before := range results[:len(results)-1] {
		if got.count < tableBacklog || got.took > before.took+arrivalSlack {
			t.Errorf("WORSE: %v, %v", got, before)
		} else {
			t.Logf("%v, %v", got, before)
		}
	}
}

func publishAfterRestore(t *testing.T, kind, release string) arrivals {
	o := testnet.Options{Process: true, Release: release}
	hub, child, partner := testnet.Start(t, "HUB", o), testnet.Start(t, "A", o), testnet.Start(t, "B", o)
	defer func() {
		for _, n := range []*testnet.Node{hub, child, partner} {
			n.Stop()
		}
	}()
	joinHub(hub, child)
	child.MQSC("DEFINE QLOCAL(OUT)\nDEFINE SUB(S) TOPICSTR('news') DEST(OUT) PSPROP(NONE)")
	hub.MQSC("DEFINE TOPIC(NEWS) TOPICSTR('news')\nDEFINE QALIAS(IN) TARGTYPE(TOPIC) TARGET(NEWS) DEFPSIST(YES)")
	hub.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(news)")
	silentPartners[kind](hub, partner)

	hub.Rehost()
	sent := numbered(tableBacklog)
	hub.Put("IN", sent...)
	began := time.Now()
	got := child.Drain("OUT")
	for len(got) < len(sent) && time.Since(began) < tableOutage {
		time.Sleep(50 * time.Millisecond)
		got = append(got, child.Drain("OUT")...)
	}
	result := arrivals{cmp.Or(release, "current"), len(got), time.Since(began)}
	if !slices.Equal(got, sent[:min(len(got), len(sent))]) {
		t.Errorf("%s has doubled or reordered publications: %q", result.release, got)
	}
	return result
}
