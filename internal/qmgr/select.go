package qmgr

import (
	"errors"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// Selection strings of MQOPEN: a handle opened for input or for browsing with one gets and browses only what it selects.

// openSelector reads the selection string of an open.
func openSelector(od *mqi.OD, options int32) (*selector.Selector, error) {
	switch {
	case od.Version < 4 || od.SelectionString == "":
		return nil, nil
	case od.ObjectType != mqi.MQOT_Q || options&inputOptions == 0:
		return nil, mqi.E("MQOPEN", od.ObjectName, mqi.MQRC_SELECTOR_INVALID_FOR_TYPE)
	}
	sel, err := selector.Parse(od.SelectionString)
	if err != nil {
		rc := mqi.RC(mqi.MQRC_SELECTION_STRING_ERROR)
		var e *selector.Error
		if errors.As(err, &e) {
			rc = mqi.RC(e.RC)
		}
		return nil, mqi.Wrap("MQOPEN", od.ObjectName, rc, err)
	}
	return sel, nil
}

// parseForSelectors reads the properties of a message that is being put, if the queue has a use for them.
func (q *Queue) parseForSelectors(encodedHead, body []byte) *selector.Parsed {
	if !q.selective.Load() {
		return nil
	}
	return selector.ParseMessage(encodedHead, body)
}

// selects evaluates the handle's selector, and tells the index the hash of the message.
func (g *getting) selects(f *found, h *msghead.Head, body []byte) bool {
	t := g.match
	if t.sel == nil {
		return true
	}
	if t.examined == nil {
		t.examined = &selector.Reader{}
	}
	props := t.examined.Read(t.sel, h, body)
	if names := t.Key.Names; names != "" {
		key := selector.Key{Names: names, Hash: names.Hash(props)}
		g.q.under(func() { g.q.msgs.Learn(index.Ref{Slot: f.slot, Seq: f.e.Seq}, key) })
	}
	return t.sel.Matches(props)
}

// newSelectorScan returns nil unless there is a selector whose verdict on a message is final.
func newSelectorScan(sel *selector.Selector) *index.SelectorScan {
	if sel == nil || !sel.Stable() {
		return nil
	}
	return new(index.SelectorScan)
}

// remembersRejected reports whether the get searches from the start of the queue, and not by an identifier.
func (g *getting) remembersRejected() bool {
	t := g.match
	return g.h.scanned != nil && !t.ByMsgID && !t.ByCorrelID && !t.ByGroup && !t.byToken && t.logical == nil && !t.Complete &&
		g.gmo.Options&mqi.MQGMO_BROWSE_NEXT == 0
}

// checkOrder starts the search again if a message has become visible since it began. The search may have passed that one
// while it was uncommitted, and must not return a later message of the same putter first.
func (g *getting) checkOrder() (err error) {
	if !g.missed.IsSet() || !g.remembersRejected() || g.passes >= maxPasses {
		return nil
	}
	g.q.under(func() {
		if g.q.served != g.seen {
			g.missed, err = index.Place{}, errLookAgain
		}
	})
	return err
}

// serveSelecting wakes the waiters of a set whose selectors may select a message. It reports whether it has claimed the
// message for one, which it does only after evaluating the selector: otherwise two gets that reject the message could pass
// it back and forth. props is nil unless the message has just been committed.
func (q *Queue) serveSelecting(set *selector.Set[*waiter], slot uint32, props *selector.Parsed) (claimed bool) {
	if set.Len() == 0 {
		return false
	}
	e := q.msgs.At(slot)
	wake := func(w *waiter) {
		if w.kind == waitBrowse {
			q.wait.end(w, waitResult{look: true})
		} else if q.msgs.Meets(&w.match.Match, slot) {
			q.wait.end(w, waitResult{look: true, slot: slot, seq: e.Seq, seen: q.served})
		}
	}
	if props == nil {
		set.CandidatesByHash(func(names selector.Names) (uint32, bool) { return q.msgs.KeyHash(slot, names) }, wake)
		return false
	}
	set.Candidates(props, func(w *waiter) bool {
		switch {
		case !props.Quick(w.match.sel):
			wake(w)
		case !w.match.sel.Matches(props):
		case w.kind == waitBrowse || w.spare.holds(e) || int(e.Size) > w.buffer:
			wake(w)
		case q.msgs.Meets(&w.match.Match, slot):
			q.msgs.Claim(slot)
			q.wait.end(w, waitResult{slot: slot, seq: e.Seq})
			claimed = true
		}
		return !claimed
	})
	return claimed
}
