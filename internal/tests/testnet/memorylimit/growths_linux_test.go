//go:build !race

package memorylimit

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/Azure/go-amqp"
	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/mq"
)

// growth is one way to fill the memory.
type growth struct {
	name  string
	setup func(*rig)
	// grow returns the first error, which must be a refusal. It counts what was accepted with rig.add.
	grow func(r *rig, name string) error
	// remedy removes what has grown, once the clients have ended.
	remedy func(r *rig, added int)
	// counted, if set, is the queue whose depth must equal what was accepted, also after a restart.
	counted string
	// transient says that the growth may end without a refusal.
	transient bool
}

func clearing(queue string) func(*rig, int) {
	return func(r *rig, _ int) {
		within(r.t, "CLEAR QLOCAL", func() bool { _, err := r.TryMQSC("CLEAR QLOCAL(" + queue + ")"); return err == nil })
	}
}

var (
	connections = growth{name: "connections", grow: func(r *rig, name string) error {
		for {
			if _, _, err := r.open("SERVED", mq.Output); err != nil {
				return err
			}
			r.add(name, 1)
		}
	}}
	backlog = growth{name: "persistent backlog", counted: "BACKLOG", remedy: clearing("BACKLOG"), grow: func(r *rig, name string) error {
		return r.fill(name, "BACKLOG", func(int) *mq.Message { return message("twenty bytes of text", mq.Persistent) })
	}}
	groupedBacklog = growth{name: "a group for each message", counted: "BACKLOG", remedy: clearing("BACKLOG"),
		grow: func(r *rig, name string) error {
			return r.fill(name, "BACKLOG", func(i int) *mq.Message {
				m := message("twenty bytes of text", mq.Persistent)
				m.Flags = mq.InGroup
				binary.BigEndian.PutUint32(m.GroupID[:], uint32(i+1))
				return m
			})
		}}
	absentSubscribers = growth{name: "absent subscribers",
		setup:  func(r *rig) { r.each(50, "DEFINE SUB(ABSENT%d) TOPICSTR('news') DESTCLAS(MANAGED)") },
		remedy: func(r *rig, _ int) { r.each(50, "DELETE SUB(ABSENT%d)") },
		grow: func(r *rig, name string) error {
			return r.publish(name, 20, false, mq.Persistent, func(int) string { return "news" })
		}}
	retained         = retaining("retained publications", mq.Persistent)
	retainedInMemory = retaining("nonpersistent retained publications", mq.NonPersistent)
	temporaryQueues  = growth{name: "temporary queues", grow: func(r *rig, name string) error {
		c, err := r.connect()
		for err == nil {
			if _, err = c.Open(r.ctx, "SYSTEM.DEFAULT.MODEL.QUEUE", mq.Input); err == nil {
				r.add(name, 1)
			}
		}
		return err
	}}
	durableSubscriptions = growth{name: "durable subscriptions",
		remedy: func(r *rig, added int) { r.each(added, "DELETE SUB(DURABLE%d)") },
		grow: func(r *rig, name string) error {
			c, err := r.connect()
			for i := r.add(name, 0); err == nil; {
				_, err = c.Subscribe(r.ctx, mq.SubOptions{Topic: fmt.Sprint("d/", i), Name: fmt.Sprint("DURABLE", i), Durable: true})
				if err == nil {
					i = r.add(name, 1)
				}
			}
			return err
		}}
	openUnits = growth{name: "open units of work", grow: func(r *rig, name string) error {
		for {
			c, q, err := r.open("BACKLOG", mq.Output)
			for i := 0; i < 10_000 && err == nil; i++ {
				err = q.Put(r.ctx, message("twenty bytes of text", mq.Persistent), mq.PutOptions{Syncpoint: true, Async: true})
			}
			if err == nil {
				err = c.Flush(r.ctx)
			}
			if err != nil {
				return err
			}
			r.add(name, 1)
		}
	}}
	queues = defining("queues", "DEFINE QLOCAL(MANY%d)", "DELETE QLOCAL(MANY%d)")
	flows  = defining("flows", `DEFINE QLOCAL(IN%d) REPLACE
DEFINE FLOW(F%[1]d) REPLACE
DEFINE FNODE(IN) FLOW(F%[1]d) NTYPE(MQINPUT) QNAME(IN%[1]d) REPLACE
DEFINE FNODE(OUT) FLOW(F%[1]d) NTYPE(MQOUTPUT) QNAME(SERVED) REPLACE
DEFINE FWIRE(F%[1]d) FROM(IN) FTERM(OUT) TO(OUT) REPLACE
START FLOW(F%[1]d)`, "STOP FLOW(F%d)\nDELETE FLOW(F%[1]d)")
	largePuts = growth{name: "simultaneous large puts", transient: true, counted: "LARGE", remedy: clearing("LARGE"),
		setup: func(r *rig) { r.MQSC("DEFINE QLOCAL(LARGE)") },
		grow: func(r *rig, name string) error {
			body := bytes.Repeat([]byte("four"), 1_000_000)
			var clients errgroup.Group
			for range *limitMiB * 2 / 5 {
				clients.Go(func() error {
					m := mq.NewMessage(body)
					m.Persistence = mq.Persistent
					_, q, err := r.open("LARGE", mq.Output)
					if err == nil {
						err = q.Put(r.ctx, m, mq.PutOptions{})
					}
					if err == nil {
						r.add(name, 1)
					}
					return err
				})
			}
			return clients.Wait()
		}}
	amqpLinks   = growth{name: "AMQP links", grow: growLinks}
	mqttClients = growth{name: "MQTT clients", grow: func(r *rig, name string) error {
		for {
			c, err := r.dialMQTT(fmt.Sprint("client", r.add(name, 0)), true)
			if err != nil {
				return err
			}
			r.hold(c)
			r.add(name, 1)
		}
	}}
	mqttSessions = growth{name: "MQTT sessions",
		remedy: func(r *rig, _ int) { r.MQSC("PURGE CHANNEL(MQTT) CHLTYPE(MQTT)") },
		grow: func(r *rig, name string) error {
			for {
				c, err := r.dialMQTT(fmt.Sprint("session", r.add(name, 0)), false)
				if err != nil {
					return err
				}
				c.Close()
				r.add(name, 1)
			}
		}}
	preparedBranches = growth{name: "prepared XA branches", grow: growBranches, remedy: rollBackBranches}
)

// fill puts in units of work. A unit with a refused put is committed as far as it has come.
func (r *rig) fill(name, queue string, next func(i int) *mq.Message) error {
	c, q, err := r.open(queue, mq.Output)
	for err == nil {
		first := r.add(name, 0)
		for i := first; i < first+1000 && err == nil; i++ {
			err = q.Put(r.ctx, next(i), mq.PutOptions{Syncpoint: true, Async: true})
		}
		if err = cmp.Or(err, c.Flush(r.ctx)); err != nil {
			return errors.Join(err, c.Backout(r.ctx))
		}
		if err := c.Commit(r.ctx); err != nil {
			return fmt.Errorf("a commit was refused: %v", err)
		}
		r.add(name, 1000)
	}
	return err
}

func (r *rig) publish(name string, unit int, retain bool, persistence mq.Persistence, topic func(i int) string) error {
	c, err := r.connect()
	options := mq.PubOptions{Retain: retain, PutOptions: mq.PutOptions{Syncpoint: true, Async: true}}
	for err == nil {
		first := r.add(name, 0)
		for i := first; i < first+unit && err == nil; i++ {
			err = c.Publish(r.ctx, topic(i), message("twenty bytes of text", persistence), options)
		}
		if err = cmp.Or(err, c.Flush(r.ctx)); err != nil {
			return errors.Join(err, c.Backout(r.ctx))
		}
		if err := c.Commit(r.ctx); err != nil {
			return fmt.Errorf("a commit was refused: %v", err)
		}
		r.add(name, unit)
	}
	return err
}

func retaining(name string, persistence mq.Persistence) growth {
	g := growth{name: name, remedy: func(r *rig, _ int) { r.MQSC("CLEAR TOPICSTR('fleet/#') CLRTYPE(RETAINED)") },
		grow: func(r *rig, name string) error {
			return r.publish(name, 500, true, persistence, func(i int) string { return fmt.Sprintf("fleet/%032x/status", i) })
		}}
	if persistence == mq.Persistent {
		g.counted = "SYSTEM.RETAINED.PUB.QUEUE"
	}
	return g
}

func defining(name, define, remove string) growth {
	const perScript = 200
	return growth{name: name, remedy: func(r *rig, added int) { r.each(added+perScript, remove) },
		grow: func(r *rig, name string) error {
			for {
				var script strings.Builder
				for i := range perScript {
					fmt.Fprintf(&script, define+"\n", r.add(name, 0)+i)
				}
				out, err := r.TryMQSC(script.String())
				r.add(name, perScript)
				if strings.Contains(out, "AMQ8221E") {
					return errRefused
				}
				if err != nil {
					return fmt.Errorf("%w: %.1000s", err, out)
				}
			}
		}}
}

func growLinks(r *rig, name string) error {
	for {
		c, err := amqp.Dial(r.ctx, "amqp://"+r.amqp, &amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous()})
		if err != nil {
			return refusalIn(err)
		}
		r.hold(c)
		session, err := c.NewSession(r.ctx, nil)
		for i := 0; i < 200 && err == nil; i++ {
			_, err = session.NewReceiver(r.ctx, "BACKLOG", &amqp.ReceiverOptions{SourceCapabilities: []string{"queue"}})
			r.add(name, 1)
		}
		if err != nil {
			return refusalIn(err)
		}
	}
}

func refusalIn(err error) error {
	if text := err.Error(); strings.Contains(text, "resource-limit-exceeded") && strings.Contains(text, "2071") {
		return errRefused
	}
	return err
}

// dialMQTT connects with MQTT 3.1.1, and subscribes to a topic of the client's own.
func (r *rig) dialMQTT(id string, clean bool) (c net.Conn, err error) {
	if c, err = net.Dial("tcp", r.mqtt); err != nil {
		return nil, err
	}
	exchange := func(kind byte, body string, replyLength int) (code byte, err error) {
		reply := make([]byte, replyLength)
		if _, err = c.Write(append([]byte{kind, byte(len(body))}, body...)); err == nil {
			_, err = io.ReadFull(c, reply)
		}
		return reply[replyLength-1], err
	}
	flags, text := "\x00", "\x00"+string(rune(len(id)))+id
	if clean {
		flags = "\x02"
	}
	code, err := exchange(0x10, "\x00\x04MQTT\x04"+flags+"\x00\x00"+text, 4)
	if err == nil && code == 0 {
		filter := id + strings.Repeat("/", *filterLevels-1)
		code, err = exchange(0x82, "\x00\x01\x00"+string(rune(len(filter)))+filter+"\x01", 5)
	}
	switch {
	case err == nil && code == 1:
		return c, nil
	case code == 3 || code == 0x80: // the server is unavailable; the subscription has failed
		err = errRefused
	case err == nil:
		err = fmt.Errorf("MQTT code %d", code)
	}
	c.Close()
	return nil, err
}
