package main

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// These parts drive every server with the same MQTT 3.1.1 client.
const (
	mqttSize  = 100
	mqttPairs = 16
	// mqttWindow is how many messages with QoS 1 a publisher sends before it waits for their acknowledgements.
	mqttWindow = 10
	// mqttLead is how far a publisher with QoS 0 may be ahead of its subscriber. Beyond some limit, every server drops messages.
	mqttLead = 10_000
)

// startMQTT starts the trial's server, and returns the address of its MQTT port.
func (t *trial) startMQTT() (addr string, err error) {
	addr = freeAddr()
	switch t.peer {
	case "nats", withoutSyncs:
		p := &natsPeer{sync: "always", lazy: t.peer == withoutSyncs, config: "server_name: bench\nmqtt {\n listen: " + addr + "\n}\n"}
		t.own(&p.proc)
		err = p.Start(t.dir)
	case "mosquitto":
		p := newMosquitto().(*mqttPeer)
		t.own(&p.proc)
		addr, err = p.addr, p.Start(t.dir)
	default:
		var c *qmgrdConn
		if c, err = t.startQmgrd(qmgrdName); err == nil {
			_, port, _ := net.SplitHostPort(addr)
			err = c.peer.mqsc("DEFINE QMODEL(SYSTEM.MQTT.MODEL.QUEUE)"+unlimitedDepth,
				"SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHADD(PUB,SUB)",
				"DEFINE CHANNEL(BENCH.MQTT) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT("+port+") MCAUSER('device')", "START CHANNEL(BENCH.MQTT)")
		}
	}
	for began := time.Now(); err == nil; time.Sleep(pollInterval) { // NATS opens the port late, and creates its streams for the first client
		if _, refused := t.dialMQTT(addr, mqttOptions{id: "first"}); refused == nil {
			break
		} else if time.Since(began) > stallLimit {
			err = refused
		}
	}
	return addr, err
}

func (t *trial) dialMQTT(addr string, o mqttOptions) (*mqttConn, error) {
	o.webSocket = t.webSockets
	c, err := dialMQTT(addr, o)
	if err == nil {
		t.cleanup(c.close)
	}
	return c, err
}

// mqttPair connects a publisher, and a subscriber to its topic. With QoS 1 that has a durable session.
func (t *trial) mqttPair(addr, topic string, qos byte, receive func(string, []byte)) (publisher *mqttConn, err error) {
	subscriber, err := t.dialMQTT(addr, mqttOptions{id: "sub-" + topic, durable: qos > 0})
	if err == nil {
		err = subscriber.subscribe(topic, qos, receive)
	}
	if err != nil {
		return nil, err
	}
	return t.dialMQTT(addr, mqttOptions{id: "pub-" + topic})
}

func (t *trial) mqttQoS0() error {
	addr, err := t.startMQTT()
	if err != nil {
		return err
	}
	var got tally
	publisher, err := t.mqttPair(addr, "readings", 0, got.add)
	if err != nil {
		return err
	}
	t.markIdle()
	body := make([]byte, mqttSize)
	return t.timed("MQTT, QoS 0, 1+1", t.items, func() error {
		for i := range t.items {
			if err := publisher.publish("readings", body, 0, false, false); err != nil {
				return err
			}
			for began := time.Now(); i-int(got.Load()) > mqttLead; time.Sleep(time.Millisecond) {
				if time.Since(began) > stallLimit {
					return fmt.Errorf("stuck at %d of %d items", got.Load(), t.items)
				}
			}
		}
		return publisher.flush()
	}, nil, got.count)
}

func (t *trial) mqttQoS1() error { return t.mqttDurablePairs("MQTT, QoS 1, 16+16 durable") }

// mqttWebSockets compares qmgrd with itself: the other peers use plain MQTT.
func (t *trial) mqttWebSockets() error {
	t.webSockets = t.peer == "qmgrd"
	return t.mqttDurablePairs("MQTT over WebSockets, QoS 1, 16+16 durable")
}

func (t *trial) mqttDurablePairs(title string) error {
	addr, err := t.startMQTT()
	var got tally
	publishers := make([]*mqttConn, mqttPairs)
	for i := 0; i < mqttPairs && err == nil; i++ {
		publishers[i], err = t.mqttPair(addr, "events"+strconv.Itoa(i), 1, got.add)
	}
	if err != nil {
		return err
	}
	t.markIdle()
	body, each := make([]byte, mqttSize), t.items/mqttPairs
	return t.timed(title, each*mqttPairs, func() error {
		var all sync.WaitGroup
		failures := make([]error, mqttPairs)
		for i, p := range publishers {
			all.Go(func() { failures[i] = p.publishConfirmed("events"+strconv.Itoa(i), body, each) })
		}
		all.Wait()
		return errors.Join(failures...)
	}, nil, got.count)
}

func (m *mqttConn) publishConfirmed(topic string, body []byte, n int) (err error) {
	for i := 1; i <= n && err == nil; i++ {
		if err = m.publish(topic, body, 1, false, false); err == nil && (i%mqttWindow == 0 || i == n) {
			err = m.flush()
		}
	}
	return err
}

func (t *trial) mqttRetained() error {
	addr, err := t.startMQTT()
	if err != nil {
		return err
	}
	publisher, pubErr := t.dialMQTT(addr, mqttOptions{id: "publisher"})
	subscriber, subErr := t.dialMQTT(addr, mqttOptions{id: "subscriber"})
	if err := errors.Join(pubErr, subErr); err != nil {
		return err
	}
	t.markIdle()
	body := make([]byte, retainedSize)
	err = t.timed("MQTT, retained with QoS 0: publish", t.items, func() error {
		for i := range t.items {
			if err := publisher.publish(topic(i), body, 0, true, false); err != nil {
				return err
			}
		}
		return publisher.flush()
	}, nil) // the query counts them
	if err != nil {
		return err
	}
	var got tally
	var began time.Time
	err = t.timed("MQTT, retained with QoS 0: query all", t.items, func() error {
		began = time.Now()
		return subscriber.subscribe("a/#", 0, got.add)
	}, nil, got.count)
	if err == nil {
		t.record("MQTT, retained with QoS 0: first result", metricP50, "ms", got.first.Load().Sub(began).Seconds()*1000)
	}
	return err
}

func (t *trial) mqttIdle() error {
	var files syscall.Rlimit // Go has raised its own limit; setting it makes the servers inherit that
	if err := errors.Join(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files), syscall.Setrlimit(syscall.RLIMIT_NOFILE, &files)); err != nil {
		return err
	}
	addr, err := t.startMQTT()
	if err != nil {
		return err
	}
	t.markIdle()
	var got tally
	var last *mqttConn
	return t.timed("MQTT, idle connections with a subscription", t.items, func() (err error) {
		for i := 0; i < t.items && err == nil; i++ {
			if last, err = t.dialMQTT(addr, mqttOptions{id: "idle" + strconv.Itoa(i), buffer: 256}); err == nil {
				err = last.subscribe("devices/"+strconv.Itoa(i), 0, got.add)
			}
		}
		return err
	}, func() error { // every connection must still be there
		for i := range t.items {
			if err := last.publish("devices/"+strconv.Itoa(i), nil, 0, false, i == t.items-1); err != nil {
				return err
			}
		}
		return counter(got.count).await(t.items)
	})
}
