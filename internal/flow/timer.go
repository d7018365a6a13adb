package flow

import (
	"cmp"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// timer is a TIMER node. It has one thread, and stores nothing.
type timer struct {
	flow *flow
	node *node
}

// serve fires when the flow starts, and then an interval after each run has ended. A run that was backed out for a reason that is
// not its fault is repeated sooner, as the message of an MQINPUT node would be.
func (t timer) serve(w *worker) {
	interval := time.Duration(t.node.Int("INTERVAL")) * time.Second
	for setbacks := 0; t.flow.running.Err() == nil; {
		pause := interval
		if t.fire(w) {
			setbacks++
			pause = min(interval, retryDelay(setbacks))
		} else {
			setbacks = 0
		}
		clock.Sleep(t.flow.running, t.flow.clock, pause)
	}
}

// fire runs the flow once. It reports whether that run has had no effect, and is worth repeating.
func (t timer) fire(w *worker) (repeat bool) {
	w.awaitSpy()
	w.setBusy()
	defer w.finish()
	w.uncounted++
	err := w.complete(t.route(w))
	if err == nil {
		return false
	}
	counted := w.backout(err)
	return !counted && w.transactional && !w.unrepeatable
}

func (t timer) route(w *worker) error {
	if err := cmp.Or(w.flow.abort.Err(), w.begin("", false)); err != nil {
		return err
	}
	a := newAssembly(message.NewInputRoot("UNKNOWN"))
	for name, v := range map[string]esql.Value{
		"Encoding": esql.Int(mqi.MQENC_NATIVE), "CodedCharSetId": esql.Int(1208), "Transactional": esql.Bool(w.transactional),
		"CreationTime": esql.TimeValue(esql.GMTTimestamp, t.flow.clock.Now()), "ExpirationTime": esql.Int(mqi.MQEI_UNLIMITED),
	} {
		message.Set(a.root.First(), name, v)
	}
	w.tick = a.root
	message.Set(message.Ensure(a.local, "TimeoutRequest"), "Identifier", esql.Char(t.node.Name))
	return w.routeOnce(t.node, "OUT", a)
}
