package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/qmgrd/qmgrd/mq"
)

// The implementations of durableConn. Only qmgrd has selectors.

func (c *qmgrdConn) SubscribeDurably(name string, selective bool, fn func()) error {
	options := mq.SubOptions{Topic: durableTopic, Name: name, Durable: true}
	if selective {
		options.Selector = fmt.Sprintf("region = 'north' OR customer = '%s'", name)
	}
	s, err := c.c.Subscribe(bg, options)
	if err != nil {
		return err
	}
	go getBatches(c.c, &s.Queue, getsPerCommit, func([]byte) { fn() })
	return nil
}

// getBatches hands every message to fn, and commits each batch, until the connection ends.
func getBatches(c *mq.Conn, q *mq.Queue, size int, fn func([]byte)) {
	messages := make([]mq.Message, size)
	var err error
	for err == nil {
		n, failure := q.GetBatch(bg, messages, mq.GetOptions{Wait: mq.Forever})
		for i := range n {
			fn(messages[i].Body)
		}
		err = cmp.Or(failure, c.Commit(bg))
	}
	if !errors.Is(err, mq.ConnectionBroken) {
		fmt.Fprintln(os.Stderr, "  qmgrd: get:", err)
	}
}

func (c *qmgrdConn) PublishDurably(body []byte, batched bool) error {
	t, err := c.topic(durableTopic)
	if err != nil {
		return err
	}
	m := qmgrdMessage(body, true)
	if err := m.Properties.Set("region", "north"); err != nil {
		return err
	}
	if batched {
		c.pending++
	}
	return t.Publish(bg, m, mq.PubOptions{PutOptions: mq.PutOptions{Async: batched, Syncpoint: batched}})
}

// durableStream keeps a publication until every consumer has acknowledged it.
var durableStream = jetstream.StreamConfig{Name: "DURABLE", Subjects: []string{"durable"}, Retention: jetstream.InterestPolicy,
	Storage: jetstream.FileStorage, MaxConsumers: 2000}

func (c *natsConn) SubscribeDurably(name string, selective bool, fn func()) error {
	if selective {
		return errUnsupported
	}
	if err := c.stream(durableStream); err != nil {
		return err
	}
	consumer, err := c.js.CreateOrUpdateConsumer(bg, durableStream.Name,
		jetstream.ConsumerConfig{Durable: name, AckPolicy: jetstream.AckExplicitPolicy, MaxAckPending: 10000})
	if err != nil {
		return err
	}
	stop, err := consumer.Consume(func(m jetstream.Msg) { fn(); m.Ack() })
	if err == nil {
		c.stops = append(c.stops, stop)
	}
	return err
}

func (c *natsConn) PublishDurably(body []byte, batched bool) (err error) {
	if batched {
		_, err = c.js.PublishAsync(durableStream.Subjects[0], body)
	} else {
		_, err = c.js.Publish(bg, durableStream.Subjects[0], body)
	}
	return err
}

func (c *rabbitConn) SubscribeDurably(name string, selective bool, fn func()) error {
	if selective {
		return errUnsupported
	}
	queue, err := c.declare(name, true)
	if err == nil {
		err = c.plain.QueueBind(queue, "", "amq.fanout", false, nil)
	}
	if err != nil {
		return err
	}
	return c.Consume(name, true, func([]byte) { fn() })
}

func (c *rabbitConn) PublishDurably(body []byte, batched bool) error {
	confirmation, err := c.conf.PublishWithDeferredConfirm("amq.fanout", "", false, false, amqp.Publishing{Body: body, DeliveryMode: amqp.Persistent})
	switch {
	case err != nil:
	case batched:
		c.pending = append(c.pending, confirmation)
	default:
		confirmation.Wait()
	}
	return err
}
