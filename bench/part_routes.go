package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

var hubChildren = flag.Int("children", 10, "children in the part hub")

const (
	shortSize = 256
	idlePause = 20 * time.Millisecond
)

// A tree holds the parent of each server. The publisher is on server 0, and each leaf has a durable subscriber.
type tree []int

var chainOfThree = tree{-1, 0, 1}

func (t tree) isLeaf(node int) bool { return !slices.Contains(t, node) }

// A route leads persistent messages from one server to others.
type route struct {
	send   func(n int) error // returns when the first server has synced them
	leaves []counter
}

// open sends probes until every leaf has one, and then resets the counters.
func (r *route) open() error {
	var last []int
	err := retry(func() error {
		if last == nil || slices.Contains(last, 0) {
			if err := r.send(1); err != nil {
				return err
			}
		}
		time.Sleep(500 * time.Millisecond)
		var counts []int
		for _, leaf := range r.leaves {
			n, err := leaf()
			if err != nil {
				return err
			}
			counts = append(counts, n)
		}
		if slices.Contains(counts, 0) || !slices.Equal(counts, last) {
			last = counts
			return fmt.Errorf("the route is not ready: its leaves have %v probes", counts)
		}
		return nil
	})
	for i := 0; err == nil && i < len(r.leaves); i++ {
		r.leaves[i], err = r.leaves[i].fromNow()
	}
	return err
}

func (r *route) sendAll(n int) (err error) {
	for ; n > 0 && err == nil; n -= channelBatch {
		err = r.send(min(n, channelBatch))
	}
	return err
}

func (t *trial) timeRoute(row string, r *route) error {
	t.markIdle()
	return t.timed(row, t.items, func() error { return r.sendAll(t.items) }, nil, r.leaves...)
}

func (t *trial) publishThrough(row string, shape tree) (err error) {
	var r *route
	switch t.peer {
	case "nats":
		r, err = t.sourcedStreams(shape)
	case "rabbit-quorum":
		r, err = t.federation(shape)
	default:
		r, _, err = t.hierarchy(shape)
	}
	if err != nil {
		return err
	}
	return t.timeRoute(row, r)
}

func (t *trial) twoHops() error { return t.publishThrough("two hops", chainOfThree) }

func (t *trial) hub() error {
	if *hubChildren < 1 || *hubChildren > 10 {
		return errors.New("-children must be from 1 to 10")
	}
	return t.publishThrough(fmt.Sprintf("hub to %d children", *hubChildren), append(tree{-1}, make(tree, *hubChildren)...))
}

// twoHopsBacklog leaves out the publisher's work: everything waits on the first transmission queue.
func (t *trial) twoHopsBacklog() error {
	r, nodes, err := t.hierarchy(chainOfThree)
	if err != nil {
		return err
	}
	first := nodes[0].peer
	if err := first.mqsc("STOP CHANNEL(QM0.QM1)"); err != nil {
		return err
	}
	if err := retry(func() error { return first.mqsc("DISPLAY CHSTATUS(QM0.QM1) WHERE(STATUS EQ STOPPED)") }); err != nil {
		return err
	}
	t.markIdle()
	if err := cmp.Or(r.sendAll(t.items), exactly(0, r.leaves...)); err != nil {
		return err
	}
	return t.timed("two hops, backlog", t.items, func() error { return first.mqsc("START CHANNEL(QM0.QM1)") }, nil, r.leaves...)
}

// twoHopsIdle times single publications from the put to the return of the subscriber's get.
func (t *trial) twoHopsIdle() error {
	r, nodes, err := t.hierarchy(chainOfThree)
	if err != nil {
		return err
	}
	leaf := nodes[len(nodes)-1]
	q, err := leaf.c.Open(bg, "IN", mq.InputShared)
	for err == nil { // removes the probes
		_, err = q.Get(bg, mq.GetOptions{})
	}
	if !errors.Is(err, mq.NoMsgAvailable) {
		return err
	}
	times := make([]time.Duration, t.items)
	for i := range times {
		time.Sleep(idlePause)
		began := time.Now()
		if err := r.send(1); err != nil {
			return err
		}
		_, err := q.Get(bg, mq.GetOptions{Wait: stallLimit, Syncpoint: true})
		times[i] = time.Since(began)
		if err := cmp.Or(err, leaf.c.Commit(bg)); err != nil {
			return err
		}
	}
	if err := exactly(0, leaf.depth("IN")); err != nil {
		return err
	}
	t.record("two hops, idle", metricP50, "ms", percentile(times, 50).Seconds()*1000)
	t.record("two hops, idle", metricP99, "ms", percentile(times, 99).Seconds()*1000)
	return nil
}
