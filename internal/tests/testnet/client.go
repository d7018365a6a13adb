package testnet

import (
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/mq"
)

// TryConnect connects as an administrator. The caller closes the connection.
func (n *Node) TryConnect(ctx context.Context) (*mq.Conn, error) {
	return mq.Connect(ctx, n.ClientOptions(ClientChannel))
}

// ClientOptions connect through a server-connection channel.
func (n *Node) ClientOptions(channel string) mq.Options {
	return mq.Options{Addr: n.Addr, Channel: channel, Dial: n.machine.dial}
}

// Connect connects as an administrator. The connection is closed when the test ends.
func (n *Node) Connect() *mq.Conn {
	n.t.Helper()
	c, err := n.TryConnect(n.t.Context())
	n.check(err)
	n.t.Cleanup(func() { c.Close() })
	return c
}

// withQueue calls fn with the open queue, then commits and disconnects.
func (n *Node) withQueue(queue string, mode mq.OpenMode, fn func(*mq.Queue)) {
	n.t.Helper()
	c := n.Connect()
	q, err := c.Open(n.t.Context(), queue, mode)
	n.check(err)
	fn(q)
	n.check(c.Disconnect(n.t.Context()))
}

// Put puts persistent text messages in one unit of work.
func (n *Node) Put(queue string, texts ...string) {
	n.t.Helper()
	msgs := make([]*mq.Message, len(texts))
	for i, text := range texts {
		msgs[i] = mq.NewText(text)
		msgs[i].Persistence = mq.Persistent
	}
	n.PutMessage(queue, msgs...)
}

// PutMessage puts messages in one unit of work.
func (n *Node) PutMessage(queue string, msgs ...*mq.Message) {
	n.t.Helper()
	n.withQueue(queue, mq.Output, func(q *mq.Queue) {
		n.t.Helper()
		for _, m := range msgs {
			n.check(q.Put(n.t.Context(), m, mq.PutOptions{Syncpoint: true}))
		}
	})
}

// Get waits for the next message and returns it with its properties.
func (n *Node) Get(queue string) (m *mq.Message) {
	n.t.Helper()
	n.withQueue(queue, mq.InputShared, func(q *mq.Queue) {
		n.t.Helper()
		var err error
		m, err = q.Get(n.t.Context(), mq.GetOptions{Wait: Timeout, Properties: true})
		n.check(err)
	})
	return m
}

// Drain removes the available messages and returns their bodies.
func (n *Node) Drain(queue string) (bodies []string) {
	n.t.Helper()
	for _, m := range n.DrainMessages(queue) {
		bodies = append(bodies, string(m.Body))
	}
	return bodies
}

// DrainMessages removes the available messages and returns them.
func (n *Node) DrainMessages(queue string) (messages []*mq.Message) {
	n.t.Helper()
	const unit = 5000 // below MAXUMSGS
	for empty := false; !empty; {
		n.withQueue(queue, mq.InputShared, func(q *mq.Queue) {
			for range unit {
				m, err := q.Get(n.t.Context(), mq.GetOptions{Syncpoint: true, Properties: true})
				if empty = errors.Is(err, mq.NoMsgAvailable); empty {
					return
				}
				n.check(err)
				messages = append(messages, m)
			}
		})
	}
	return messages
}
