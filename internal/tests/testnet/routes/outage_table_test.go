package routes

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	tableBacklog = 20               // messages on each route
	tableOutage  = 15 * time.Second // longer than the default retries of one message, on any route
	channelRetry = 10 * time.Second // for how long a receiver retries one message
	putDisabled  = "PUT(DISABLED)"
	tableRoom    = 5 // MAXDEPTH of a full destination
)

// tableRoutes all end on A, each at the queue NAME.OUT. They begin at NAME.IN.
var tableRoutes = []struct{ name, origin string }{
	{"CHANNEL", "C"}, {"CLUSTER", "C"}, {"HIERARCHY", "C"}, {"IGQ", "B"}, {"FLOW", "A"}, {"DELAY", "A"},
}

var outageSample = []string{"persistent full DEADQ=true", "NORMAL disabled DEADQ=false", "restore beside a stopped partner"}

type outageCase struct {
	fault string // an attribute of each destination
	deadq bool
	class string // persistent, HIGH or NORMAL
}

// fates counts what has become of a route's messages.
type fates struct{ arrived, deadLettered, waiting, discarded int }

// limits returns how many messages must arrive by a route after an outage of some length, and how many it may discard.
func (c outageCase) limits(route string, lasted time.Duration) (minArrived, maxDiscarded int) {
	persistent, overChannel := c.class == "persistent", route == "CHANNEL" || route == "CLUSTER"
	canWait := persistent && route != "FLOW" || route == "DELAY" || c.class == "HIGH" && overChannel
	switch {
	case canWait && !c.deadq:
		minArrived = tableBacklog
	case overChannel: // it gives up on one message at a time, and its timing can cost one more
		minArrived = tableBacklog - int(lasted/channelRetry) - 1
	case c.fault != putDisabled:
		minArrived = tableRoom
	}
	// The flow has TRANMODE(AUTO), and the hierarchy's subscriber is under NPMSGDLV(ALLAVAIL).
	mayDiscard := !persistent && (route == "FLOW" || route == "HIERARCHY" && !c.deadq)
	if !mayDiscard {
		return minArrived, 0
	}
	return minArrived, tableBacklog - minArrived
}

// TestOutageTable counts what an outage of a destination costs on each route, with default retries. It also restores a hub.
func TestOutageTable(t *testing.T) {
	testtier.Long(t)
	row := func(title string, run func(*testing.T)) {
		if os.Getenv("QMGRD_OUTAGES") != "sample" || slices.Contains(outageSample, title) {
			t.Run(title, func(t *testing.T) {
				t.Parallel()
				run(t)
			})
		}
	}
	for partner := range silentPartners {
		row("restore beside a "+partner+" partner", func(t *testing.T) { checkRestore(t, partner) })
	}
	for _, class := range []string{"persistent", "HIGH", "NORMAL"} {
		for _, deadq := range []bool{false, true} {
			for name, fault := range map[string]string{"disabled": putDisabled, "full": fmt.Sprintf("MAXDEPTH(%d)", tableRoom)} {
				title := fmt.Sprintf("%s %s DEADQ=%t", class, name, deadq)
				row(title, func(t *testing.T) { checkOutage(t, outageCase{fault, deadq, class}) })
			}
		}
	}
}

func checkOutage(t *testing.T, c outageCase) {
	w := startOutageNetwork(t, c)
	commit := w.send(numbered(tableBacklog), c.class == "persistent")
	w.alterDestinations(c.fault) // only now, because some routes refuse a put for a disabled queue
	began := time.Now()
	commit()
	time.Sleep(tableOutage)
	w.alterDestinations("PUT(ENABLED) MAXDEPTH(5000)")
	lasted := time.Since(began)
	results := w.count()
	for _, r := range tableRoutes {
		got := results[r.name]
		t.Logf("%-9s %+v after %v", r.name, got, lasted.Round(time.Second))
		if minArrived, maxDiscarded := c.limits(r.name, lasted); got.arrived < minArrived || got.discarded > maxDiscarded {
			t.Errorf("%s: at least %d must arrive, and at most %d may be discarded", r.name, minArrived, maxDiscarded)
		}
	}
}

// outageNetwork has no two routes that share a channel, so none holds up another.
type outageNetwork struct{ network }

func startOutageNetwork(t *testing.T, c outageCase) *outageNetwork {
	w := &outageNetwork{network{T: t, sites: map[string]*site{}}}
	for _, name := range []string{"A", "B", "C"} {
		w.sites[name] = &site{Node: testnet.New(t, name, testnet.Options{Process: true})}
	}
	qsgtest.Start(t, w.sites["A"].Node, w.sites["B"].Node)
	w.sites["C"].Start()
	for _, s := range w.sites {
		if !c.deadq {
			s.define("ALTER QMGR DEADQ(' ')")
		}
		if c.class == "HIGH" {
			for _, queue := range []string{"SYSTEM.DEFAULT.LOCAL.QUEUE", "SYSTEM.CLUSTER.TRANSMIT.QUEUE", "SYSTEM.INTER.QMGR.PUBS", "DLQ"} {
				s.define("ALTER QLOCAL(%s) NPMCLASS(HIGH)", queue)
			}
		}
	}
	w.defineRoutes()
	w.sendMarker("first") // this starts the channels
	for _, r := range tableRoutes {
		w.sites["A"].Get(r.name + ".OUT")
	}
	return w
}

func (w *outageNetwork) defineRoutes() {
	a, b, c := w.sites["A"], w.sites["B"], w.sites["C"]
	for _, r := range tableRoutes {
		a.define("DEFINE QLOCAL(%s.OUT)", r.name)
	}
	connect(a, c)
	a.define(`DEFINE CHANNEL(DIRECT) CHLTYPE(RCVR)
ALTER QMGR REPOS(CL)
DEFINE CHANNEL(CL.A) CHLTYPE(CLUSRCVR) CLUSTER(CL) CONNAME('%s') %s
ALTER QLOCAL(CLUSTER.OUT) CLUSTER(CL)
DEFINE SUB(S) TOPICSTR('news') DEST(HIERARCHY.OUT) PSPROP(NONE)
DEFINE QALIAS(DELAY.IN) TARGET(DELAY.OUT)
DEFINE QLOCAL(FLOW.IN)
DEFINE FLOW(F)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(FLOW.IN) TRANMODE(AUTO)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(FLOW.OUT)
DEFINE FWIRE(F) FROM(IN) TO(OUT)
START FLOW(F)`, a.ConnName(), quickRetry)
	a.runScript()
	b.define("DEFINE QREMOTE(IGQ.IN) RNAME(IGQ.OUT) RQMNAME(A)")
	c.define(`DEFINE QLOCAL(DIRECT) USAGE(XMITQ)
DEFINE CHANNEL(DIRECT) CHLTYPE(SDR) XMITQ(DIRECT) CONNAME('%[1]s') %[3]s
START CHANNEL(DIRECT)
DEFINE QREMOTE(CHANNEL.IN) RNAME(CHANNEL.OUT) RQMNAME(A) XMITQ(DIRECT)
DEFINE CHANNEL(CL.C) CHLTYPE(CLUSRCVR) CLUSTER(CL) CONNAME('%[2]s') %[3]s
DEFINE CHANNEL(CL.A) CHLTYPE(CLUSSDR) CLUSTER(CL) CONNAME('%[1]s') %[3]s
DEFINE QALIAS(CLUSTER.IN) TARGET(CLUSTER.OUT)
DEFINE TOPIC(NEWS) TOPICSTR('news')
DEFINE QALIAS(HIERARCHY.IN) TARGTYPE(TOPIC) TARGET(NEWS)
ALTER QMGR PARENT(A)`, a.ConnName(), c.ConnName(), quickRetry)
	w.runScripts()
	c.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(news)")
	(&definitions{network: &w.network}).awaitClusterQueue(c, "CLUSTER.OUT")
}

// send puts the texts on every route, after the route's name. None moves before commit.
func (w *outageNetwork) send(texts []string, persistent bool) (commit func()) {
	delayed := dialSPI(w.sites["A"], "DELAY.IN")
	for _, r := range tableRoutes {
		for _, text := range texts {
			m := mq.NewText(r.name + "#" + text)
			m.Type = mqi.MQMT_DATAGRAM
			if persistent {
				m.Persistence = mq.Persistent
			}
			if r.name == "DELAY" {
				delayed.put(&message{Message: *m, delay: time.Millisecond}, mqi.MQPMO_SYNCPOINT)
			} else {
				check(w, w.sites[r.origin].connection().Put1(w.Context(), r.name+".IN", m, mq.PutOptions{Syncpoint: true}))
			}
		}
	}
	return func() {
		check(w, delayed.disconnect())
		for _, s := range w.sites {
			check(w, s.connection().Commit(w.Context()))
		}
	}
}

// sendMarker sends a persistent message that is not counted.
func (w *outageNetwork) sendMarker(text string) {
	commit := w.send([]string{text}, true)
	commit()
}

func (w *outageNetwork) alterDestinations(attributes string) {
	for _, r := range tableRoutes {
		w.sites["A"].define("ALTER QLOCAL(%s.OUT) %s", r.name, attributes)
	}
	w.runScripts()
}

// awaitRest waits until no route has more to move. A fast message is on no queue while it travels, so a persistent one follows it.
func (w *outageNetwork) awaitRest() {
	a, c := w.sites["A"], w.sites["C"]
	testnet.Eventually(w, "the cluster queue to accept puts", func() bool {
		return c.Attr("DISPLAY QCLUSTER(CLUSTER.OUT) PUT", "PUT") == "ENABLED"
	})
	w.sendMarker("last")
	for _, queue := range []string{"DIRECT", "SYSTEM.CLUSTER.TRANSMIT.QUEUE", "A"} {
		c.WaitDepth(queue, 0)
	}
	for _, queue := range []string{"SYSTEM.INTER.QMGR.PUBS", "SYSTEM.DDELAY.LOCAL.QUEUE", "SYSTEM.QSG.TRANSMIT.QUEUE"} {
		a.WaitDepth(queue, 0)
	}
	testnet.Eventually(w, "the flow to finish, or to stop at a poison message", func() bool {
		return a.Depth("FLOW.IN") == 0 || strings.Contains(a.Log(), "blocks FLOW.IN")
	})
	a.MQSC("STOP FLOW(F)")
}

// countedText also matches after a dead-letter header or the envelope of a publication.
var countedText = regexp.MustCompile(`(CHANNEL|CLUSTER|HIERARCHY|IGQ|FLOW|DELAY)#\D*\d+$`)

func (w *outageNetwork) count() map[string]fates {
	w.awaitRest()
	seen := map[string]bool{}
	byRoute := func(bodies []string) map[string]int {
		counts := map[string]int{}
		for _, body := range bodies {
			match := countedText.FindStringSubmatch(body)
			if match == nil {
				continue
			}
			if seen[match[0]] {
				w.Errorf("%s has been doubled", match[0])
			}
			seen[match[0]] = true
			counts[match[1]]++
		}
		return counts
	}
	a := w.sites["A"]
	dead := byRoute(slices.Concat(a.Drain("DLQ"), a.Drain("SYSTEM.DEAD.LETTER.QUEUE"), w.sites["C"].Drain("DLQ")))
	waiting := byRoute(a.Drain("FLOW.IN"))
	results := map[string]fates{}
	for _, r := range tableRoutes {
		f := fates{arrived: byRoute(a.Drain(r.name + ".OUT"))[r.name], deadLettered: dead[r.name], waiting: waiting[r.name]}
		f.discarded = tableBacklog - f.arrived - f.deadLettered - f.waiting
		results[r.name] = f
	}
	return results
}
