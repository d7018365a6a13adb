package qmgr

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// A get that waits for a message. waiting.go does the same without a goroutine.

// late reports whether the wait is over.
func (g *getting) late(now time.Time) bool { return !g.until.IsZero() && !now.Before(g.until) }

func (g *getting) waitKind() waitKind {
	switch t := g.match; {
	case g.browse:
		return waitBrowse
	case !t.plain():
		return waitLook
	case t.ByMsgID:
		return waitMsg
	case t.ByCorrelID:
		return waitCor
	}
	return waitAny
}

// waitFor waits for the waiter's answer. Whatever ends the wait first, the waiter is out of the queue afterwards.
func (g *getting) waitFor(ctx context.Context, w *waiter) waitResult {
	var timer clock.Timer
	if !g.until.IsZero() {
		q, clk := g.q, g.c.m.opt.Clock // the timer can fire after the get has ended
		timer = clk.AfterFunc(g.until.Sub(clk.Now()), func() { q.endWait(w, mqi.MQRC_NO_MSG_AVAILABLE) })
		defer timer.Stop()
	}
	if remark := g.unmarkTimer(w); remark != nil {
		defer remark.Stop()
	}
	why := mqi.RC(mqi.MQRC_CONNECTION_BROKEN)
	invariants.Blocking("waiting for a message")
	select {
	case r := <-w.ch:
		return r
	case <-ctx.Done():
	case <-g.c.broken:
		why = g.c.end
	}
	g.q.endWait(w, why)
	r := <-w.ch
	if g.abandon(r) {
		r = waitResult{rc: why}
	}
	return r
}

// answered turns what a wait has ended with into a message; nil means look again.
func (g *getting) answered(r waitResult) (*found, error) {
	switch {
	case r.rc != 0:
		return nil, g.ended(r.rc)
	case r.look && r.slot == 0:
		return nil, nil
	case r.look:
		return g.shown(r), nil
	}
	return g.claimed(r), nil
}

// claimed turns a message that was claimed for a waiter into a found one. nil means: it does not fit, look again.
func (g *getting) claimed(r waitResult) *found {
	q := g.q
	defer q.dropLate()
	q.mu.Lock()
	defer q.mu.Unlock()
	f := &found{slot: r.slot, e: q.msgs.At(r.slot), claimed: true}
	if q.dead {
		q.unclaim(r.slot)
		return nil
	}
	if e := f.e.Expire; e != 0 && e <= g.c.m.opt.Clock.Now().UnixMilli() { // since it was claimed
		q.unclaim(r.slot)
		return nil // the search that follows discards it
	}
	return f
}

// shown is the message that has arrived for a get with a selector, which looks into it without a search of the queue. nil
// when it went to somebody else.
func (g *getting) shown(r waitResult) *found {
	q, now := g.q, g.c.m.opt.Clock.Now().UnixMilli()
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.msgs.Holds(r.slot, r.seq) || !q.msgs.Available(&index.Search{Reader: &g.h.reader, Now: now}, r.slot) {
		return nil
	}
	g.seen = r.seen // what came after it is to be looked for
	return &found{slot: r.slot, e: q.msgs.At(r.slot)}
}

// abandon gives back what was claimed for a wait in its last moment: nobody would take it.
func (g *getting) abandon(r waitResult) bool {
	if r.slot == 0 || r.look {
		return false
	}
	g.q.under(func() {
		if g.q.msgs.Holds(r.slot, r.seq) {
			g.q.unclaim(r.slot)
		}
	})
	g.q.dropLate()
	return true
}

// unmarkTimer wakes a browser that waits for unmarked messages when the first cooperative mark runs out.
func (g *getting) unmarkTimer(w *waiter) clock.Timer {
	if !g.match.Unmarked || !g.h.cooperates() {
		return nil
	}
	var first int64
	g.q.under(func() { first = g.q.msgs.NextUnmark() })
	if first == 0 {
		return nil
	}
	q, clk := g.q, g.c.m.opt.Clock // the timer can fire after the get has ended
	d := time.Duration(first - clock.Ticks(clk.Now()))
	return clk.AfterFunc(max(d, 0), func() {
		now := clock.Ticks(clk.Now())
		q.under(func() {
			q.wait.end(w, waitResult{look: true})
			if q.msgs.ExpireMarks(now) { // a search removes only those of the messages that it examines
				q.marksEnded()
			}
		})
	})
}

// endWait ends a wait unless it has ended.
func (q *Queue) endWait(w *waiter, rc mqi.RC) {
	q.under(func() { q.wait.end(w, waitResult{rc: rc}) })
}
