// Package flow runs message flows inside a queue manager: the FLOW, FNODE, FWIRE, ESQL and AGGRPOL objects.
//
// A flow is an ordinary MQI application. Each thread (worker.go) has a connection, and walks the wires depth first
// (node.go) inside one unit of work. MQINPUT nodes own the units of work for arriving messages (input.go), AGGREPLY nodes
// those for timeouts (timeout.go). Package aggr keeps aggregation state in the same units of work.
package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	compatVariable  = "MQSI_AGGR_COMPAT_MODE"
	defaultMaxSteps = 50_000_000
)

var errEnding = errors.New("the queue manager is stopping")

// Options configure an Engine.
type Options struct {
	Identity    auth.Identity // under which flows run
	LookupEnv   func(name string) (string, bool)
	OpenTrace   func() (io.WriteCloser, error) // the file for TRDEST(FILE)
	MaxSteps    int64                          // of one ESQL module call; 0 is the default
	Memory      int64                          // the queue manager's budget; 0 is membudget.Limit
	Forbidden   error                          // if set, Deploy fails with it
	NoAutoStart bool                           // Autostart does nothing (strmqm -ns)
	NoFastPaths bool                           // each message is committed with its own sync
	Traces      *trace.Hub                     // its Follower finds the context of an input message; may be nil
	Observer    aggr.Observer                  // may be nil
	Spy         Spy                            // may be nil
	HTTP        httpcall.Environment           // for HTTPREQ nodes
}

// Engine runs the flows of one queue manager. It is a qmgr.Component.
type Engine struct {
	opt    Options
	qm     *qmgr.Manager
	compat bool
	budget *budget
	calls  callTable

	requests   requestQueue // of HTTPREQ nodes
	callStates callStates

	compiler *esql.Compiler // shared with scratch copies

	// admin serialises definition changes with starts. It comes before storageMu, which comes before mu.
	admin         invariants.Turn
	startupEdits  map[string]bool       // the flows that start-up scripts have defined; nil after Autostart
	singleEdits   map[string]bool       // the flows that single commands have defined since the queue manager started
	lastGeneric   weak.Pointer[library] // saves sorting all ESQL objects for each flow with ESQL(*)
	lastWires     wireCount
	rejectedWires rejectedWires

	running    context.Context // ends when Stop is called
	end        context.CancelFunc
	spareNodes atomic.Pointer[map[string][]string] // by flow; nil after Autostart
	httpSwitch atomic.Pointer[httpSwitch]          // of the latest deployment

	storageMu invariants.Turn // held while storage queues are loaded

	mu       invariants.Mutex
	flows    map[string]*flow    // the latest run of each flow
	roster   roster              // of flows
	storages map[string]*storage // by QPREFIX

	owned     []stalled // on a scratch copy: the live aggregations for which a fan-in was defined
	deploying bool      // on the scratch copy of a deployment, whose flows start only after its last command

	traceMu invariants.Mutex
	trace   io.WriteCloser
}

// New returns an engine, to be passed to qmgr.Open together with its Commands.
func New(o Options) *Engine {
	o.MaxSteps = cmp.Or(o.MaxSteps, defaultMaxSteps)
	b := newBudget(cmp.Or(o.Memory, membudget.Limit()))
	running, end := context.WithCancel(context.Background())
	return &Engine{opt: o, running: running, end: end, budget: b, calls: callTable{memory: &b.http, calls: map[mqi.ID]*call{}},
		compiler: newCompiler(), roster: roster{},
		requests: requestQueue{senders: map[*senders]bool{}, outcomes: map[requestID]*outcome{}, returned: map[requestID]bool{}},
		flows:    map[string]*flow{}, storages: map[string]*storage{}, startupEdits: map[string]bool{}, singleEdits: map[string]bool{}}
}

// Start implements qmgr.Component. It starts no flows, so that start-up scripts can still replace them; see Autostart.
func (e *Engine) Start(_ context.Context, m *qmgr.Manager) error {
	e.qm = m
	e.noteSpareNodes()
	if queue := e.localQueue(objdef.HTTPRequestQueue); queue != nil {
		_, e.requests.atStart = queue.Mark()
	}
	var value string
	if value, e.compat = e.opt.LookupEnv(compatVariable); e.compat {
		m.Log().Info().Msgf("%s is %q: CONTROL wires of AGGRCTL nodes are used", compatVariable, value)
	}
	if slices.Contains([]string{"off", "no", "false", "0"}, strings.ToLower(value)) {
		m.Log().Warn().Msgf("%s=%s turns compatibility mode on; unset the variable to turn it off", compatVariable, value)
	}
	return nil
}

// Autostart starts the flows with AUTOSTART(YES) that have been neither started nor stopped. Failures are logged.
func (e *Engine) Autostart(ctx context.Context) {
	e.admin.Lock()
	defer e.admin.Unlock()
	defer e.spareNodes.Store(nil)
	for name := range e.startupEdits {
		e.markFinished(name)
	}
	e.startupEdits = nil
	if err := e.loadRequests(ctx); err != nil {
		e.qm.Log().Warn().Err(err).Msg("cannot count the waiting HTTP requests")
	}
	if e.opt.NoAutoStart {
		return
	}
	for _, d := range e.qm.Definitions("*", graph.ClassFlow) {
		switch {
		case !d.Yes("AUTOSTART") || e.flow(d.Name) != nil:
		case e.storedStopOf(d.Name) != notStopped:
			e.qm.Log().Info().Str("flow", d.Name).Msgf("flow %s stays stopped until START FLOW", d.Name)
		case e.isUnfinished(d):
			e.holdBack(d)
		default:
			found := e.startFlow(ctx, d)
			if !found.Failed() {
				e.markFinished(d.Name)
			}
		}
	}
	if err := e.loadStorage(ctx); err != nil {
		e.qm.Log().Warn().Err(err).Msg("cannot look for aggregations without a fan-in")
	}
	e.warnOfStalled(func(stalled) bool { return true })
}

// Stop implements qmgr.Component. Running messages and calls get a few seconds to finish.
func (e *Engine) Stop(ctx context.Context, mode store.StopMode) {
	e.end()
	e.admin.Lock() // waits for a start or a deployment
	flows := e.activeFlows()
	if mode != store.Preempt {
		e.finishSingleEdits()
	}
	e.admin.Unlock()
	var stopping sync.WaitGroup
	callsEnd := e.qm.Clock().After(forceDelay)
	for _, f := range flows {
		stopping.Go(func() { f.stop(ctx, f.clock.After(forceDelay)) })
	}
	stopping.Wait()
	e.requests.endCalls(ctx, "", callsEnd)
	e.requests.watcher.Wait()
	if e.trace != nil {
		if err := e.trace.Close(); err != nil {
			e.qm.Log().Warn().Err(err).Msg("cannot close the flow trace file")
		}
	}
}

func (e *Engine) flow(name string) *flow {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.flows[name]
}

func (e *Engine) remember(f *flow) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.forgetLocked(f.graph.Name)
	e.flows[f.graph.Name] = f
	e.roster.add(f)
}

// forget drops the counters of a stopped flow whose definition changes.
func (e *Engine) forget(name string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.forgetLocked(name)
}

func (e *Engine) forgetLocked(name string) {
	if f := e.flows[name]; f != nil {
		e.roster.remove(f)
		delete(e.flows, name)
	}
}

func (e *Engine) allFlows() []*flow {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Collect(maps.Values(e.flows))
}

// activeFlows returns the flows that are running or stopping, in name order.
func (e *Engine) activeFlows() []*flow {
	flows := onlyActive(e.allFlows())
	slices.SortFunc(flows, func(a, b *flow) int { return cmp.Compare(a.graph.Name, b.graph.Name) })
	return flows
}

func (e *Engine) definition(class objdef.Class, name string) *objdef.Def {
	if o := e.qm.Lookup(class, name); o != nil {
		return o.Def()
	}
	return nil
}

// baseQueue follows an alias.
func (e *Engine) baseQueue(name string) string {
	if d := e.definition(objdef.ClassQueue, name); d != nil && d.Kind == "QALIAS" {
		return d.Get("TARGET")
	}
	return name
}

func (e *Engine) localQueue(name string) *qmgr.Queue {
	if o := e.qm.Lookup(objdef.ClassQueue, name); o != nil {
		return o.Queue
	}
	return nil
}

func (e *Engine) queueAttr(name, key string) string {
	if d := e.definition(objdef.ClassQueue, e.baseQueue(name)); d != nil {
		return d.Get(key)
	}
	return ""
}

func (e *Engine) backoutThreshold(queue string) int {
	return objdef.NumOf(e.queueAttr(queue, "BOTHRESH"), 0)
}

func (e *Engine) isShared(queue string) bool { return e.queueAttr(queue, "QSGDISP") == "SHARED" }

func (e *Engine) queueDepth(name string) int {
	if e.isShared(name) {
		return 1 // the depth is not known locally; a thread that finds no message returns to the pool
	}
	if q := e.localQueue(e.baseQueue(name)); q != nil {
		return q.CurrentDepth()
	}
	return 0
}

// isDiskFull reports whether a put or a commit has failed for that reason.
func (e *Engine) isDiskFull(err error) bool {
	return errors.Is(err, store.ErrFull) || mover.ClassOf(err) == mover.NoStorage && e.qm.DiskFull()
}

func (e *Engine) writeTrace(text string) error {
	e.traceMu.Lock()
	defer e.traceMu.Unlock()
	if e.trace == nil {
		file, err := e.opt.OpenTrace()
		if err != nil {
			return err
		}
		e.trace = file
	}
	_, err := fmt.Fprintln(e.trace, text)
	return err
}

func itoa[T int | int32 | int64](n T) string { return strconv.FormatInt(int64(n), 10) }
