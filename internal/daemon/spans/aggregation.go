package spans

import (
	"container/list"
	"fmt"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// maxLegs limits the requests of sampled aggregations that are remembered.
const maxLegs = 50_000

// aggregations remembers the sampled aggregations, because neither their records nor their replies need have a context.
type aggregations struct {
	mu      invariants.Mutex
	byID    map[mqi.ID]*list.Element // of open
	byReply map[replyKey][]*leg      // those without a reply; requests may share an identifier
	open    list.List                // of *aggregation, oldest first
	overdue list.List                // ended without some replies, which may still come
	legs    int
}

type replyKey struct {
	name string
	id   mqi.ID
}

type aggregation struct {
	id      mqi.ID
	name    string
	context trace.Context
	began   time.Time
	ended   bool
	legs    []*leg
}

type leg struct {
	aggr.Request
	of      *aggregation
	replied time.Time
}

// Opened implements aggr.Observer.
func (x *Exporter) Opened(name string, c *aggr.Control) {
	context, ok := sampled(c.Origin.Context)
	if !ok || !x.Wants(x.settingOf(c.Origin.Queue)) {
		return
	}
	t, a := &x.aggregations, &aggregation{id: c.ID, name: name, context: context, began: c.Origin.Began}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range c.Requests {
		l, key := &leg{Request: r, of: a}, replyKey{name, r.ReplyID}
		a.legs, t.byReply[key] = append(a.legs, l), append(t.byReply[key], l)
	}
	t.byID[a.id] = t.open.PushBack(a)
	t.legs += len(a.legs)
	for t.legs > maxLegs && t.overdue.Len() > 0 {
		t.forget(t.overdue.Remove(t.overdue.Front()).(*aggregation))
	}
	for t.legs > maxLegs {
		oldest := t.open.Remove(t.open.Front()).(*aggregation)
		t.forget(oldest)
		x.dropped.Add(int64(1 + len(oldest.legs)))
	}
}

func (x *Exporter) settingOf(queue string) string {
	if o := x.manager.Lookup(qmgr.ClassQueue, queue); o != nil {
		if def := o.Def(); def != nil {
			return def.Get("OTELTRAC")
		}
	}
	return ""
}

func (t *aggregations) forget(a *aggregation) {
	delete(t.byID, a.id)
	t.legs -= len(a.legs)
	for _, l := range a.legs {
		t.stopWaiting(l)
	}
}

func (t *aggregations) stopWaiting(l *leg) {
	key := replyKey{l.of.name, l.ReplyID}
	t.byReply[key] = slices.DeleteFunc(t.byReply[key], func(other *leg) bool { return other == l })
	if len(t.byReply[key]) == 0 {
		delete(t.byReply, key)
	}
}

// Replied implements aggr.Observer.
func (x *Exporter) Replied(name string, replyID mqi.ID, at time.Time) {
	t := &x.aggregations
	t.mu.Lock()
	defer t.mu.Unlock()
	waiting := t.byReply[replyKey{name, replyID}]
	if len(waiting) == 0 {
		return
	}
	l := waiting[max(0, slices.IndexFunc(waiting, func(l *leg) bool { return !l.of.ended }))]
	l.replied = at
	t.stopWaiting(l)
	if l.of.ended {
		x.submit(l.span("late reply", at, "late"))
	}
}

// Ended implements aggr.Observer.
func (x *Exporter) Ended(o *aggr.Outcome) {
	t, now := &x.aggregations, x.opt.Clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID[o.ID] == nil {
		return
	}
	a := t.open.Remove(t.byID[o.ID]).(*aggregation)
	delete(t.byID, a.id)
	a.ended = true
	s := a.span("aggregate "+a.name, now, failures[o.Result])
	for _, l := range a.legs {
		child := l.span("request", l.replied, "")
		switch {
		case !l.replied.IsZero():
		case slices.Contains(o.Missing, l.Folder):
			child.end, child.failure = now, s.failure
		case slices.Contains(o.Unused, l.Folder): // the reply came, but the flow failed on it
			child.end, child.failure = now, failures[aggr.Poisoned]
		default: // the reply came before Opened, or to another member of the group
			child.end = child.start
			child.add(attribute.Bool("qmgrd.aggregation.time_unknown", true))
		}
		s.children = append(s.children, child)
	}
	x.submit(s)
	if len(o.Missing)+len(o.Unused) == 0 {
		t.forget(a)
	} else {
		t.overdue.PushBack(a)
	}
}

var failures = map[aggr.Result]string{aggr.TimedOut: "timeout", aggr.Poisoned: "backout", aggr.Discarded: "resolved"}

func (a *aggregation) span(name string, end time.Time, failure string) *span {
	s := &span{context: a.context, name: name, start: a.began, end: end, failure: failure}
	s.addText("qmgrd.aggregation.name", a.name)
	s.add(attribute.String("qmgrd.aggregation.id", fmt.Sprintf("%X", a.id[:])))
	return s
}

func (l *leg) span(operation string, end time.Time, failure string) *span {
	s := l.of.span(operation+" "+l.Folder, end, failure)
	s.addText("qmgrd.aggregation.folder", l.Folder)
	return s
}
