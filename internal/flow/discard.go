package flow

import (
	"context"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/mover"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/obs/discard"
)

// Every way in which a flow drops a message is recorded here. docs/message-loss.md lists them.

// discardOnCommit records messages that are gone if the unit of work commits.
func (s *session) discardOnCommit(reason discard.Reason, count int) {
	if s.conn != nil && count > 0 {
		s.conn.DiscardOnCommit(discard.Event{Reason: reason, Count: count, Object: s.appl})
	}
}

// account records the replies of an outcome that has no wire.
func (f *fanIn) account(w *worker, o *aggr.Outcome) {
	if terminal := resultTerminals[o.Result]; terminal == "" {
		w.accounted = true // the reply is stored
	} else if !f.node.wired(terminal) {
		w.accounted = true
		w.session.discardOnCommit(discard.FlowUnwired, len(o.Replies))
	}
}

// accountEnd records input messages whose paths have all ended without output.
func (w *worker) accountEnd(count int) {
	if !w.accounted {
		w.session.discardOnCommit(discard.FlowNoOutput, count)
	}
}

// unprotected is a message that a backout would not return to its queue.
type unprotected struct {
	source string
	aggr.Reply
}

// consumed notes messages that the invocation has taken.
func (w *worker) consumed(source string, messages ...aggr.Reply) {
	if !w.transactional {
		for _, m := range messages {
			w.unprotected = append(w.unprotected, unprotected{source, m})
		}
	}
}

// dispose deals with the unprotected messages of an invocation that has been backed out. TRANMODE(NO) asks for them to
// be discarded if the flow fails. If the queue manager interrupted the flow, persistent ones are kept.
func (w *worker) dispose(cause error, interrupted bool) {
	for _, m := range w.unprotected {
		if interrupted && m.Persistent() && w.rescue(m) {
			if mover.Reason(cause) == mqi.MQRC_CALL_INTERRUPTED {
				w.flow.logf(zerolog.WarnLevel, w.owner, "message %X may also reach its destination; check before you retry it: %v", m.MD.MsgID[:], cause)
			}
			continue
		}
		w.flow.logf(zerolog.ErrorLevel, w.owner, "message %X is discarded, because it was not got under syncpoint: %v", m.MD.MsgID[:], cause)
		w.flow.engine.qm.Discarded(discard.Event{Reason: discard.FlowFailed, Count: 1, Object: w.flow.graph.Name})
	}
	w.unprotected = nil
}

// rescue moves a message to the backout or dead-letter queue, even while the flow is being stopped.
func (w *worker) rescue(m unprotected) bool {
	s := w.flow.engine.newSession(context.WithoutCancel(w.flow.abort), w.flow.graph.Name)
	s.internal = true
	defer s.close()
	if s.connect() != nil {
		return false
	}
	destination, err := s.sideline(m.source, m.MD, m.Data)
	if err != nil || s.commit() != nil {
		return false
	}
	w.flow.logf(zerolog.ErrorLevel, w.owner, "message %X was not got under syncpoint and could not be processed; it is on %s", m.MD.MsgID[:], destination)
	return true
}

// setAside keeps a message that an MQGET node has removed but cannot pass on.
func (g *getter) setAside(w *worker, r *getRequest) {
	m := unprotected{r.Queue, aggr.Reply{MD: r.MD, Data: r.Data}}
	switch {
	case g.node.Yes("BROWSE"):
	case g.node.Get("TRANMODE") == "NO":
		if !m.Persistent() || !w.rescue(m) {
			w.flow.engine.qm.Discarded(discard.Event{Reason: discard.FlowFailed, Count: 1, Object: w.flow.graph.Name})
		}
	case !m.Persistent():
		w.session.discardOnCommit(discard.FlowFailed, 1)
	default:
		if _, err := w.session.sideline(m.source, m.MD, m.Data); err != nil {
			w.session.tx.Fail(err) // no error path may commit the get
		}
	}
}

func (w *worker) replyDropped() {
	w.accounted = true
	w.flow.engine.qm.Discarded(discard.Event{Reason: discard.FlowClientGone, Count: 1, Object: w.flow.graph.Name})
}
