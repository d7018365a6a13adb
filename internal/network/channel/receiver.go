package channel

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// receiver is the receiving end of a session.
type receiver struct {
	*session
	useContext bool // PUTAUT(CTX)
	inBatch    atomic.Bool
	announced  chan struct{} // closed when draining begins
	open       batchMark     // counts only the messages under syncpoint
	received   int
	msgIDs     Received // of the open batch, with Options.RecordMsgIDs
	// fitted, if not 0, is the number of messages to ask for instead of this batch, which has been backed out.
	fitted  int
	targets map[destination]*target
}

func newReceiver(s *session) *receiver {
	return &receiver{session: s, announced: make(chan struct{}), useContext: s.def.text("PUTAUT") == "CTX", targets: map[destination]*target{}}
}

func (r *receiver) run(ctx context.Context) error {
	if err := r.resynchronize(); err != nil {
		return err
	}
	if r.user.Admin && !r.agent.ch.warned.Swap(true) {
		authority := "puts messages with full authority, so its partner can administer this queue manager"
		if r.user.NoMCAUser {
			authority = "has no MCAUSER, so its partner can display everything, and put to any queue but an initiation queue"
		}
		r.e.logf(r.endpoint, "AMQ9799W", "%s. Restrict it with MCAUSER or a CHLAUTH rule", authority)
	}
	r.started()
	err := r.receiveBatches(ctx)
	if r.agent.draining.Load() {
		err = context.Cause(r.agent.stopping)
	}
	if r.drains(ctx, err) {
		r.drain(ctx, err)
	}
	return err
}

func (r *receiver) receiveBatches(ctx context.Context) error {
	stopping := r.agent.stopping
	for (r.inBatch.Load() || stopping.Err() == nil) && !r.agent.draining.Load() {
		f, err := r.read()
		if err == nil {
			err = r.handle(ctx, &f)
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(stopping)
}

func (r *receiver) handle(ctx context.Context, f *frame.Frame) error {
	confirm := f.Flags&wire.FlagConfirm != 0
	switch {
	case f.Type == wire.Message:
		if err := r.receive(ctx, f); err != nil || !confirm {
			return err
		}
		return r.endBatch(ctx, f.LUWID)
	case f.Type == wire.StatusData && confirm:
		return r.endBatch(ctx, f.LUWID)
	case f.Type == wire.Heartbeat:
		return r.accept(0, false)
	case f.Type == wire.Reset && r.received == 0:
		return r.agreeSequence(f)
	}
	return unexpected(f)
}

func (r *receiver) accept(luwid frame.LUWID, undelivered bool) error {
	reply := frame.Frame{Type: wire.StatusData, Flags: wire.FlagAccepted, LUWID: luwid}
	if undelivered && !r.peer.foreign { // how another product reacts to the flag is not known
		reply.Flags |= wire.FlagDLQUsed
	}
	return r.link.send(&reply)
}

// resynchronize tells the sender which batch was committed last, and checks its next sequence number.
func (r *receiver) resynchronize() error {
	if err := r.e.reload(r.agent.ch, r.partner.QMgr); err != nil {
		return err
	}
	r.loadRecord()
	if r.peer.foreign {
		if pending := r.e.controlOf(r.agent.ch).Reset; pending != 0 {
			return r.applyReset(pending, 0)
		}
		return nil
	}
	if err := r.link.send(&frame.Frame{Type: wire.Resync, LUWID: r.record.Last.LUWID, Number: r.record.Last.Seq}); err != nil {
		return err
	}
	f, err := r.expect(wire.Resync, wire.Reset)
	if err != nil {
		return err
	}
	return r.agreeSequence(&f)
}

func (r *receiver) agreeSequence(f *frame.Frame) (err error) {
	expected, pending := r.next(r.record.Last.Seq), r.e.controlOf(r.agent.ch).Reset
	if pending != 0 && len(r.e.savedOf(r.agent.ch)) <= 1 { // with several partners, it is meant for the one that matches
		expected = pending
	}
	switch {
	case f.Number < 1 || f.Number > r.wrap:
		return protocolError.because("sequence number %d is outside SEQWRAP(%d)", f.Number, r.wrap)
	case f.Type == wire.Reset, f.Number == pending:
		err = r.applyReset(f.Number, expected)
	case f.Number != expected && r.def.typ.clustered():
		r.e.logf(r.endpoint, "AMQ9526W", "resets its sequence number: %v",
			withLastBatch(r.outOfSequence(f.Number, expected, r.record.Last.Seq), r.record.Last.LUWID))
		r.record.Last.Seq, r.recreated = f.Number-1, true
	case f.Number != expected:
		err = r.outOfSequence(f.Number, expected, r.record.Last.Seq)
	}
	if err != nil {
		return err
	}
	return r.acceptStart(f.LUWID)
}

// acceptStart ends the initial exchange. A receiver that has committed no batch saves the identifier that the sender
// proposes in place of one, so that the sender can tell later whether the saved status was deleted.
func (r *receiver) acceptStart(proposed frame.LUWID) error {
	reply := frame.Frame{Type: wire.StatusData, Flags: wire.FlagAccepted}
	if r.record.Last.LUWID == 0 && proposed != 0 && !r.peer.foreign {
		r.record.Last.LUWID, reply.LUWID = proposed, proposed
		if err := r.e.qm.SetSmallState(r.agent.ch.syncEntry(r.record)); err != nil {
			return err
		}
		r.e.remember(r.agent.ch, r.record)
	}
	if r.def.typ.clustered() && r.e.cluster != nil {
		reply.Data = []byte(r.e.cluster.WhyIgnored(r.partner))
	}
	return r.link.send(&reply)
}

// receive checks a message against the open batch and delivers it.
func (r *receiver) receive(ctx context.Context, f *frame.Frame) (err error) {
	defer r.memory.Release()
	defer r.overflow.Release()
	if r.received++; r.received == 1 {
		r.inBatch.Store(true)
		r.open, r.uncommitted = batchMark{LUWID: f.LUWID, Seq: r.record.Last.Seq}, f.LUWID
		if r.e.opt.RecordMsgIDs {
			r.msgIDs = Received{MsgIDs: r.msgIDs.MsgIDs[:0], From: r.e.clk.Now().UnixNano()}
		}
	}
	var m Message
	m.Header, m.Body, err = xmitq.ParseHeader(f.Data, f.Encoding)
	fast, size := r.fast && f.Number == 0, len(f.Data)
	f.Data = nil // a pause frees the body
	switch {
	case err != nil:
		return protocolError.because("%v", err)
	case r.received > r.batchSize:
		return protocolError.because("a batch exceeds BATCHSZ(%d)", r.batchSize)
	case fast:
	case r.fitted > 0, r.agent.draining.Load():
		return nil
	case f.Number != r.next(r.open.Seq):
		return r.outOfSequence(f.Number, r.next(r.open.Seq), r.record.Last.Seq)
	}
	before := r.conn.Mark()
	err = r.deliver(ctx, &m, fast)
	large := !fast && r.mayShorten()
	switch {
	case errors.Is(err, errBatchTooLong), err != nil && large && classify(err).kind == putFailed:
		return r.shorten(ctx, r.open.Messages)
	case err != nil:
		return err
	case large && r.conn.Crowds(before, r.open.Messages):
		return r.shorten(ctx, max(r.open.Messages/2, smallBatch))
	}
	if !fast {
		r.open.Seq, r.open.Messages = f.Number, r.open.Messages+1
		if r.e.opt.RecordMsgIDs {
			r.msgIDs.MsgIDs = append(r.msgIDs.MsgIDs, m.MD.MsgID[:]...)
		}
	}
	r.countMessage(r.open, size)
	return nil
}

// shorten backs the batch out. Its remaining messages are skipped, except fast ones.
func (r *receiver) shorten(ctx context.Context, to int) error {
	r.fitted = to
	r.uncountMessages(r.open.Messages)
	return r.conn.Backout(ctx)
}

func (r *receiver) askForShorter(luwid frame.LUWID, messages int) error {
	return r.link.send(&frame.Frame{Type: wire.StatusData, Code: frame.CodeShortenBatch, Number: int32(messages), LUWID: luwid})
}

// endBatch commits the messages and the batch's identifier in one unit of work, then confirms.
func (r *receiver) endBatch(ctx context.Context, luwid frame.LUWID) error {
	if r.agent.draining.Load() {
		return nil
	}
	defer r.inBatch.Store(false)
	batch, received, fitted := r.open, r.received, r.fitted
	// From here on a failure may leave the batch committed, so the sender must not be told to back it out.
	r.open, r.received, r.fitted, r.uncommitted = batchMark{}, 0, 0, 0
	r.closeTargets(ctx)
	last, deadLetters, undelivered := r.record.Last, r.deadLetters, r.undeliveredInBatch || r.undeliveredFast
	r.deadLetters, r.undeliveredInBatch = nil, false
	switch {
	case fitted > 0:
		return r.askForShorter(luwid, fitted)
	case batch.Messages > 0 && luwid != batch.LUWID:
		return protocolError.because("asked to confirm batch %v while %v is open", luwid, batch.LUWID)
	case batch.Messages > 0:
		r.record.Last = batch
		if r.e.opt.RecordMsgIDs {
			r.msgIDs.To = r.e.clk.Now().UnixNano()
		}
		saved := entry(r.agent.ch.syncKey(r.record.Partner), batchRecord{r.record, r.msgIDs})
		if err := r.conn.SetState(saved.Table, saved.Key, saved.Value); err != nil {
			return err
		}
	}
	err := r.conn.Commit(ctx)
	if mover.Reason(err) == mqi.MQRC_BACKED_OUT && batch.Messages > smallBatch && !r.peer.foreign { // there may be space for fewer
		r.record.Last = last
		r.uncountMessages(batch.Messages)
		return r.askForShorter(luwid, smallBatch)
	}
	if err != nil {
		return err
	}
	r.logDeadLetters(deadLetters...)
	if batch.Messages > 0 {
		r.e.remember(r.agent.ch, r.record)
	}
	r.countBatch(received)
	r.undeliveredFast = false
	return r.accept(luwid, undelivered)
}
