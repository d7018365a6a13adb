package amqp

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

const (
	// maxUnsettled limits the deliveries of a link that await an outcome.
	maxUnsettled = 1000
	// maxBurst is the number of deliveries after which a consumer applies the outcomes that have arrived.
	maxBurst = 256
	// maxDeferred is the number of outcomes without work that interrupt a waiting get, so that their memory is freed.
	maxDeferred = 16
)

// errStopping interrupts a delivery when the link ends.
var errStopping = errors.New("the link is ending")

// consumer is a link on which the client receives. Fields without a remark belong to its goroutine.
type consumer struct {
	s              *session
	handle         uint32
	address        string // for the log
	presettled     bool
	browse         bool
	maxBody        int
	maxEncoded     uint64 // the client's max-message-size; 0 for none
	defaultOutcome outcome
	wake           signal
	done           chan struct{}
	ctx            context.Context // ends when the link is to stop
	cancel         context.CancelFunc
	lending        sync.WaitGroup // counts the units that are on their way to a transaction

	mq             *qmgr.Conn
	node           node
	subscription   subscription
	temporaryTopic string // which the link has created
	properties     qmgr.MsgHandle
	memory         membudget.Reservation
	unsettled      int
	charged        int64 // for them, in heldMemory
	limit          int   // of unsettled; MAXUMSGS can lower it

	// Under conn.mu.
	deliveryCount, credit uint32
	drain                 bool
	sending               bool // a delivery has further frames
	settlements           []settlement
	restored              int // deliveries that rollbacks have made unsettled again, not yet counted in unsettled
	stopping              *ending
	waitCtx               context.Context // of gets that wait
	endWait               context.CancelFunc
}

func (s *session) attachConsumer(a, reply *codec.Attach) (link, error) {
	c := s.c
	l := &consumer{s: s, handle: a.Handle, address: addressOf(a), presettled: a.SendMode == codec.SendSettled, maxBody: c.maxMessage,
		maxEncoded: a.MaxMessageSize, limit: maxUnsettled, wake: newSignal(), done: make(chan struct{})}
	if a.MaxMessageSize != 0 {
		l.maxBody = int(min(a.MaxMessageSize, uint64(c.maxMessage)))
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	var err error
	if l.mq, err = c.connect(func(n int) error { return l.memory.Reserve(l.ctx, n) }); err != nil {
		return nil, err
	}
	source, err := l.open(a)
	if err != nil {
		c.e.deleteTemporaryTopic(l.temporaryTopic)
		disconnect(l.mq)
		return nil, err
	}
	reply.Source, reply.Target = source.Encode(codec.DescSource), a.Target
	c.send(s.channel, reply.Encode())
	go l.run()
	return l, nil
}

// open opens the link's queue or subscription, and returns the source as it is in effect.
func (l *consumer) open(a *codec.Attach) (source *codec.Terminus, err error) {
	c := l.s.c
	if a.Source == nil {
		source, err = c.storedSource(a)
	} else {
		source, err = codec.DecodeTerminus(a.Source, codec.DescSource)
	}
	if err != nil {
		return nil, err
	}
	kind := kindOf(source)
	result, outcomeErr := outcomeOf(source.DefaultOutcome)
	l.defaultOutcome = cmp.Or(result, backOut)
	l.properties, err = l.mq.CreateMsgHandle(mqi.MQCMHO_NO_VALIDATION)
	if err = cmp.Or(outcomeErr, err); err != nil {
		return nil, err
	}
	if source.Address == "" && !source.Dynamic && kind != topicNode {
		return nil, codec.Errorf(codec.InvalidField, "the source has no address")
	}
	if mode := source.DistributionMode; mode != "" && mode != "move" && mode != "copy" {
		return nil, codec.Errorf(codec.NotImplemented, "distribution mode %.40q is not supported", mode)
	}
	if source.Dynamic && kind == topicNode {
		l.temporaryTopic = c.createTemporaryTopic()
		source.Address = l.temporaryTopic
	}
	options := int32(mqi.MQOO_INPUT_AS_Q_DEF)
	if l.browse = source.DistributionMode == "copy"; l.browse {
		options = mqi.MQOO_BROWSE
	}
	err = c.openNode(l.mq, source, kind, options, &l.node, func() error {
		if l.browse = false; kind == queueOrTopic && l.isClusterQueue(source.Address) {
			return codec.Errorf(codec.NotAllowed, "a cluster queue can be read only on a queue manager that hosts it")
		}
		return l.subscribe(a.Name, source)
	})
	if err == nil && l.subscription.handle == 0 && (source.NoLocal || slices.Contains(source.Capabilities, capabilityShared)) {
		l.node.close(l.mq)
		return nil, codec.Errorf(codec.NotImplemented, "no-local and the capability shared apply only to topics")
	}
	if source.DistributionMode = "move"; l.browse || l.subscription.handle != 0 {
		source.DistributionMode = "copy"
	}
	if l.subscription.name == "" {
		source.Durable, source.ExpiryPolicy, source.Timeout = 0, "link-detach", 0
	}
	return source, err
}

// isClusterQueue reports whether a name that is unknown for input is a queue for senders.
func (l *consumer) isClusterQueue(name string) bool {
	if !isName(name) {
		return false
	}
	od := mqi.DefaultOD()
	od.ObjectName = name
	var handle qmgr.Handle
	err := l.mq.Probe(func() (err error) {
		handle, err = l.mq.Open(l.s.c.Ctx, &od, mqi.MQOO_OUTPUT|mqi.MQOO_BIND_NOT_FIXED)
		return err
	})
	if err == nil {
		node{handle: handle}.close(l.mq)
	}
	return err == nil || reason(err) == mqi.MQRC_NOT_AUTHORIZED
}

func (l *consumer) flow(f *codec.Flow) {
	l.s.c.mu.Lock()
	defer l.s.c.mu.Unlock()
	if l.stopping != nil {
		return
	}
	if f.HasCredit {
		l.credit = remaining(f.Credit, f.DeliveryCount, l.deliveryCount)
	}
	if l.drain = f.Drain; l.drain && l.credit == 0 && !l.sending {
		l.finishDrain()
	} else if f.Echo {
		l.queueFlow()
	}
	if l.drain || l.credit == 0 {
		l.interrupt()
	}
	l.wake.raise()
}

// The caller of the next three methods holds conn.mu.

func (l *consumer) queueFlow() {
	l.s.queueFlow(codec.Flow{HasLink: true, Handle: l.handle, DeliveryCount: l.deliveryCount, Credit: l.credit, Drain: l.drain})
}

// finishDrain uses up the remaining credit and tells the client.
func (l *consumer) finishDrain() {
	l.deliveryCount, l.credit = l.deliveryCount+l.credit, 0
	l.queueFlow()
	l.drain = false
}

// interrupt ends any wait of the consumer's goroutine.
func (l *consumer) interrupt() {
	if l.wake.raise(); l.endWait != nil {
		l.endWait()
		l.waitCtx, l.endWait = nil, nil
	}
}

// requestStop makes the consumer's goroutine end. Only the first request counts.
func (l *consumer) requestStop(how ending) { l.s.c.locked(func() { l.markStopping(how) }) }

// markStopping is requestStop for a caller that holds conn.mu.
func (l *consumer) markStopping(how ending) {
	if l.stopping == nil {
		l.stopping = &how
	}
	l.cancel()
	l.interrupt()
}

func (l *consumer) stop(how ending) {
	l.requestStop(how)
	<-l.done
}

func (l *consumer) run() {
	defer close(l.done)
	defer l.s.c.RecoverPanic()
	defer l.finish()
	defer l.s.c.RecoverPanic()
	var err error
	for err == nil {
		err = l.settle()
		for n, more := 0, true; err == nil && more && n < maxBurst; n++ {
			more, err = l.deliverNext()
		}
	}
	if l.ctx.Err() == nil {
		l.s.c.Warn("AMQ9510E", "lost its link to %.200q: %v", l.address, protocolError(err))
		l.requestStop(ending{detach: true, err: protocolError(err)})
	}
}

// abandoned returns the outcome of the deliveries that are unsettled when the link ends. The backout count rises unless
// the application cannot have seen them. That is known only of a client that ends in order and has either reported
// each message that it passed on, as Qpid JMS does, or asked for release as the default.
func (l *consumer) abandoned(how ending) outcome {
	if how.orderly && (l.s.c.reportsSeen || l.defaultOutcome == withdraw) {
		return withdraw
	}
	return backOut
}

// finish applies the outcomes that have arrived, returns the other deliveries, and closes the source.
func (l *consumer) finish() {
	l.requestStop(ending{})
	var how ending
	l.s.c.locked(func() {
		how = *l.stopping
		for id, sent := range l.s.unsettled {
			if sent.consumer == l {
				delete(l.s.unsettled, id)
				l.settlements = append(l.settlements, settlement{id: id, unit: sent.unit, outcome: sent.effectOf(l.abandoned(how))})
			}
		}
	})
	l.lending.Wait()
	err := l.settle()
	l.s.c.held.unsettled.Resize(&l.charged, 0)
	l.node.close(l.mq)
	if err = cmp.Or(err, l.unsubscribe(how.closed)); how.err == nil {
		how.err = protocolError(err)
	}
	disconnect(l.mq)
	l.s.c.e.forgetSubscriber(l)
	l.s.c.e.deleteTemporaryTopic(l.temporaryTopic)
	l.s.sendDetach(l.handle, how)
}
