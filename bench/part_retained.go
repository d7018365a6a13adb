package main

import (
	"cmp"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	retainedSize    = 16
	topicsPerBranch = 100
	retainedQueries = 10
)

// topic i of the tree. The filter a/+/c matches the first topic of each branch.
func topic(i int) string {
	third := "c"
	if k := i % topicsPerBranch; k > 0 {
		third = fmt.Sprintf("x%02d", k)
	}
	return fmt.Sprintf("a/%d/%s", i/topicsPerBranch, third)
}

func (t *trial) startRetainer(durable bool) (Peer, error) {
	switch t.peer {
	case "nats":
		p := &natsPeer{sync: "always", retainInMemory: !durable}
		t.own(&p.proc)
		return p, p.Start(t.dir)
	case "mosquitto":
		p := newMosquitto().(*mqttPeer)
		t.own(&p.proc)
		return p, p.Start(t.dir)
	}
	c, err := t.startQmgrd(qmgrdName)
	if err != nil {
		return nil, err
	}
	c.peer.retainOnDisk = durable
	return c.peer, nil
}

// retained loads, queries and clears a tree of retained publications.
func (t *trial) retained(durable bool) error {
	p, err := t.startRetainer(durable)
	if err != nil {
		return err
	}
	c, err := t.connect(p)
	if err != nil {
		return err
	}
	name, body := "retained in memory: ", make([]byte, retainedSize)
	if durable {
		name = "retained on disk: "
	}
	retain := func(n int, body []byte) error {
		return repeatAndFlush(c, n, func(i int) error { return c.Publish(topic(i), body, true) })
	}
	t.markIdle()
	if err := t.timed(name+"publish", t.items, func() error { return retain(t.items, body) }, nil); err != nil {
		return err
	}
	branches := (t.items + topicsPerBranch - 1) / topicsPerBranch
	if _, err := t.query(name+"query 1%", p, "a/+/c", retainedQueries, branches); err != nil {
		return err
	}
	first, err := t.query(name+"query all", p, "a/#", 1, t.items) // this also counts what was published
	if err != nil {
		return err
	}
	t.record(name+"first result of query all", metricP50, "ms", first.Seconds()*1000)
	clearAll := func() error { return retain(t.items, nil) } // MQTT has no other way
	if c, ok := c.(interface{ Clear() error }); ok {
		clearAll = c.Clear
	}
	return t.timed(name+"clear", t.items, clearAll, func() error {
		var got tally // one new publication shows that the query works
		if err := cmp.Or(retain(1, body), c.Subscribe("a/#", got.add)); err != nil {
			return err
		}
		return cmp.Or(waitFor(&got.Int64, 1), exactly(1, got.count))
	})
}

// tally counts the publications that subscribers receive.
type tally struct {
	atomic.Int64
	first atomic.Pointer[time.Time]
}

func (t *tally) add(string, []byte) {
	if t.Load() == 0 {
		t.first.CompareAndSwap(nil, new(time.Now()))
	}
	t.Add(1)
}

func (t *tally) count() (int, error) { return int(t.Load()), nil }

// query times new subscribers, one after the other, until each has its retained publications. It returns the wait for the first.
func (t *trial) query(row string, p Peer, filter string, subscribers, matches int) (time.Duration, error) {
	var conns closer
	defer conns.close()
	var got tally
	var began time.Time
	err := t.timed(row, subscribers*matches, func() error {
		began = time.Now()
		for i := range subscribers {
			c, err := conns.dial(p)
			if err == nil {
				err = c.Subscribe(filter, got.add)
			}
			if err == nil {
				err = waitFor(&got.Int64, int64((i+1)*matches))
			}
			if err != nil {
				return err
			}
		}
		return nil
	}, nil, got.count)
	if err != nil {
		return 0, err
	}
	return got.first.Load().Sub(began), nil
}
