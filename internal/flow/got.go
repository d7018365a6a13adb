package flow

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
)

// A message that an MQGET node has removed is stranded if one of its paths ends at an unwired terminal, and the flow neither sends,
// stores nor drops anything after the get. That is known only when the invocation ends, because a later path may still send it.

// gotMessageOverhead is the memory that a gotMessage takes besides its data.
const gotMessageOverhead = 1 << 10

type gotMessage struct {
	unprotected
	final bool // a backout would not return it
	end   looseEnd
}

type looseEnd struct {
	node     *node
	terminal string
}

// gotMessages has the messages of an invocation's MQGET nodes that are stranded so far.
type gotMessages struct {
	stranded           []gotMessage
	moved              []gotMessage // got outside syncpoint, and set aside in the unit of work
	bytes              int64
	settled, looseEnds int // how often settle and endLoosely were called
	lastEnd            looseEnd
}

// settle notes that the flow has sent, stored or dropped something.
func (g *gotMessages) settle() {
	g.settled++
	g.stranded, g.bytes = nil, 0
}

func (g *gotMessages) endLoosely(n *node, terminal string) {
	g.looseEnds++
	g.lastEnd = looseEnd{n, terminal}
}

// forget is for a browsed message that the flow has sent, and then removed from its queue.
func (g *gotMessages) forget(browsed *getRequest) {
	g.stranded = slices.DeleteFunc(g.stranded, func(m gotMessage) bool {
		return m.source == browsed.Queue && m.MD.MsgID == browsed.MD.MsgID
	})
}

// keepIfStranded runs after the paths of a message. before is the state at its get.
func (g *getter) keepIfStranded(w *worker, r *getRequest, before gotMessages) error {
	got := &w.got
	if got.settled != before.settled || got.looseEnds == before.looseEnds {
		return nil
	}
	m := gotMessage{unprotected: unprotectedOf(r), final: g.outsideSyncpoint(r), end: got.lastEnd}
	got.stranded = slices.Insert(got.stranded, min(len(before.stranded), len(got.stranded)), m) // a loop returns in reverse order
	got.bytes += int64(len(r.Data)) + gotMessageOverhead
	if got.bytes > w.flow.engine.budget.largeSize { // more than the flow could have collected
		return w.accountGot()
	}
	return nil
}

// accountGot sets the stranded messages aside. After an error the unit of work must be backed out.
func (w *worker) accountGot() error {
	for _, m := range w.got.stranded {
		if err := w.moveUnsent(m.end.node, m.unprotected, discard.FlowUnwired, notWired(m.end.terminal)); err != nil {
			return err
		}
	}
	w.got.moved = append(w.got.moved, slices.DeleteFunc(w.got.stranded, func(m gotMessage) bool { return !m.final })...)
	w.got.stranded, w.got.bytes = nil, 0
	return nil
}

// releaseGot leaves the stranded messages that a backout has not returned to dispose.
func (w *worker) releaseGot() {
	for _, m := range slices.Concat(w.got.moved, w.got.stranded) {
		if m.final {
			w.unprotected = append(w.unprotected, m.unprotected)
		}
	}
	w.got = gotMessages{}
}
