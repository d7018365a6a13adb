package distpub_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const loadRate = 300 // publications a second from each publisher

// load publishes numbered persistent messages on some queue managers.
type load struct {
	publishers []node
	sent       [2]int
	ran        time.Duration
}

func (l *load) start(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	began := time.Now()
	for i, n := range l.publishers {
		c := n.Connect()
		wg.Go(func() {
			for due := began; ctx.Err() == nil; due = due.Add(time.Second / loadRate) {
				time.Sleep(time.Until(due))
				if err := c.Publish(context.WithoutCancel(ctx), "N/"+n.Name, persistent(fmt.Sprint(i, l.sent[i])), mq.PubOptions{}); err != nil {
					t.Error(err)
					return
				}
				l.sent[i]++
			}
		})
	}
	t.Cleanup(wg.Wait)
	return func() {
		cancel()
		wg.Wait()
		l.ran += time.Since(began)
	}
}

// HUB has the children A and B. MOVER and its child LEAF move between those three. B and LEAF publish to each other.
func TestNetworkChangesUnderLoad(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	var all []node
	for _, name := range []string{"HUB", "A", "B", "MOVER", "LEAF"} {
		n := node{testnet.Start(t, name, testnet.Options{Process: true}), t}
		n.MQSC("ALTER QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE) MAXDEPTH(999999)")
		all = append(all, n)
	}
	hub, a, b, mover, leaf := all[0], all[1], all[2], all[3], all[4]
	for _, pair := range [][2]node{{a, hub}, {b, hub}, {mover, a}, {leaf, mover}} {
		connect(pair[0], pair[1])
		pair[0].join(pair[1])
	}
	connect(mover, hub)
	connect(mover, b)
	settle(all...)
	restore := hub.BackUp()
	b.subscribe("LQ", "N/LEAF")
	leaf.subscribe("LQ", "N/B")
	b.waitProxies("N/B")
	leaf.waitProxies("N/LEAF")

	l, parent := &load{publishers: []node{b, leaf}}, a
	stop := l.start(t)
	var times []time.Duration
	for i := range testtier.Rounds(2, 20) {
		if i%4 == 0 {
			mover.MQSC("ALTER QMGR PARENT(TYPO)")
			mover.waitStatus("PARENT", "TYPO", "ERROR")
		}
		time.Sleep(200 * time.Millisecond)
		mover.MQSC("START CHANNEL(MOVER.%s) IGNSTATE(YES)", parent.Name)
		mover.WaitFor("DISPLAY CHSTATUS(MOVER."+parent.Name+")", "STATUS(RUNNING)")
		parent = []node{b, hub, a}[i%3]
		began := time.Now()
		mover.join(parent)
		times = append(times, time.Since(began))
		if i%2 == 0 {
			victim := []node{mover, hub, a}[i/2%3]
			victim.Kill()
			victim.Start()
		}
	}
	for _, replace := range []func(){restore, hub.Export()} {
		stop()
		settle(all...)
		for _, child := range []node{a, b, mover} {
			child.stopChannel(child.Name + ".HUB") // so that no batch is in doubt
		}
		hub.Stop()
		stop = l.start(t)
		replace()
		for _, child := range []node{b, a, mover} {
			time.Sleep(200 * time.Millisecond)
			testnet.ResetChannels(child.Node, hub.Node)
		}
		hub.waitStatus("CHILD", "MOVER", "ACTIVE")
	}
	stop()
	settle(all...)

	for i, subscriber := range []node{leaf, b} {
		got := slices.Sorted(slices.Values(subscriber.Drain("LQ")))
		if count, distinct := len(got), len(slices.Compact(got)); count != l.sent[i] || distinct != count {
			t.Errorf("%s got %d publications, %d of them distinct; want %d", subscriber.Name, count, distinct, l.sent[i])
		}
	}
	for _, n := range all {
		n.expect("DLQ")
	}
	slices.Sort(times)
	t.Logf("%v publications in %v; %d moves, %d unconfirmed: median %v, longest %v", l.sent, l.ran, len(times),
		strings.Count(mover.Log(), "AMQ5835W"), times[len(times)/2], times[len(times)-1])
}
