package main

import (
	"github.com/qmgrd/qmgrd/internal/tests/testnet/amqptxn"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// An amqpServer is a peer with an AMQP 1.0 port.
type amqpServer interface{ amqpAddress() string }

func (p *artemisPeer) amqpAddress() string   { return artemisAddr }
func (p *qmgrdAMQPPeer) amqpAddress() string { return p.amqpAddr }

// transacted measures 16 producers and 16 consumers that commit an AMQP transaction for each durable message.
func (b *bench) transacted() error {
	server, ok := b.p.(amqpServer)
	if !ok {
		return errUnsupported
	}
	through := *b
	through.p = transactedPeer{b.p, server.amqpAddress()}
	if _, warms := b.p.(warmer); warms { // the general warm-up runs no transactions
		warm := through
		warm.warm = true
		if _, err := warm.flow("W16", 16, true, false); err != nil {
			return err
		}
	}
	v, err := through.flow("W16", 16, true, false)
	if err == nil {
		b.put("transacted put+get, 16+16", "msg/s", v)
	}
	return err
}

type transactedPeer struct {
	Peer
	addr string
}

func (p transactedPeer) Connect() (Conn, error) {
	c, err := amqptxn.Dial(p.addr)
	return &transactedConn{c: c}, err
}

// transactedConn has the methods of Conn that flow calls, for one queue.
type transactedConn struct {
	Conn
	c      *amqptxn.Client
	sender uint32
}

func (c *transactedConn) Put(q string, body []byte, _ bool) error {
	if c.sender == amqptxn.Coordinator {
		c.sender = c.c.Sender(artemisQueue(q))
	}
	txn, err := c.c.Begin()
	if err != nil {
		return err
	}
	c.c.SendBytes(txn, c.sender, body)
	return c.c.Commit(txn)
}

// Consume ends at the first error; flow then reports the missing messages.
func (c *transactedConn) Consume(q string, _ bool, fn func([]byte)) error {
	const prefetch = 100
	from := c.c.Receiver(artemisQueue(q))
	txn, err := c.c.Begin()
	go func(err error) {
		for err == nil {
			var m amqptxn.Message
			if m, err = c.c.Receive(from, prefetch); err != nil {
				return
			}
			if c.c.Settle(txn, m, codec.DescAccepted); c.c.Commit(txn) != nil {
				return
			}
			fn([]byte(m.Body))
			txn, err = c.c.Begin()
		}
	}(err)
	return err
}

func (c *transactedConn) Flush() error { return nil }
func (c *transactedConn) Close()       { c.c.Drop() }
