package flow

import (
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
)

// Every way in which a flow drops a message is recorded here or in unprotected.go. docs/reference/message-loss.md lists them.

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

// setAside keeps a message that an MQGET node has removed but cannot pass on.
func (g *getter) setAside(w *worker, r *getRequest) {
	m := unprotectedOf(r)
	switch {
	case g.node.Yes("BROWSE"):
	case g.stopWouldLose(w, r):
		w.unprotected = append(w.unprotected, m)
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
