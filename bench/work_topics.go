package main

import (
	"fmt"
	"sync/atomic"
	"time"
)

// fanOut is W6: one publisher, many subscribers, each with its connection.
func (b *bench) fanOut() error {
	for _, subs := range []int{100, 1000} {
		if err := b.fan(subs); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) fan(subs int) error {
	var cs closer
	defer cs.close()
	var got atomic.Int64
	for range subs {
		c, err := cs.dial(b.p)
		if err != nil {
			return err
		}
		if err := c.Subscribe("fan/out", func(string, []byte) { got.Add(1) }); err != nil {
			return err
		}
	}
	pub, err := cs.dial(b.p)
	if err != nil {
		return err
	}
	c0 := cpu(b.p.Pid())
	var sent int64
	start := time.Now()
	for time.Since(start) < b.d {
		for range 20 {
			if err := pub.Publish("fan/out", b.body, false); err != nil {
				return err
			}
			sent += int64(subs)
		}
		if err := pub.Flush(); err != nil {
			return err
		}
		if err := waitFor(&got, sent-10*int64(subs)); err != nil {
			return err
		}
	}
	if err := waitFor(&got, sent); err != nil {
		return err
	}
	took := time.Since(start)
	b.put(fmt.Sprintf("fan-out to %d", subs), "deliveries/s", perSec(int(sent), took))
	b.put(fmt.Sprintf("server CPU a delivery, %d subscribers", subs), "µs", float64((cpu(b.p.Pid())-c0).Microseconds())/float64(sent))
	return nil
}
