package main

import (
	"cmp"
	"fmt"
	"os"
	"sync"
	"time"
)

// These parts measure consumers that do not keep up with their producer.

// lateShare of the messages are queued before a late consumer starts.
const lateShare = 12

func (t *trial) lateConsumer() error {
	c, err := t.startWithClass()
	if err != nil {
		return err
	}
	watcher, err := t.connect(c.peer)
	if err != nil {
		return err
	}
	depth, head := watcher.(*qmgrdConn).depth("IN"), t.items/lateShare
	if t.peer == withPunctualConsumer {
		head = 0
	}
	return t.stream("streamed to a consumer that starts late", c, func() error { return depth.await(head) })
}

// slowReader holds a consumer back until it is released.
type slowReader struct {
	tally
	perPause int64 // messages between two pauses of a millisecond; with 0, it stops after the first message
	released chan struct{}
}

func (r *slowReader) add(topic string, body []byte) {
	r.tally.add(topic, body)
	switch {
	case r.perPause == 0:
		<-r.released
	case r.Load()%r.perPause == 0:
		select {
		case <-r.released:
		case <-time.After(time.Millisecond):
		}
	}
}

// A producer sends n messages, and waits until the server has them.
type producer func(n int) error

func (t *trial) mqPair(r *slowReader) (producer, error) {
	c, err := t.startQmgrd(qmgrdName)
	if err != nil {
		return nil, err
	}
	body := make([]byte, shortSize)
	return func(n int) error { return c.putAll("IN", n, body, false) }, c.Consume("IN", false, func(body []byte) { r.add("", body) })
}

func (t *trial) mqttQoS0Pair(r *slowReader) (producer, error) {
	addr, err := t.startMQTT()
	if err != nil {
		return nil, err
	}
	publisher, err := t.mqttPair(addr, "readings", 0, r.add)
	body := make([]byte, mqttSize)
	return func(n int) error {
		for range n {
			if err := publisher.publish("readings", body, 0, false, false); err != nil {
				return err
			}
		}
		return publisher.flush()
	}, err
}

// slowConsumers times only the producers. Each row has a new server.
func (t *trial) slowConsumers() error {
	for _, protocol := range []struct {
		name    string
		connect func(*trial, *slowReader) (producer, error)
	}{{"MQ", (*trial).mqPair}, {"MQTT", (*trial).mqttQoS0Pair}} {
		for _, perPause := range []int64{0, 1, 30} {
			row := fmt.Sprintf("%s producer, consumer of %d per ms", protocol.name, perPause)
			if perPause == 0 {
				row = protocol.name + " producer, stopped consumer"
			}
			dir, err := os.MkdirTemp(t.dir, protocol.name)
			if err != nil {
				return err
			}
			fresh := &trial{m: t.m, dir: dir, peer: t.peer, items: t.items}
			err = fresh.timeBesideSlowReader(row, perPause, protocol.connect)
			fresh.close()
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *trial) timeBesideSlowReader(row string, perPause int64, connect func(*trial, *slowReader) (producer, error)) error {
	r := &slowReader{perPause: perPause, released: make(chan struct{})}
	release := sync.OnceFunc(func() { close(r.released) })
	defer release()
	send, err := connect(t, r)
	if err == nil {
		err = send(1)
	}
	if err == nil {
		err = counter(r.count).await(1)
	}
	if err != nil {
		return err
	}
	t.markIdle()
	return t.timed(row, t.items, func() error { return send(t.items) }, func() error {
		release()
		return cmp.Or(counter(r.count).await(1+t.items), exactly(1+t.items, r.count))
	})
}
