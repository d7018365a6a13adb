package channel

import (
	"cmp"
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store/spool"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// sender is the sending end of a session.
type sender struct {
	*session
	queue    qmgr.Handle
	correlID mqi.ID
	convert  bool
	replies  chan frame.Frame // closed when the connection ends
	readErr  error            // why; valid once replies is closed
	// confirmed means that the partner has committed the batch in record.Doubt. The local commit waits to share a disk
	// write with the next batch.
	confirmed bool
	gotFast   bool          // the last message was got outside syncpoint
	maxBytes  int           // BATCHLIM
	roundTrip time.Duration // the shortest so far
	slow      int           // batches of this backlog that mostly waited for it
	batch     outgoing      // until it is confirmed
	spooled   *spool.Spool  // a large message that is ready to be written
}

func newSender(s *session) *sender {
	return &sender{session: s, convert: s.def.text("CONVERT") == "YES", replies: make(chan frame.Frame, 1),
		maxBytes: s.def.number("BATCHLIM") << 10, roundTrip: forever}
}

func (s *sender) run(ctx context.Context) error {
	s.agent.ch.batch.Lock()
	defer s.agent.ch.batch.Unlock()
	if err := s.resynchronize(); err != nil {
		return err
	}
	if err := s.open(ctx); err != nil {
		return err
	}
	s.started()
	// Gets end when the channel is asked to stop or the connection ends.
	gets, endGets := context.WithCancelCause(s.agent.stopping)
	go func() {
		defer close(s.replies)
		s.readErr = s.e.guard(s.readReplies)
		if classify(s.readErr).drains && ctx.Err() == nil {
			s.link.interruptWithin(drainLimit)
		} else {
			s.link.interrupt()
		}
		endGets(s.readErr)
	}()
	defer func() {
		s.link.interrupt()
		for range s.replies {
		}
	}()
	for {
		if err := s.sendBatch(gets); err != nil {
			return s.conclude(err)
		}
	}
}

func (s *sender) readReplies() error {
	for {
		f, err := s.expect(wire.StatusData)
		if err != nil {
			return err
		}
		select {
		case s.replies <- f:
		default: // at most one request is outstanding
			return unexpected(&f)
		}
	}
}

// request sends a frame that the partner must answer.
func (s *sender) request(t wire.Type, luwid frame.LUWID) (frame.Frame, error) {
	if err := s.link.send(&frame.Frame{Type: t, Flags: wire.FlagConfirm, LUWID: luwid}); err != nil {
		return frame.Frame{}, err
	}
	f, ok := <-s.replies
	switch {
	case !ok:
		return f, s.readErr
	case f.LUWID != luwid && !s.peer.foreign:
		return f, protocolError.because("the partner answered for batch %v instead of %v", f.LUWID, luwid)
	}
	return f, nil
}

// conclude resolves the held batch if its outcome is known, and returns the best explanation for the end.
func (s *sender) conclude(err error) error {
	s.memory.Release()
	written := s.link.idle() == nil
	if !written { // the reader knows why
		for range s.replies {
		}
		err = s.readErr
	}
	f := classify(err)
	if s.batch.taken > smallBatch { // the link may never last long enough for so many
		s.agent.limit.reduce(smallBatch)
	}
	if f.undeliverable() {
		s.agent.singleBatches = max(s.agent.singleBatches, min(s.batch.taken, smallBatch))
		s.agent.blocked = !s.batch.urgent || s.batch.taken > 1
	}
	if !written || !f.drains && f.kind != putFailed {
		s.e.qm.Discarded(discard.Event{Reason: discard.FastInTransit, Count: s.batch.sent - s.batch.Messages, Object: s.name, Detail: f.cause})
	}
	if s.confirmed || s.record.inDoubt() && !s.peer.foreign && f.refused == s.record.Doubt.LUWID {
		s.agent.logError(s.e.resolve(s.agent.ch, &s.record, s.confirmed))
	}
	return err
}

func (s *sender) open(ctx context.Context) (err error) {
	if err := s.e.checkXmitQ(s.def); err != nil {
		return err
	}
	options := int32(mqi.MQOO_INPUT_EXCLUSIVE)
	if s.def.typ == typeClusterSender {
		options, s.correlID = mqi.MQOO_INPUT_SHARED, CorrelID(s.name)
	}
	if s.queue, err = s.conn.Open(ctx, descriptor(s.def.xmitQ, ""), options); err != nil {
		return openFailed.because("%v", err)
	}
	return nil
}

// resynchronize resolves an in-doubt batch and agrees the next sequence number.
func (s *sender) resynchronize() (err error) {
	var theirs frame.Frame
	if !s.peer.foreign {
		if theirs, err = s.expect(wire.Resync); err != nil {
			return err
		}
	}
	if err := s.resolveDoubt(theirs.LUWID, theirs.Number); err != nil {
		return err
	}
	s.loadRecord()
	start := frame.Frame{Type: wire.Resync, Flags: wire.FlagConfirm, Number: s.next(s.record.Last.Seq)}
	if reset := s.e.controlOf(s.agent.ch).Reset; reset != 0 {
		start.Type, start.Number = wire.Reset, reset
	} else if s.peer.foreign {
		return nil
	}
	if theirs.LUWID == 0 && !s.peer.foreign {
		start.LUWID = newLUWID()
	}
	asked := s.e.clk.Now()
	if err := s.link.send(&start); err != nil {
		return err
	}
	accepted, err := s.expect(wire.StatusData)
	if err != nil {
		return withLastBatch(err, theirs.LUWID)
	}
	s.roundTrip = s.e.clk.Now().Sub(asked)
	// The ends differ after a manual RESOLVE or if one was re-created. A later resolution must recognize the receiver's.
	s.record.Last.LUWID = cmp.Or(theirs.LUWID, accepted.LUWID)
	if s.noteIgnored(accepted.Data); start.Type != wire.Reset {
		return nil
	}
	return s.applyReset(start.Number, 0)
}

// noteIgnored logs why the partner's cluster repository ignores this queue manager, if it says so.
func (s *sender) noteIgnored(why []byte) {
	ignored := len(why) > 0 && s.def.typ.clustered()
	if s.agent.update(func(st *status) { st.ignored = ignored }); ignored {
		s.e.logf(s.endpoint, "AMQ9464W", "is accepted, but the partner reports %.*q", maxPartnerText, why)
	}
}

// resolveDoubt decides an in-doubt batch by the last batch that the partner committed. If the partner cannot tell, a batch
// of repeatable messages is sent again.
func (s *sender) resolveDoubt(committed frame.LUWID, received int32) error {
	r, inDoubt := s.e.inDoubt(s.agent.ch)
	switch {
	case !inDoubt:
		return nil
	case r.Doubt.Repeatable == r.Doubt.Messages && r.Partner == s.partner.QMgr:
	case s.peer.foreign || r.Partner != s.partner.QMgr || r.QMID != s.partner.QMID:
		return stillInDoubt.because("batch %v is in doubt with %s (%s), and %s (%s) cannot resolve it", r.Doubt.LUWID, r.Partner, r.QMID,
			s.partner.QMgr, s.partner.QMID)
	case committed == r.Doubt.LUWID, committed == r.Last.LUWID:
	case committed == 0:
		return stillInDoubt.because("batch %v is in doubt, and the receiver has no saved status, so only its queues can tell: %s", r.Doubt.LUWID,
			adviceWithoutStatus(r))
	default:
		return doubtAfterRestore.because("batch %v is in doubt, and the receiver's LSTLUWID is %v, which the sender does not know: %s", r.Doubt.LUWID, committed,
			s.adviceOnDoubt(r, received))
	}
	batch, commit := r.Doubt, committed == r.Doubt.LUWID
	if err := s.e.resolve(s.agent.ch, &r, commit); err != nil {
		return err
	}
	s.e.logResolved(s.endpoint, batch, commit, "resynchronization")
	return s.agent.switchQueue(s.def)
}

func (e *Engine) logResolved(p endpoint, b batchMark, commit bool, by string) {
	outcome := "backed out"
	if commit {
		outcome = "committed"
	}
	e.logf(p, "AMQ8025I", "%s in-doubt batch %v of %d messages (%s)", outcome, b.LUWID, b.Messages, by)
}
