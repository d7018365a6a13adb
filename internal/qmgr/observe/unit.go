package observe

import (
	"cmp"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Done reports an event that has taken effect without a unit of work.
func (r *Recorder) Done(rec Record) {
	if rec.event != nil {
		r.emit(rec.event)
	}
	if rec.note != nil {
		r.enter(r.opt.Clock.Now(), history.Committed, rec.note)
	}
}

// InUnit reports that a call under syncpoint has made the record. A second call for the same record has no effect.
func (r *Recorder) InUnit(rec Record, unit uint64, by Caller) {
	if e := rec.event; e != nil && e.Unit == 0 {
		e.Unit = unit
		r.emit(Source{Caller: by}.Describe(e))
	}
	if n := rec.note; n != nil {
		n.InUnit, n.Party = true, cmp.Or(n.Party, by.HistoryParty())
	}
}

// Unit has the records of a unit of work, some of which may be zero. The zero Unit has none.
type Unit struct {
	Len int
	At  func(i int) Record
}

// Committed reports the commit of a unit of work, and the messages that it has discarded. Call it before its puts become visible, so that
// the history has a put before its get.
func (r *Recorder) Committed(u Unit, discards []discard.Event) {
	r.enterOutcome(u, history.Committed)
	for i := range discards {
		r.Discarded(discards[i], history.NoGets)
	}
	r.emitOutcome(u, trace.Commit)
}

// BackedOut reports that a unit of work has been backed out. A call outside syncpoint that has failed leaves no line or entry.
func (r *Recorder) BackedOut(u Unit) {
	r.emitOutcome(u, trace.Backout)
	r.enterOutcome(u, history.BackedOut)
}

func (r *Recorder) enterOutcome(u Unit, outcome history.Outcome) {
	var now time.Time
	for i := range u.Len {
		if n := u.At(i).note; n != nil && (n.InUnit || outcome == history.Committed) {
			if now.IsZero() {
				now = r.opt.Clock.Now()
			}
			r.enter(now, outcome, n)
		}
	}
}

func (r *Recorder) emitOutcome(u Unit, outcome trace.Op) {
	if !r.opt.Trace.Observed() {
		return
	}
	for i := range u.Len {
		switch e := u.At(i).event; {
		case e == nil:
		case e.Unit != 0:
			ended := *e
			ended.Op, ended.Of = outcome, string(e.Op)
			r.emit(&ended)
		case outcome == trace.Commit:
			r.emit(e)
		}
	}
}

var directDelivery = history.NewParty("direct delivery", "", "")

// TakenDirectly gives the history the get of a committed put that another member of the group has taken directly, because that member
// makes none.
func (r *Recorder) TakenDirectly(put Record) {
	if put.note != nil {
		got := *put.note
		got.Op, got.InUnit, got.Party = history.Get, false, directDelivery
		r.enter(r.opt.Clock.Now(), history.Committed, &got)
	}
}
