package amqp

import (
	"bytes"
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store/spool"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

const (
	// producerCredit is renewed when half of it has been used.
	producerCredit = 1000

	// Puts that arrive together share one commit, up to these limits.
	maxBatchMessages = 256
	maxBatchBytes    = 1 << 20
)

var accepted = codec.Composite(codec.DescAccepted)

// producer is a link on which the client sends. It belongs to the connection's reading goroutine.
type producer struct {
	s       *session
	handle  uint32
	address string // for the log
	node    node
	relay   bool // each message has its own address
	guessed bool // the node is a topic only because no queue has its name
	ended   bool

	coordinator    bool   // its messages declare and discharge transactions
	cannotReject   bool   // the coordinator's source lacks the outcome rejected
	temporaryTopic string // which the link has created

	deliveryCount, credit uint32

	// The delivery that is arriving in several frames.
	first   *codec.Transfer
	partial *spool.Spool
	charged int64 // for its tail, in heldMemory
}

// batch is the connection's uncommitted puts.
type batch struct {
	arrivals []arrival
	bytes    int
}

// arrival is a message that the client has sent.
type arrival struct {
	from        *producer
	id          uint32
	settled     bool
	transaction string // its id, if the message is part of one
}

func (s *session) attachProducer(a, reply *codec.Attach) (link, error) {
	if d, _ := a.Target.Described(); d == codec.DescCoordinator {
		return s.attachCoordinator(a, reply)
	}
	target, err := codec.DecodeTerminus(a.Target, codec.DescTarget)
	if err != nil {
		return nil, err
	}
	c, kind := s.c, kindOf(target)
	if slices.Contains(target.Capabilities, capabilityShared) {
		return nil, codec.Errorf(codec.NotImplemented, "the capability shared applies only to a source")
	}
	p := &producer{s: s, handle: a.Handle, address: addressOf(a), relay: target.Address == "" && !target.Dynamic,
		deliveryCount: a.InitialDeliveryCount}
	switch {
	case target.Dynamic && kind == topicNode: // it is not opened, because its creator need not have authority to publish
		p.temporaryTopic = c.createTemporaryTopic()
		target.Address = p.temporaryTopic
	case !p.relay:
		err = c.openNode(c.mq, target, kind, mqi.MQOO_OUTPUT, &p.node, func() (err error) {
			p.guessed = kind == queueOrTopic
			if p.guessed {
				if err := c.refuseMisspelled(target.Address, true); err != nil {
					return err
				}
			}
			if err = c.checkTemporaryTopic(target.Address, false); err == nil {
				p.node.handle, err = c.mq.Open(c.Ctx, c.topicDescriptor(target.Address), mqi.MQOO_OUTPUT)
			}
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	target.Durable, target.ExpiryPolicy, target.Timeout = 0, "link-detach", 0
	reply.Source, reply.Target = a.Source, target.Encode(codec.DescTarget)
	reply.ReceiveMode, reply.MaxMessageSize = codec.ReceiveFirst, uint64(c.maxMessage)
	c.send(s.channel, reply.Encode())
	p.grantCredit()
	return p, nil
}

func (p *producer) grantCredit() {
	p.credit = producerCredit
	p.s.c.locked(func() {
		p.s.queueFlow(codec.Flow{HasLink: true, Handle: p.handle, DeliveryCount: p.deliveryCount, Credit: p.credit})
	})
}

func (p *producer) flow(f *codec.Flow) {
	if p.ended {
		return
	}
	if f.HasCount && p.first == nil {
		p.credit, p.deliveryCount = remaining(p.credit, p.deliveryCount, f.DeliveryCount), f.DeliveryCount
	}
	if f.Echo || p.credit <= producerCredit/2 {
		p.grantCredit()
	}
}

func (p *producer) stop(how ending) {
	if p.ended {
		return
	}
	p.ended = true
	if p.freePartial(); p.first != nil {
		p.s.c.failTransaction(p.first.State, errLinkEnded)
	}
	switch {
	case p.coordinator:
		p.s.c.rollBackAll(p)
	case p.temporaryTopic != "":
		p.s.c.e.deleteTemporaryTopic(p.temporaryTopic)
	case !p.relay:
		p.node.close(p.s.c.mq)
	}
	p.s.sendDetach(p.handle, how)
}

func (p *producer) freePartial() {
	p.partial.Free()
	p.s.c.held.arriving.Resize(&p.charged, 0)
}

// fail ends the link, after the messages that came before the failure have been settled.
func (p *producer) fail(err *codec.Error) {
	p.s.c.commitPuts()
	p.stop(ending{detach: true, err: err})
}

// transfer collects the frames of a delivery. An error ends the connection.
func (p *producer) transfer(t *codec.Transfer, payload []byte) error {
	c := p.s.c
	switch {
	case p.ended:
		c.failTransaction(t.State, errLinkEnded)
		return nil
	case p.first == nil && !t.HasID, p.first != nil && t.HasID && t.DeliveryID != p.first.DeliveryID:
		return codec.Errorf(codec.InvalidField, "a transfer has a missing or wrong delivery-id")
	case t.Resume:
		return codec.Errorf(codec.NotImplemented, "resumed deliveries are not supported")
	case p.first == nil:
		p.first = t
	}
	p.first.Settled = p.first.Settled || t.Settled
	if t.State != nil {
		p.first.State = t.State
	}
	size := len(payload)
	if p.partial != nil {
		size += p.partial.Len()
	}
	switch {
	case t.Aborted:
		p.endDelivery()
		return nil
	case size > c.maxMessage && !p.coordinator, size > maxControlSize && p.coordinator:
		c.Channel.Rejected.Add(1)
		c.Warn("AMQ9510E", "sent a message to %.200q that exceeds the channel's MAXMSGL of %d", p.address, c.maxMessage)
		p.fail(reasonError(mqi.MQRC_MSG_TOO_BIG_FOR_CHANNEL))
		return nil
	case p.partial == nil && !t.More:
		p.receive(bytes.Clone(payload))
		return nil
	case p.partial == nil:
		p.partial = spool.New(c.e.opt.Spiller)
	}
	if p.partial.Append(payload); !t.More {
		return p.receiveSpooled()
	}
	if !c.held.arriving.Resize(&p.charged, int64(p.partial.Uncounted())) {
		c.Channel.Rejected.Add(1)
		c.Warn("AMQ9510E", "lost its link to %.200q: %v", p.address, errNoMemory)
		p.fail(errNoMemory)
		return nil
	}
	if p.partial.MustWait() {
		c.commitPuts()
		return c.spoolTurn.Await(c.Ctx, p.partial)
	}
	return nil
}

func (p *producer) receiveSpooled() error {
	c := p.s.c
	if p.partial.Len() > membudget.Large() {
		c.commitPuts() // Load may wait
	}
	var memory membudget.Reservation
	defer memory.Release()
	data, err := p.partial.Load(c.Ctx, &memory)
	if err == nil {
		p.receive(data)
	}
	return err
}

func (p *producer) endDelivery() {
	p.freePartial()
	p.first, p.partial = nil, nil
	p.deliveryCount++
	if p.credit--; p.credit <= producerCredit/2 {
		p.grantCredit()
	}
}

// receive puts a complete message. It is settled when its batch commits.
func (p *producer) receive(data []byte) {
	c, a, format := p.s.c, arrival{from: p, id: p.first.DeliveryID, settled: p.first.Settled}, p.first.Format
	id, _, transacted := codec.TransactionalState(p.first.State)
	if p.endDelivery(); p.coordinator {
		p.control(a, data)
		return
	}
	m, err := convertIncoming(format, data, c.e.clock.Now())
	if err == nil {
		m.markForeignReplyTo(c.e.qm)
	}
	if transacted {
		p.putInTransaction(id, a, m, err)
		return
	}
	if err == nil {
		err = p.put(m, mqi.MQPMO_SYNCPOINT)
	}
	if reason(err) == mqi.MQRC_SYNCPOINT_LIMIT_REACHED {
		if c.commitPuts(); !p.ended {
			if err = p.put(m, mqi.MQPMO_NO_SYNCPOINT); err == nil {
				c.accept(a) // it is stored, whatever becomes of the next batch
				return
			}
		}
	}
	if err != nil {
		c.commitPuts()
		a.reject(err)
		return
	}
	c.puts.arrivals = append(c.puts.arrivals, a)
	if c.puts.bytes += len(data); len(c.puts.arrivals) >= maxBatchMessages || c.puts.bytes >= maxBatchBytes {
		c.commitPuts()
	}
}

// reject tells the client that a message was not put. The log never shows the message's own address, in which some
// clients include their password.
func (a arrival) reject(cause error) {
	p, c, err := a.from, a.from.s.c, protocolError(cause)
	if reason(cause) == mqi.MQRC_CONNECTION_BROKEN { // the message may have been stored, so it must stay unsettled
		c.Disconnect("the connection to the queue manager is broken")
		return
	}
	c.Channel.Rejected.Add(1)
	if p.relay {
		c.Warn("AMQ9510E", "could not put a message to the address in its property 'to': %v", err)
	} else {
		c.Warn("AMQ9510E", "could not put a message to %.200q: %v", p.address, err)
	}
	if a.settled {
		p.fail(err)
	} else if !p.ended {
		state := codec.Composite(codec.DescRejected, err.Encode())
		if a.transaction != "" {
			state = codec.InTransaction(a.transaction, state)
		}
		p.s.sendSettled(true, state, a.id)
	}
}

// commitPuts commits the batch, and only then accepts its messages.
func (c *conn) commitPuts() {
	arrivals := c.puts.arrivals
	if len(arrivals) == 0 {
		return
	}
	c.puts = batch{}
	if err := c.mq.Commit(context.Background()); err != nil {
		for _, a := range arrivals {
			a.reject(err)
		}
		return
	}
	c.accept(arrivals...)
}

func (c *conn) accept(arrivals ...arrival) {
	c.CountReceived(len(arrivals))
	ids := make([]uint32, 0, len(arrivals))
	for i, a := range arrivals {
		if !a.settled {
			ids = append(ids, a.id)
		}
		if i == len(arrivals)-1 || arrivals[i+1].from.s != a.from.s {
			a.from.s.sendSettled(true, accepted, ids...)
			ids = ids[:0]
		}
	}
}
