package channel

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// forever is a wait without limit.
const forever time.Duration = math.MaxInt64

// fullDiskBatches is how many batches of one message follow a full disk. Only so small a batch fits the store's reserve.
const fullDiskBatches = 1000

// outgoing is the batch being sent. Its batchMark counts only the messages under syncpoint.
type outgoing struct {
	batchMark
	taken, sent, bytes int
	urgent             bool          // it begins with an urgent message
	age                time.Duration // of the first message
}

func newLUWID() frame.LUWID {
	var b [8]byte
	rand.Read(b[:])
	return frame.LUWID(binary.BigEndian.Uint64(b[:]) | 1)
}

// sendBatch waits for messages, sends one batch and has it confirmed.
func (s *sender) sendBatch(ctx context.Context) error {
	var md mqi.MD
	data, err := s.firstMessage(ctx, &md)
	if err != nil {
		return err
	}
	now := s.e.clk.Now()
	b := &s.batch
	*b = outgoing{batchMark: batchMark{LUWID: newLUWID(), Seq: s.record.resolved(s.confirmed).Last.Seq}, age: age(&md, now),
		urgent: md.MsgID == s.correlID}
	closes := now.Add(s.def.duration("BATCHINT", time.Millisecond))
	for err == nil { // a failed get ends the batch; the next batch reports the error
		b.taken++
		if err := cmp.Or(s.transmit(s.agent.forced, b, &md, data), s.sendSpooled()); err != nil {
			return err
		}
		if s.isComplete(b) {
			break
		}
		data, err = s.get(ctx, &md, closes.Sub(s.e.clk.Now()))
	}
	if s.link.interrupted.Load() { // do not enter doubt on a dead connection
		<-ctx.Done()
		return context.Cause(ctx)
	}
	if err = s.confirm(b); err == nil {
		s.adviseOnBatches(b, s.e.clk.Now().Sub(now))
		*b = outgoing{}
	}
	return err
}

// firstMessage waits up to DISCINT for the message that opens a batch.
func (s *sender) firstMessage(ctx context.Context, md *mqi.MD) ([]byte, error) {
	if s.agent.singleBatches > 0 && s.def.typ == typeClusterSender { // a refused message may be first on the queue
		if data, err := s.mqget(ctx, md, s.correlID, 0); err == nil {
			return data, nil
		}
	}
	begun := s.e.clk.Now()
	data, err := s.get(ctx, md, cmp.Or(s.def.duration("DISCINT", time.Second), forever))
	if s.e.clk.Now().Sub(begun) >= time.Second { // a channel that stayed up with nothing to send has recovered
		s.agent.update((*status).recovered)
	}
	switch rc := mover.Reason(err); {
	case err == nil:
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case rc == mqi.MQRC_NO_MSG_AVAILABLE:
		err = idleTooLong.because("there was no message for DISCINT(%s) seconds", s.def.text("DISCINT"))
	case rc == mqi.MQRC_GET_INHIBITED:
		err = getInhibited.because("%v", err)
	}
	return data, err
}

// get takes the next message. Before it waits, it completes deferred work.
func (s *sender) get(ctx context.Context, md *mqi.MD, wait time.Duration) ([]byte, error) {
	data, err := s.mqget(ctx, md, mqi.ID{}, 0)
	if wait <= 0 || mover.Reason(err) != mqi.MQRC_NO_MSG_AVAILABLE {
		return data, err
	}
	if err := cmp.Or(s.link.idle(), s.commitConfirmed()); err != nil {
		return nil, err
	}
	s.agent.endRefusal()
	if wait == forever {
		return s.mqget(ctx, md, mqi.ID{}, mqi.MQWI_UNLIMITED)
	}
	return s.mqget(ctx, md, mqi.ID{}, int32(wait.Milliseconds()))
}

func (s *sender) mqget(ctx context.Context, md *mqi.MD, msgID mqi.ID, waitMillis int32) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	r := mover.Request{Options: mqi.MQGMO_WAIT | mqi.MQGMO_SYNCPOINT, WaitMillis: waitMillis, MsgID: msgID, CorrelID: s.correlID}
	if s.fast {
		// From a queue with NPMCLASS(HIGH), the core gets every message under syncpoint all the same. It then travels as with
		// NPMSPEED(NORMAL), so that neither end holds its only copy at a stop.
		r.Options = mqi.MQGMO_WAIT | mqi.MQGMO_SYNCPOINT_IF_PERSISTENT
	}
	m, err := mover.Get(ctx, s.conn, s.queue, r)
	if err != nil {
		return nil, err
	}
	*md, s.gotFast = m.MD, !m.Syncpoint
	return m.Data, nil
}

// transmit adds a message from the transmission queue to the batch, or dead-letters it.
func (s *sender) transmit(ctx context.Context, b *outgoing, md *mqi.MD, data []byte) error {
	fast := s.gotFast
	var m Message
	f := frame.Frame{Type: wire.Message, LUWID: b.LUWID, Data: data}
	if why := s.prepare(&m, md, &f); why != 0 {
		return s.deadLetter(ctx, &m, why, fast)
	}
	if !fast {
		b.Seq, b.Messages = s.next(b.Seq), b.Messages+1
		if f.Number = b.Seq; repeatable(m.RemoteQName) {
			b.Repeatable++
		}
	}
	b.sent, b.bytes = b.sent+1, b.bytes+f.Len()
	s.countMessage(b.batchMark, f.Len())
	return s.queueMessage(&f)
}

// repeatable reports whether a queue belongs to a protocol between queue managers that tolerates duplicates.
func repeatable(queue string) bool {
	return queue == "SYSTEM.CLUSTER.COMMAND.QUEUE" || queue == "SYSTEM.INTER.QMGR.CONTROL"
}

// prepare parses the message in f into m, and makes f ready to send or returns why it cannot be sent.
func (s *sender) prepare(m *Message, md *mqi.MD, f *frame.Frame) mqi.RC {
	var err error
	if m.Header, m.Body, err = xmitq.ParseHeader(f.Data, md.Encoding); err != nil || md.Format != mqi.MQFMT_XMIT_Q_HEADER {
		*m = Message{xmitq.Header{RemoteQName: s.def.xmitQ, RemoteQMgrName: s.e.qm.Name(), MD: *md}, f.Data}
		return mqi.MQFB_XMIT_Q_MSG_ERROR
	}
	// Release 0.11.0 stored retained copies with Expiry 0 in the MQXQH, which no receiver accepts.
	setsExpiry := md.Expiry != mqi.MQEI_UNLIMITED || m.MD.Expiry == 0
	if s.convert || setsExpiry || md.Encoding != mqi.MQENC_NATIVE {
		if setsExpiry {
			m.MD.Expiry = md.Expiry // the time on the transmission queue counts
		}
		out := *m
		if why := s.convertData(&out); why != 0 {
			return why
		}
		f.Header, f.Data = xmitq.AppendHeader(nil, &out.Header, md.CodedCharSetID), out.Body
	}
	if f.Len() > s.maxMessage {
		return mqi.MQRC_MSG_TOO_BIG_FOR_CHANNEL
	}
	return 0
}

// convertData applies CONVERT(YES). Data without a format is sent as it is.
func (s *sender) convertData(m *Message) (why mqi.RC) {
	if !s.convert || objdef.Blank(m.MD.Format) || m.MD.Format == route.Format {
		return 0
	}
	if m.Body, why = mqi.Convert(&m.MD, m.Body, mqi.NativeCoding(s.peer.ccsid), -1); why != 0 {
		ev := s.event(mqi.MQRC_CHANNEL_CONV_ERROR, 0)
		ev.ConvReason, ev.Format = int32(why), m.MD.Format
		s.e.qm.RaiseEvent(ev)
	}
	return why
}

// confirm records the batch as in doubt and asks the partner to commit it.
func (s *sender) confirm(b *outgoing) error {
	if err := s.hold(b); err != nil {
		return err
	}
	defer func() { // also for a batch that stays in doubt, because it may be committed
		s.logDeadLetters(s.deadLetters...)
		s.deadLetters = nil
	}()
	asked := s.e.clk.Now()
	reply, err := s.request(wire.StatusData, b.LUWID)
	switch {
	case err != nil:
		return err
	case reply.Code == frame.CodeShortenBatch && reply.Number > 0 && int(reply.Number) < b.Messages:
		s.agent.limit.reduce(int(reply.Number))
		s.uncountMessages(b.Messages)
		s.deadLetters = nil
		return s.e.resolve(s.agent.ch, &s.record, false)
	case reply.Code != wire.CodeOK:
		return protocolError.because("the partner answered a batch with status %d", reply.Code)
	}
	s.confirmed = b.Messages > 0
	if reply.Flags&wire.FlagDLQUsed != 0 {
		s.noteUndelivered()
	}
	s.agent.limit.confirmed(b.taken)
	if s.agent.singleBatches > 0 && !b.urgent {
		s.agent.singleBatches--
		s.agent.endRefusal()
	}
	s.countBatch(b.sent)
	elapsed := s.e.clk.Now().Sub(asked)
	s.roundTrip = min(s.roundTrip, elapsed)
	s.agent.update(func(st *status) {
		st.recovered()
		st.netTime.add(elapsed.Microseconds())
		st.queueTime.add(b.age.Microseconds())
	})
	return nil
}

// hold makes the batch survive a restart. The same disk write commits the previous batch.
func (s *sender) hold(b *outgoing) error {
	if b.Messages == 0 { // only fast messages and dead letters
		return cmp.Or(s.commitConfirmed(), s.conn.Commit(context.Background()))
	}
	quiet := time.Duration(clock.Ticks(s.e.clk.Now()) - s.link.lastHeard.Load())
	if limit := s.def.duration("BATCHHB", time.Millisecond); limit > 0 && quiet > limit {
		if _, err := s.request(wire.Heartbeat, 0); err != nil {
			return err
		}
	}
	if err := s.link.flush(); err != nil { // the partner puts while this end writes to disk
		return err
	}
	next := s.record.resolved(s.confirmed)
	next.Doubt = b.batchMark
	if err := s.conn.Hold(s.name, s.agent.ch.syncEntry(next)); err != nil {
		if errors.Is(err, store.ErrFull) && b.taken <= smallBatch { // after a larger one, a small batch is tried first
			s.agent.singleBatches = fullDiskBatches
		}
		return err
	}
	s.record, s.confirmed = next, false
	s.e.remember(s.agent.ch, next)
	return nil
}

func (s *sender) commitConfirmed() error {
	if !s.confirmed {
		return nil
	}
	err := s.e.resolve(s.agent.ch, &s.record, true)
	s.confirmed = err != nil
	return err
}

// age is the time since a message was put, or 0 if its context does not say.
func age(md *mqi.MD, now time.Time) time.Duration {
	if len(md.PutTime) != 8 {
		return 0
	}
	put, err := time.Parse("20060102150405.00", md.PutDate+md.PutTime[:6]+"."+md.PutTime[6:])
	if err != nil {
		return 0
	}
	return max(0, now.Sub(put))
}
