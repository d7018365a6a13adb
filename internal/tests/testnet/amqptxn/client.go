// Package amqptxn is a small AMQP 1.0 client with transactions, which go-amqp lacks. It is for tests and benchmarks.
package amqptxn

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

const (
	timeout      = 5 * time.Minute // of each exchange
	maxFrameSize = 64 << 10
	// Coordinator is the handle of the coordinator's link.
	Coordinator = 0
)

// Client is a connection with one session, for one goroutine. Frames are written when it waits for a reply. After the first
// error of the connection, every call returns that error.
type Client struct {
	nc       net.Conn
	in       codec.Reader
	out      []byte
	err      error
	links    uint32
	sent     uint32            // transfers
	received uint32            // transfers
	counts   map[uint32]uint32 // deliveries, by receiving link
	arrived  []Message
}

// Message is a received message, which must have fitted into one frame.
type Message struct {
	ID    uint32 // of the delivery
	Count uint32 // of earlier deliveries
	Body  string
}

// Dial connects without SASL and attaches a coordinator.
func Dial(addr string) (*Client, error) {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &Client{nc: nc, in: codec.Reader{Source: nc, MaxFrame: maxFrameSize}, out: []byte(codec.HeaderAMQP), counts: map[uint32]uint32{}}
	c.frame((&codec.Open{ContainerID: nc.LocalAddr().String(), MaxFrameSize: maxFrameSize}).Encode(), nil)
	c.frame((&codec.Begin{IncomingWindow: math.MaxInt32, OutgoingWindow: math.MaxInt32, HandleMax: 255}).Encode(), nil)
	if c.flush(); c.err == nil {
		_, c.err = c.in.Header()
	}
	target := codec.Composite(codec.DescCoordinator, codec.Symbols("amqp:local-transactions"))
	if c.attach(codec.Attach{Source: codec.Composite(codec.DescSource), Target: target}); c.err != nil {
		nc.Close()
		return nil, c.err
	}
	return c, nil
}

// Drop closes the socket, as the end of the process would. Any goroutine may call it.
func (c *Client) Drop() { c.nc.Close() }

func (c *Client) frame(body codec.Value, payload []byte) {
	c.out = codec.AppendFrame(c.out, codec.Frame{Body: body, Payload: payload})
}

func (c *Client) flush() {
	if c.err == nil && len(c.out) > 0 {
		c.err = c.nc.SetDeadline(time.Now().Add(timeout))
		_, err := c.nc.Write(c.out)
		c.err, c.out = cmp.Or(c.err, err), c.out[:0]
	}
}

func errorOf(v codec.Value) error {
	f := v.Fields()
	return codec.Errorf(f.Text(0), "%s", f.Text(1))
}

// await reads frames until done accepts a performative.
func (c *Client) await(done func(any) bool) {
	for c.flush(); c.err == nil; {
		var f codec.Frame
		if f, c.err = c.in.Next(); c.err != nil || f.Body == nil {
			continue
		}
		var p any
		p, c.err = codec.Decode(f.Body)
		switch fields := f.Body.Fields(); p := p.(type) {
		case *codec.Transfer:
			c.receive(p, f.Payload)
		case *codec.Detach:
			if fields.Has(2) {
				c.err = errorOf(fields.At(2))
			}
		case *codec.End, *codec.Close:
			c.err = fmt.Errorf("the server has ended the session: %w", errorOf(fields.At(0)))
		}
		if done(p) {
			return
		}
	}
}

func (c *Client) receive(t *codec.Transfer, payload []byte) {
	c.received++
	c.counts[t.Handle]++
	m, err := codec.ParseMessage(payload)
	_, body := m.SingleBody.Described()
	header := m.Header.Fields()
	c.arrived, c.err = append(c.arrived, Message{t.DeliveryID, header.Uint(4, 0), string(body.Bytes())}), err
}

func is[P any](p any) bool {
	_, ok := p.(P)
	return ok
}

func (c *Client) attach(a codec.Attach) uint32 {
	a.Handle, a.Name, a.SendMode = c.links, strconv.Itoa(int(c.links)), codec.SendMixed
	c.links++
	if c.frame(a.Encode(), nil); a.IsReceiver {
		c.await(is[*codec.Attach])
	} else {
		c.await(is[*codec.Flow])
	}
	return a.Handle
}

func queue(name string, kind codec.Descriptor) codec.Value {
	return (&codec.Terminus{Address: name, Capabilities: []string{"queue"}}).Encode(kind)
}

// Sender attaches a link to a queue. The next call that returns an error reports a refusal.
func (c *Client) Sender(name string) (handle uint32) {
	return c.attach(codec.Attach{Source: codec.Composite(codec.DescSource), Target: queue(name, codec.DescTarget)})
}

// Receiver attaches a link from a queue, without credit.
func (c *Client) Receiver(name string) (handle uint32) {
	return c.attach(codec.Attach{IsReceiver: true, Source: queue(name, codec.DescSource), Target: codec.Composite(codec.DescTarget)})
}

// Detach closes a link.
func (c *Client) Detach(handle uint32) error {
	c.frame((&codec.Detach{Handle: handle, Closed: true}).Encode(), nil)
	c.await(is[*codec.Detach])
	return c.err
}

// Receive returns the next message. If none has arrived, it first sets the link's credit.
func (c *Client) Receive(handle, credit uint32) (m Message, err error) {
	if len(c.arrived) == 0 {
		c.frame((&codec.Flow{NextIncomingID: c.received, IncomingWindow: math.MaxInt32, NextOutgoingID: c.sent, OutgoingWindow: math.MaxInt32,
			HasLink: true, Handle: handle, DeliveryCount: c.counts[handle], Credit: credit}).Encode(), nil)
		c.await(is[*codec.Transfer])
	}
	if c.err == nil {
		m, c.arrived = c.arrived[0], c.arrived[1:]
	}
	return m, c.err
}

// Settle gives a message an outcome in a transaction.
func (c *Client) Settle(txn string, m Message, outcome codec.Descriptor) {
	d := codec.Disposition{IsReceiver: true, First: m.ID, Last: m.ID, Settled: true, State: codec.InTransaction(txn, codec.Composite(outcome))}
	c.frame(d.Encode(), nil)
}

// Send sends a durable text in a transaction. It does not wait for the outcome, or for credit.
func (c *Client) Send(txn string, handle uint32, body string) {
	c.send(txn, handle, codec.Describe(codec.DescValue, codec.String(body)))
}

// SendBytes is Send for a data section.
func (c *Client) SendBytes(txn string, handle uint32, body []byte) {
	c.send(txn, handle, codec.Describe(codec.DescData, codec.Binary(body)))
}

func (c *Client) send(txn string, handle uint32, section codec.Value) {
	c.transfer(handle, codec.InTransaction(txn, nil), append(codec.Composite(codec.DescHeader, codec.Bool(true)), section...))
}

func (c *Client) transfer(handle uint32, state codec.Value, message []byte) (id uint32) {
	c.frame((&codec.Transfer{Handle: handle, DeliveryID: c.sent, State: state}).Encode(), message)
	c.sent++
	return c.sent - 1
}

// Control sends any value to the coordinator, and returns the outcome or the error of a rejection.
func (c *Client) Control(body codec.Value) (outcome codec.Fields, err error) {
	id := c.transfer(Coordinator, nil, codec.Describe(codec.DescValue, body))
	c.await(func(p any) bool {
		d, ok := p.(*codec.Disposition)
		if ok = ok && d.IsReceiver && id-d.First <= d.Last-d.First; ok {
			outcome = d.State.Fields()
		}
		return ok
	})
	if c.err == nil && outcome.Descriptor == codec.DescRejected {
		return outcome, errorOf(outcome.At(0))
	}
	return outcome, c.err
}

// Begin declares a transaction.
func (c *Client) Begin() (txn string, err error) {
	outcome, err := c.Control(codec.Composite(codec.DescDeclare))
	return string(outcome.Binary(0)), err
}

// Commit commits a transaction.
func (c *Client) Commit(txn string) error { return c.discharge(txn, false) }

// Rollback rolls a transaction back.
func (c *Client) Rollback(txn string) error { return c.discharge(txn, true) }

func (c *Client) discharge(txn string, fail bool) error {
	_, err := c.Control(codec.Composite(codec.DescDischarge, codec.Binary([]byte(txn)), codec.Bool(fail)))
	return err
}

// Move receives n messages and sends them on, in a transaction that it leaves open.
func (c *Client) Move(from, to uint32, n int) (txn string, err error) {
	txn, err = c.Begin()
	for i := 0; i < n && err == nil; i++ {
		var m Message
		if m, err = c.Receive(from, uint32(n-i)); err == nil {
			c.Settle(txn, m, codec.DescAccepted)
			c.Send(txn, to, m.Body)
		}
	}
	return txn, err
}
