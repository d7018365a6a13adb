package main

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

// A steady application runs beside one that builds a backlog and then drains it. All messages are persistent.

const (
	steadyQueue    = "W1"
	steadySize     = 1500
	steadyInterval = 10 * time.Millisecond

	backlogQueue = "deep"
	backlogRate  = 36e6 // bytes per second

	metricBuildP50  = "p50 while it builds"
	metricBuildP99  = "p99 while it builds"
	metricDrainP50  = "p50 while it drains"
	metricDrainP99  = "p99 while it drains"
	metricBuildRate = "backlog built"
	metricDrainRate = "backlog drained"
)

// backlog builds for twice b.d, so that a sample includes several checkpoints.
func (b *bench) backlog() error {
	var conns closer
	defer conns.close()
	for range 3 {
		if _, err := conns.dial(b.p); err != nil {
			return err
		}
	}
	steady, consumer, bulk := conns[0], conns[1], conns[2]
	var consumed, drained atomic.Int64
	// The first puts open the queues, and are not timed.
	err := errors.Join(consumer.Consume(steadyQueue, true, func([]byte) { consumed.Add(1) }),
		steady.Put(steadyQueue, nil, true), bulk.Put(backlogQueue, b.body, true))
	if err != nil {
		return err
	}
	depth := 1
	building, buildTime, err := putSteadily(steady, func() error {
		interval := time.Duration(float64(len(b.body)) / backlogRate * float64(time.Second))
		for start := time.Now(); time.Since(start) < 2*b.d; depth++ {
			time.Sleep(time.Until(start.Add(time.Duration(depth) * interval)))
			if err := bulk.Put(backlogQueue, b.body, true); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	draining, drainTime, err := putSteadily(steady, func() error { return drainBacklog(bulk, depth, &drained) })
	steadyPuts := int64(1 + len(building) + len(draining))
	if err == nil {
		err = waitFor(&consumed, steadyPuts)
	}
	if err != nil {
		return err
	}
	if b.sent, b.received = steadyPuts+int64(depth), consumed.Load()+drained.Load(); b.sent != b.received {
		return fmt.Errorf("%d messages sent, %d received", b.sent, b.received)
	}
	b.put(metricBuildP50, "ms", percentile(building, 50).Seconds()*1e3)
	b.put(metricBuildP99, "ms", percentile(building, 99).Seconds()*1e3)
	b.put(metricDrainP50, "ms", percentile(draining, 50).Seconds()*1e3)
	b.put(metricDrainP99, "ms", percentile(draining, 99).Seconds()*1e3)
	b.put(metricBuildRate, "MB/s", perSec(depth*len(b.body), buildTime)/1e6)
	b.put(metricDrainRate, "msg/s", perSec(depth, drainTime))
	time.Sleep(b.d / 6) // the peers' last acknowledgements are not confirmed
	return nil
}

// putSteadily makes every put that falls due while work runs. Each latency counts from when its put was due.
func putSteadily(c Conn, work func() error) (latencies []time.Duration, took time.Duration, err error) {
	var ended atomic.Int64
	start, done, body := time.Now(), make(chan error), make([]byte, steadySize)
	go func() {
		err := work()
		ended.Store(int64(time.Since(start)))
		done <- err
	}()
	for due := time.Duration(0); err == nil && (ended.Load() == 0 || int64(due) < ended.Load()); due += steadyInterval {
		time.Sleep(due - time.Since(start))
		err = c.Put(steadyQueue, body, true)
		latencies = append(latencies, time.Since(start)-due)
	}
	err = errors.Join(err, <-done)
	return latencies, time.Duration(ended.Load()), err
}

// drainBacklog consumes depth messages. qmgrd's consumer commits in batches; the peers' acknowledge without waiting.
func drainBacklog(c Conn, depth int, drained *atomic.Int64) error {
	ours, ok := c.(*qmgrdConn)
	if !ok {
		if err := c.Consume(backlogQueue, true, func([]byte) { drained.Add(1) }); err != nil {
			return err
		}
		return waitFor(drained, int64(depth))
	}
	q, err := ours.c.Open(bg, backlogQueue, mq.InputShared)
	var m mq.Message
	for err == nil {
		if err = q.GetInto(bg, &m, mq.GetOptions{Syncpoint: true}); err == nil && drained.Add(1)%getsPerCommit == 0 {
			err = ours.c.Commit(bg)
		}
	}
	if !errors.Is(err, mq.NoMsgAvailable) {
		return err
	}
	return ours.c.Commit(bg)
}
