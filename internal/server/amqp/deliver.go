package amqp

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store/spool"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// A message longer than spoolAbove waits for a slow client in a spool, which counts against the memory budget.
const spoolAbove = 256 << 10

// errNoSpace means that the credit or the output space has gone since the get began.
var errNoSpace = errors.New("the client cannot take the message now")

// delivery is a message that has been sent and awaits its outcome. unit is nil for a browsed message.
type delivery struct {
	consumer   *consumer
	unit       *qmgr.Detached
	rolledBack bool // it had an outcome in a transaction, and unit belongs to conn.mq
}

// deliverNext sends the next message. It waits for credit or for a message only if there are no outcomes to apply.
// It reports false if it has done nothing.
func (l *consumer) deliverNext() (more bool, err error) {
	var ready, idle, drain bool
	var ctx context.Context
	l.s.c.locked(func() {
		idle = len(l.settlements) == 0
		full := l.atLimit()
		if l.drain && idle && full {
			l.finishDrain()
		}
		drain, ready = l.drain, l.credit > 0 && !full && l.hasSpace()
		if l.waitCtx == nil {
			l.waitCtx, l.endWait = context.WithCancel(l.ctx)
		}
		ctx = l.waitCtx
	})
	switch {
	case l.ctx.Err() != nil:
		return false, errStopping
	case !ready && idle:
		<-l.wake
		return false, nil
	case !ready:
		return false, nil
	}
	defer l.memory.Release()
	md, body, queue, err := l.get(ctx, idle && !drain)
	switch rc := reason(err); {
	case err == nil:
		return true, l.deliver(&md, body, queue)
	case rc == mqi.MQRC_NO_MSG_AVAILABLE:
		l.s.c.locked(func() {
			if drain && l.drain && len(l.settlements) == 0 { // an outcome could make a message available again
				l.finishDrain()
			}
		})
	case rc == mqi.MQRC_CONNECTION_BROKEN && ctx.Err() != nil: // interrupted
	case rc == mqi.MQRC_SYNCPOINT_LIMIT_REACHED && l.unsettled > 0:
		l.limit = l.unsettled
	case rc == mqi.MQRC_TRUNCATED_MSG_FAILED:
		return false, l.tooBig()
	default:
		return false, err
	}
	return false, nil
}

func (l *consumer) tooBig() error {
	return codec.Errorf(codec.MessageSizeExceeded, "the next message exceeds %d bytes, the limit of the link or of the channel's MAXMSGL", l.maxBody)
}

// hasSpace reports whether a transfer frame can be queued, and otherwise arranges a wake-up. The caller holds conn.mu.
func (l *consumer) hasSpace() bool {
	c := l.s.c
	if l.stopping != nil || c.Ctx.Err() != nil { // it must not take what the client's other links back out
		return false
	}
	if l.s.peerWindow > 0 && len(c.out.pending) < transferBacklog && !c.out.closed {
		return true
	}
	c.wakeOnSpace(l.wake)
	return false
}

func (l *consumer) get(ctx context.Context, wait bool) (md mqi.MD, body []byte, queue string, err error) {
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	md.Version, gmo.Version, gmo.MatchOptions, gmo.MsgHandle = 2, 4, mqi.MQMO_NONE, int64(l.properties)
	if gmo.Options = mqi.MQGMO_PROPERTIES_IN_HANDLE | mqi.MQGMO_SYNCPOINT; l.browse {
		gmo.Options = mqi.MQGMO_PROPERTIES_IN_HANDLE | mqi.MQGMO_BROWSE_NEXT
	}
	if wait {
		gmo.Options, gmo.WaitInterval = gmo.Options|mqi.MQGMO_WAIT, mqi.MQWI_UNLIMITED
	}
	body, _, err = l.mq.Get(ctx, l.node.handle, &md, &gmo, l.maxBody)
	if reason(err) != mqi.MQRC_TRUNCATED_MSG_FAILED {
		err = failure(err)
	}
	return md, body, gmo.ResolvedQName, err
}

// deliver sends a message that has been got, unless it has reached BOTHRESH.
func (l *consumer) deliver(md *mqi.MD, body []byte, queue string) (err error) {
	c := l.s.c
	w, properties := &transferWriter{l: l}, l.readProperties()
	if own := l.subscription.skipOrigin; own != "" && strings.HasPrefix(findProperty(properties, originProperty).Text, own) {
		return l.mq.Commit(context.Background())
	}
	if !l.browse {
		if w.unit, err = l.mq.Detach(); err != nil {
			return err
		}
		if l.reachedThreshold(md, queue) {
			l.memory.Release()
			return l.reject(w.unit, mqi.MQRC_BACKOUT_THRESHOLD_REACHED)
		}
	}
	start, body := convertOutgoing(md, properties, body, c.e.qm.Name())
	if w.left = len(start) + len(body); l.maxEncoded != 0 && uint64(w.left) > l.maxEncoded {
		return cmp.Or(w.withdraw(), l.tooBig())
	}
	if held := int64(min(w.left, spoolAbove)); w.left > c.frameSize || l.browse { // the client can keep it waiting
		if !c.held.departing.Add(held) {
			return cmp.Or(w.withdraw(), error(errNoMemory))
		}
		defer c.held.departing.Add(-held)
	}
	if l.presettled && w.unit != nil { // at most once: the message is removed before it is sent
		var ready bool
		if c.locked(func() { ready = l.credit > 0 && l.hasSpace() }); !ready {
			return w.withdraw()
		}
		if err := l.mq.CommitDetached(w.unit); err != nil {
			return err
		}
		w.unit = nil
	}
	if err = w.send(start, body); err == errNoSpace {
		return w.withdraw()
	} else if !w.started {
		return cmp.Or(w.withdraw(), err)
	}
	return err
}

func (l *consumer) reachedThreshold(md *mqi.MD, queue string) bool {
	if md.BackoutCount == 0 {
		return false
	}
	d := l.s.c.e.lookup(objdef.ClassQueue, queue)
	return d != nil && d.Int("BOTHRESH") > 0 && int64(md.BackoutCount) >= d.Int("BOTHRESH")
}

func (l *consumer) readProperties() (list []mqi.Property) {
	for options := int32(mqi.MQIMPO_INQ_FIRST); ; options = mqi.MQIMPO_INQ_NEXT {
		p, err := l.mq.InquireProperty(l.properties, options, "%", mqi.MQTYPE_AS_SET)
		if failure(err) != nil {
			return list
		}
		list = append(list, p)
	}
}

// transferWriter splits one message into transfer frames.
type transferWriter struct {
	l       *consumer
	unit    *qmgr.Detached
	left    int // bytes
	started bool
	id      uint32
}

func (w *transferWriter) withdraw() error {
	if w.unit == nil {
		return nil
	}
	return w.l.mq.WithdrawDetached(w.unit)
}

func (w *transferWriter) send(start, body []byte) error {
	if w.left <= spoolAbove {
		_, err := w.Write(append(start, body...))
		return err
	}
	held := spool.New(w.l.s.c.e.opt.Spiller)
	held.Append(start)
	held.Append(body)
	held.Adopt(&w.l.memory)
	return held.Drain(w)
}

// Write waits for credit, the session window and output space. Meanwhile it applies the outcomes of earlier deliveries.
func (w *transferWriter) Write(p []byte) (written int, err error) {
	for l := w.l; written < len(p); {
		n := w.queueFrame(p[written:])
		if written += n; n > 0 {
			continue
		}
		if l.ctx.Err() != nil {
			return written, errStopping
		}
		if !w.started && w.unit != nil { // another consumer can have the message meanwhile
			return 0, errNoSpace
		}
		if err := l.settle(); err != nil {
			return written, err
		}
		<-l.wake
	}
	return written, nil
}

// queueFrame queues as much of p as fits into a frame, or returns 0 if it has to wait.
func (w *transferWriter) queueFrame(p []byte) int {
	l, s, c := w.l, w.l.s, w.l.s.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if !w.started && l.credit == 0 || !l.hasSpace() {
		return 0
	}
	if !w.started {
		w.started, w.id = true, s.nextDeliveryID
		s.nextDeliveryID++
		l.deliveryCount++
		l.credit--
		c.CountSent(1)
		if !l.presettled {
			s.unsettled[w.id] = delivery{consumer: l, unit: w.unit}
			l.unsettled++
		}
	}
	n := min(len(p), c.frameSize-codec.FrameHeaderSize-codec.MaxTransferSize)
	w.left -= n
	t := codec.Transfer{Handle: l.handle, DeliveryID: w.id, Settled: l.presettled, More: w.left > 0}
	c.queue(codec.Frame{Channel: s.channel, Body: t.Encode(), Payload: p[:n]})
	s.nextOutgoingID++
	s.peerWindow--
	if l.sending = t.More; !l.sending && l.drain && l.credit == 0 {
		l.finishDrain()
	}
	return n
}
