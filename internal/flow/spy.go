package flow

import (
	"context"
	"errors"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Spy lets qmgrd flow run watch the engine, and decide which thread runs. A queue manager has none.
type Spy interface {
	// Watch returns the watcher of a new thread. owner is the node that owns its units of work.
	Watch(flow, owner string) Watcher
	// NewID returns the identifier of an aggregation or a web request.
	NewID() mqi.ID
	// Note takes the place of the log for a node's errors, warnings, LOG statements and traces.
	Note(flow, node, kind, text string)
}

// Watcher follows one thread of a flow. Only that thread calls it.
type Watcher interface {
	// Begin and Resume return when the thread may run: for a new message or timeout, and after a wait within one.
	Begin()
	Resume()
	Finish()
	// Enter and Propagate return a function that is called when the node, or the paths of its terminal, have ended.
	Enter(node string) (leave func())
	Propagate(node, terminal string, wired bool, t Trees) (leave func())
	// Prepare sets the Seed and the Spy of a node's ESQL.
	Prepare(node string, run *esql.Invocation)
	// Endless reports an error that has stopped a loop.
	Endless(node string, err error)
	Published(topic string, md *mqi.MD, data []byte)
	BackedOut()
}

// Trees is what a node passes on.
type Trees struct{ Root, LocalEnvironment, ExceptionList, Environment *esql.Node }

// Reach says what a running flow consists of, and which of its wires have carried messages.
type Reach struct {
	Flow    string
	Blocked bool // its results wait for a full or disabled queue
	Wires   map[graph.Wire]int64
	Lines   []esql.Line
}

// Reaches describes the running flows.
func (e *Engine) Reaches() (list []Reach) {
	for _, f := range e.activeFlows() {
		r := Reach{Flow: f.graph.Name, Blocked: f.blockage() != "", Wires: map[graph.Wire]int64{}}
		for _, w := range f.wires {
			r.Wires[w.Wire] = w.messages.Load()
		}
		for _, n := range f.graph.Nodes {
			if name := n.Attrs["MODULE"]; name != "" {
				module, _ := f.modules.Find(name) // the flow would not run without it
				r.Lines = append(r.Lines, module.Lines()...)
			}
		}
		list = append(list, r)
	}
	return list
}

func (e *Engine) newID() mqi.ID {
	if e.opt.Spy != nil {
		return e.opt.Spy.NewID()
	}
	return aggr.NewID()
}

// awaitSpy is the first step for a message or a timeout.
func (w *worker) awaitSpy() {
	if w.spy != nil {
		w.spy.Begin()
	}
}

// resume waits until the Watcher, if any, lets this thread run. Call it after a wait, when other threads may be ready too.
func (w *worker) resume() {
	if w.spy != nil {
		w.spy.Resume()
	}
}

// hasStoppedLoop reports whether an error is that of a limit which only an endless loop reaches.
func (w *worker) hasStoppedLoop(err error) bool {
	e, isException := errors.AsType[*esql.Exception](err)
	return w.depth > maxDepth || w.visits > maxVisits ||
		isException && (e.Text == sleepLimitText || strings.HasSuffix(e.Text, "an infinite loop"))
}

// reportPublication tells the spy of a publication once that is committed.
func (w *worker) reportPublication(topic string, md mqi.MD, data []byte) {
	report := func() { w.spy.Published(topic, &md, data) }
	if w.transactional {
		w.session.tx.OnCommit(report)
	} else {
		report()
	}
}

type requestIDKey struct{}

// withRequestID tells the Spy's transport which request of a leg it is sending.
func (e *Engine) withRequestID(ctx context.Context, msgID mqi.ID) context.Context {
	if e.opt.Spy == nil {
		return ctx
	}
	return context.WithValue(ctx, requestIDKey{}, msgID)
}

// RequestID returns the MsgId of a leg's request from the context of its call, if the engine has a Spy. It is zero for a step.
func RequestID(ctx context.Context) mqi.ID {
	id, _ := ctx.Value(requestIDKey{}).(mqi.ID)
	return id
}
