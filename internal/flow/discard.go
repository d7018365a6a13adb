package flow

import (
	"errors"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Every way in which a flow drops a message is recorded here or in unprotected.go. docs/reference/message-loss.md lists them.

// pathEnds records how the paths of an input message, or of the result of an aggregation, have ended.
type pathEnds struct {
	accounted bool  // something was put or stored, or a discard was recorded
	dropped   bool  // a FILTER node or RETURN FALSE has dropped the message, or it has only started a poll
	looseNode *node // the first node at which a path has ended although nothing asked for that
	terminal  string
}

// stranded reports whether the message would be lost only because a wire is missing.
func (p *pathEnds) stranded() bool { return p.looseNode != nil && !p.accounted && !p.dropped }

var errNoPlace = errors.New("cannot be dead-lettered")

// endPath notes that a message has reached an unwired terminal.
func (w *worker) endPath(n *node, terminal string) {
	switch {
	case n.Type == "FILTER":
		w.drop()
	case n.Type == "TRACE":
	case n.Type == "FLOWORD" && (n.wired("FIRST") || n.wired("SECOND")):
	case n.Type == "COMPUTE" && terminal == "OUT" && (w.continues || n.fillsCache):
	case terminal == "NOMSG" && n.loops:
		w.dropped = true
	case terminal == "NOMSG" && n.polls:
		w.dropped = true
		w.got.endLoosely(n, terminal)
	default:
		w.got.endLoosely(n, terminal)
		if w.looseNode == nil {
			w.looseNode, w.terminal = n, terminal
		}
	}
}

// drop notes that the flow has asked for a discard.
func (w *worker) drop() {
	w.dropped = true
	w.got.settle()
}

func notWired(terminal string) string {
	return "the " + terminal + " terminal is not wired; to discard such messages, wire it to a TRACE node"
}

// discardOnCommit records a message that is gone if the unit of work commits.
func (s *session) discardOnCommit(reason discard.Reason, md *mqi.MD) {
	if s.conn != nil {
		s.conn.DiscardOnCommit(qmgr.DiscardOf(reason, s.appl, md))
	}
}

// account deals with messages whose paths have all ended. If they are stranded, it moves them to the backout queue of source or to a
// dead-letter queue. After an error the unit of work must be backed out.
func (w *worker) account(source string, messages ...aggr.Reply) error {
	if w.accounted || len(messages) == 0 {
		return nil
	}
	if !w.stranded() {
		for i := range messages {
			w.session.discardOnCommit(discard.FlowNoOutput, &messages[i].MD)
		}
		return nil
	}
	for _, m := range messages {
		if err := w.moveUnsent(w.looseNode, unprotected{Reply: m, source: source}, discard.FlowUnwired, notWired(w.terminal)); err != nil {
			return err
		}
	}
	return nil
}

// accountAbandoned deals with the stored replies of results that failed before they sent anything. The error path that has caught the
// failure had only the last reply. The others are discarded only if it has discarded that one.
func (w *worker) accountAbandoned() error {
	if !w.accounted && !w.stranded() {
		for i := range w.abandoned {
			w.session.discardOnCommit(discard.FlowNoOutput, &w.abandoned[i].MD)
		}
		return nil
	}
	for _, m := range w.abandoned {
		err := w.moveUnsent(w.owner, m, discard.FlowFailed, "the result of its aggregation failed, and the error path had only the last reply")
		if err != nil {
			return err
		}
	}
	return nil
}

// moveUnsent sets a message aside in the invocation's unit of work, and logs why. A refusal is an outage, so that the message
// does not become poison while it waits.
func (w *worker) moveUnsent(n *node, m unprotected, otherwise discard.Reason, why string) error {
	queue, err := w.session.keepOrDiscard(m.source, m.Reply, otherwise)
	if err != nil {
		w.outage = fmt.Errorf("message %X %w (%w), and %s", m.MD.MsgID[:], errNoPlace, err, why)
		return w.raise(n, w.outage)
	}
	if queue != "" {
		w.flow.logAs(msgWarning, zerolog.WarnLevel, n, "message %X is moved to %s, because %s", m.MD.MsgID[:], queue, why)
	}
	return nil
}

// account is worker.account for the replies of an outcome.
func (f *fanIn) account(w *worker, o *aggr.Outcome) error {
	if w.accounted {
		return nil
	}
	replies := make([]aggr.Reply, len(o.Replies))
	for i, r := range o.Replies {
		replies[i] = f.withSource(r)
	}
	return w.account(f.timeoutQueue(), replies...)
}

// setAside keeps a message that an MQGET node has removed but cannot pass on.
func (g *getter) setAside(w *worker, r *getRequest) {
	m := unprotectedOf(r)
	var err error
	switch {
	case g.node.Yes("BROWSE"):
	case g.stopWouldLose(w, r):
		w.unprotected = append(w.unprotected, m)
	case g.outsideSyncpoint(r):
		if !m.Persistent() || !w.rescue(m) {
			w.flow.engine.qm.Discarded(qmgr.DiscardOf(discard.FlowFailed, w.flow.graph.Name, &m.MD))
		}
	case !m.Persistent():
		_, err = w.session.keepOrDiscard(m.source, m.Reply, discard.FlowFailed)
	default:
		_, err = w.session.sideline(m.source, m.Reply, orWait)
	}
	if err != nil {
		w.session.tx.Fail(err) // no error path may commit the get
	}
}

func (w *worker) replyDropped() {
	w.accounted = true
	w.got.settle()
	w.flow.engine.qm.Discarded(discard.Event{Reason: discard.FlowClientGone, Count: 1, Object: w.flow.graph.Name, Persistent: w.persistent})
}
