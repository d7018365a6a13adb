package routes

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// slowBacklog is how many messages go to a destination with room for two.
const slowBacklog = 12

// A console move and a dead-letter retry are an operator's commands, which stop at a full queue, so they are left out.
func TestRoutesToASlowConsumer(t *testing.T) {
	testtier.Long(t)
	w := startNetwork(t, "", "")
	w.alterReceivers("MRRTY(250)") // five seconds, for the first get on a busy machine
	first, end := seedRange(t, 11, 200)
	var list []*plan
	for seed := first; len(list) < end-first; seed++ {
		if p := newPlan(seed, []string{mqClient}); p.count(move)+p.count(retry) == 0 {
			p.blockage, p.outage = small, noOutage
			list = append(list, p)
		}
	}
	for round := range slices.Chunk(list, roundSize/4) {
		w.consumeSlowly(w.define(round))
	}
	t.Logf("%d seeds", len(list))
}

// consumeSlowly sends each trial's backlog to a consumer that pauses after every message.
func (w *network) consumeSlowly(trials []*trial) {
	ctx, cancel := context.WithCancel(w.Context())
	var consumers sync.WaitGroup
	defer consumers.Wait()
	defer cancel()
	got := map[*trial]chan string{}
	for _, x := range trials {
		c, texts := x.destination.at.Connect(), make(chan string, slowBacklog)
		q, err := c.Open(ctx, x.destination.name, mq.InputShared)
		check(w, err)
		got[x] = texts
		consumers.Go(func() {
			defer c.Close()
			for len(texts) < slowBacklog && ctx.Err() == nil {
				if m, err := q.Get(ctx, mq.GetOptions{Wait: time.Second, Properties: true}); err == nil {
					texts <- string(m.Body)
				}
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	for open, deadline := slices.Clone(trials), time.Now().Add(2*testnet.Timeout); len(open) > 0; time.Sleep(100 * time.Millisecond) {
		for _, x := range open {
			x.sendBacklog()
		}
		open = slices.DeleteFunc(open, func(x *trial) bool { return len(got[x]) == slowBacklog })
		for _, s := range w.sites {
			if dead, err := browseDeadLetters(s); len(dead) > 0 || err != nil || len(open) > 0 && time.Now().After(deadline) {
				for _, x := range open {
					w.Log(x.plan)
				}
				w.Fatalf("%s has dead letters %v, %v; the queues hold %s", s.Name, dead, err, describe(w.depths()))
			}
		}
	}
	consumers.Wait()
	for _, x := range trials {
		var texts []string
		for range slowBacklog {
			texts = append(texts, <-got[x])
		}
		if x.count(delay) > 0 || x.count(cluster) > 0 && x.count(shared) > 0 { // both members take messages for a shared cluster queue
			slices.Sort(texts)
		}
		if !slices.Equal(texts, numbered(slowBacklog)) {
			x.failf("the consumer got %q", texts)
		}
		for _, o := range x.originals {
			o.at.Drain(o.name)
		}
	}
	w.awaitEmpty(trials)
}

// sendBacklog sends as much as the first queue accepts. An application's own publication does not wait for a subscriber, so
// one that leads straight to the destination is sent only when that is empty.
func (x *trial) sendBacklog() {
	direct := x.has(func(r route) bool { return r == topic }) &&
		!x.has(func(r route) bool { return r != topic && r != alias && r != stream && r != shared })
	for ; x.sent < slowBacklog && (!direct || x.destination.at.Depth(x.destination.name) == 0); x.sent++ {
		m := message{Message: *mq.NewText(numbered(slowBacklog)[x.sent])}
		m.Type, m.Priority, m.Persistence, m.Encoding = mq.Datagram, 0, mq.Persistent, mqi.MQENC_NATIVE
		if x.count(delay) > 0 {
			m.delay = time.Millisecond
		}
		err := x.w.clients[x.sender].send(x.origin, x.entry, &m)
		if err != nil && slices.Contains(reasonInText.FindAllString(err.Error(), -1), "2053") {
			return
		}
		check(x.w, err)
	}
}

func TestFlowAndIntraGroupQueuingWaitForASlowerStep(t *testing.T) {
	testtier.Long(t)
	backlog := numbered(testnet.Rounds(t, 200, 1000))
	a, b := startPair(t)
	c := &site{Node: testnet.Start(t, "C", embedded)}
	connect(a, c)
	a.define(`ALTER QLOCAL(C) MAXDEPTH(100)
ALTER CHANNEL(A.C) CHLTYPE(SDR) BATCHSZ(1)
DEFINE QREMOTE(FAR) RNAME(OUT) RQMNAME(C)
DEFINE QLOCAL(IN) BOTHRESH(5) MAXDEPTH(50)`)
	a.runScript()
	c.define("DEFINE QLOCAL(OUT)")
	c.runScript()
	defineFlow(a, "IN", "FAR", "")
	a.MQSC("DEFINE QLOCAL(BO)\nALTER FLOW(IN) ADDINST(7)\nSTART FLOW(IN)")
	b.MQSC("DEFINE QREMOTE(NEAR) RNAME(IN) RQMNAME(A)")
	for part := range slices.Chunk(backlog, 100) {
		b.Put("NEAR", part...)
	}
	c.WaitDepth("OUT", len(backlog))
	if got := slices.Sorted(slices.Values(c.Drain("OUT"))); !slices.Equal(got, backlog) {
		t.Errorf("OUT has %q", got)
	}
}
