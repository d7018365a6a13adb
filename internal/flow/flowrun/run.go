// Package flowrun runs MQSC scripts and their flows on a queue manager in memory, for qmgrd flow run and qmgrd flow test.
//
// It uses the engine of package flow, and adds what surrounds it: inputs, canned back ends and virtual time. One thread of the engine
// runs at a time, in a fixed order, so that a run always gives the same transcript. It opens no file and no socket.
package flowrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	// ReplyQueue gets the answers to the inputs.
	ReplyQueue = "RUN.REPLY"
	// MaxTime limits Spec.For, and the times of inputs and replies.
	MaxTime = 31 * 24 * time.Hour

	maxInvocations = 10_000           // messages and timeouts of one run
	settleTime     = 16 * time.Minute // without Spec.For, after the last input, reply or deadline; longer than any message can SLEEP
	user           = "mqm"
)

// ErrNoInput is the error of a run that has neither an input nor a TIMER node.
var ErrNoInput = errors.New("there is no input; add --put QUEUE=FILE, --replay or --post")

// Steps says how much of the account a run gives.
type Steps int

// The account is off, has a step for each node, or has one for each ESQL statement too.
const (
	NoSteps Steps = iota
	NodeSteps
	ESQLSteps
)

// Spec describes a run.
type Spec struct {
	QMgr     string
	Scripts  []diff.Script // with their sources attached
	Env      map[string]string
	Inputs   []Input
	BackEnds []BackEnd
	Services []Service
	Now      time.Time
	For      time.Duration // 0 runs until settleTime after the last input, reply or deadline
	Steps    Steps
	Masks    []*regexp.Regexp
}

// Result is the outcome of a run.
type Result struct {
	Err      error    // a definition or an input was refused, or a flow did not end
	Notes    []string // on commands that were skipped or had warnings
	Coverage Coverage

	entries []*entry
	ids     identifiers
}

type runner struct {
	Spec
	Result
	ctx      context.Context // ends with the run
	clock    shiftedClock
	qm       *qmgr.Manager
	engine   *flow.Engine
	conn     *qmgr.Conn
	prefixes map[string]string // by namespace
	sources  map[string]string // the paths of ESQL files, by SRCFILE
	wake     chan struct{}     // a thread waits for its turn, or an event has been added

	mu           invariants.Mutex // the threads of the engine report from their own goroutines
	events       []event
	turns        []turn
	threads      []*thread
	invocations  int
	lastID       uint64
	lastDue      time.Duration // the latest input, reply or deadline
	aggregations []*aggregation
	answered     map[string]int // requests, by the queue of a back end or the URL of a service
	calls        []string       // the method and URL of each HTTP call in progress
	keys         map[string]int // the numbers of the Idempotency-Keys
	seeds        map[string]uint64
	warned       map[string]bool
	transcript
	accountBudget int
}

// event is something that the runner does at a time. Among those of one time, the lowest rank is first.
type event struct {
	due  time.Duration
	rank int
	do   func() error
}

// turn is a thread that waits to run.
type turn struct {
	name   string
	begins bool
	run    chan struct{}
}

// RunInBubble is Run for a caller that is in a synctest bubble.
func RunInBubble(spec Spec) *Result {
	ctx, end := context.WithCancel(context.Background())
	defer end()
	r := &runner{Spec: spec, ctx: ctx, clock: newClock(spec.Now), wake: make(chan struct{}, 1), prefixes: map[string]string{},
		sources: map[string]string{}, answered: map[string]int{}, seeds: map[string]uint64{},
		warned: map[string]bool{}, keys: map[string]int{}, accountBudget: maxAccountWork}
	r.ids = newIdentifiers(&spec)
	if err := r.open(); err != nil {
		return &Result{Err: err}
	}
	err := r.define()
	if err == nil {
		err = r.checkInputs()
	}
	if err == nil {
		r.observeQueues()
		r.scheduleInputs()
		err = r.loop()
	}
	if err == nil {
		err = r.conclude()
	}
	r.mu.Lock()
	r.Err, r.closed = cmp.Or(r.Err, err), true
	result := r.Result
	result.entries = r.list
	r.mu.Unlock()
	r.stop(end)
	return &result
}

func (r *runner) open() (err error) {
	r.engine = flow.New(flow.Options{Identity: auth.System(user), Spy: r, Observer: r, HTTP: httpcall.Environment{Transport: r.transportOf},
		LookupEnv: func(name string) (string, bool) {
			value, found := r.Env[name]
			return value, found
		}})
	options := qmgr.Options{Name: r.QMgr, Store: store.OpenMem(), Clock: r.clock, Log: new(zerolog.Nop()), User: user,
		NoFastPaths: true, NoFlowControl: true, NoAutoStart: true,
		Components: append(executor.With(append(admin.Commands(), r.engine.Commands()...)), r.engine)}
	if err := qmgr.Create(options); err != nil {
		return err
	}
	if r.qm, err = qmgr.Open(options); err != nil {
		return err
	}
	if err = r.qm.Start(r.ctx); err == nil {
		r.conn, err = r.qm.Connect(r.ctx, auth.System(user), qmgr.ConnectOptions{ApplName: "qmgrd flow run"})
	}
	if err != nil {
		return errors.Join(err, r.qm.Stop(r.ctx, store.Immediate))
	}
	return nil
}

// stop backs out what still runs. It interrupts the flows before their threads get their turns, so that none starts a loop again.
func (r *runner) stop(releaseThreads func()) {
	expired, expire := context.WithCancel(context.Background())
	expire()
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		r.engine.Stop(expired, store.Immediate)
	}()
	awaitIdle()
	releaseThreads()
	<-stopped
	r.conn.Break()
	_ = r.qm.Stop(context.Background(), store.Immediate) // the store is in memory, and is not used again
}

// loop lets one thread run, or else delivers one event, or else lets time pass, until the end of the run.
func (r *runner) loop() error {
	for {
		awaitIdle()
		action, pause := r.next()
		switch {
		case action != nil:
			if err := action(); err != nil {
				return err
			}
		case pause <= 0:
			return nil
		default:
			select {
			case <-r.wake:
			case <-r.clock.After(pause):
			}
		}
	}
}

// next returns what to do now, or else how long nothing is due.
func (r *runner) next() (action func() error, pause time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, end := r.clock.elapsed(), cmp.Or(r.For, min(r.lastDue, MaxTime)+settleTime)
	switch {
	case r.Err != nil:
		return nil, 0
	case len(r.turns) > 0:
		return r.nextTurn(), 0
	case len(r.events) == 0:
		return nil, end - now
	case r.events[0].due > now:
		return nil, min(r.events[0].due, end) - now
	}
	action, r.events = r.events[0].do, r.events[1:]
	return action, 0
}

// nextTurn prefers a thread in the middle of a message, and then goes by name.
func (r *runner) nextTurn() func() error {
	slices.SortStableFunc(r.turns, func(a, b turn) int { return cmp.Compare(a.name, b.name) })
	i := max(0, slices.IndexFunc(r.turns, func(t turn) bool { return !t.begins }))
	t := r.turns[i]
	if t.begins {
		r.invocations++
	}
	if r.invocations > maxInvocations {
		advice := "does a flow feed itself?"
		if r.For > 0 && r.hasTimerLocked() {
			advice = "shorten --for, or raise the INTERVAL of the TIMER nodes"
		}
		return func() error {
			return fmt.Errorf("the flows have processed %d messages, and %s has another; %s", maxInvocations, t.name, advice)
		}
	}
	r.turns, r.turnStart = slices.Delete(r.turns, i, i+1), len(r.list)
	return func() error {
		close(t.run)
		return nil
	}
}

func (r *runner) hasTimerLocked() bool {
	return slices.ContainsFunc(r.threads, func(t *thread) bool { return t.isTimer })
}

// checkInputs fails if nothing would happen. It notes how often the TIMER nodes fire.
func (r *runner) checkInputs() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch hasTimer := r.hasTimerLocked(); {
	case !hasTimer && len(r.Inputs) == 0:
		return ErrNoInput
	case hasTimer && r.For == 0:
		r.Notes = append(r.Notes, "Each TIMER node fires once. To see its later runs, add --for.")
	}
	return nil
}

// awaitTurn blocks until the loop chooses the caller, or the run ends.
func (r *runner) awaitTurn(name string, begins bool) {
	t := turn{name, begins, make(chan struct{})}
	r.mu.Lock()
	r.turns = append(r.turns, t)
	r.mu.Unlock()
	r.nudge()
	select {
	case <-t.run:
	case <-r.ctx.Done():
	}
}

func (r *runner) nudge() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// schedule adds an event after those that have the same time and rank.
func (r *runner) schedule(e event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i, _ := slices.BinarySearchFunc(r.events, e, func(a, b event) int {
		return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.rank, b.rank), -1)
	})
	r.events, r.lastDue = slices.Insert(r.events, i, e), max(r.lastDue, e.due)
	r.nudge()
}

// fail ends the run with its first error.
func (r *runner) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Err = cmp.Or(r.Err, err)
}

// conclude reports what is still open at the end of the time. It is an error if a flow is in the middle of a message, unless that is
// a result which waits for its queue, or the run of a TIMER node that Spec.For has cut off.
func (r *runner) conclude() (err error) {
	reaches := r.engine.Reaches()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Coverage = r.coverageOf(reaches)
	for _, reach := range reaches {
		busy := false
		for _, t := range r.threads {
			switch {
			case !t.busy || t.flow != reach.Flow:
			case t.isTimer && r.For > 0:
				r.addLocked(&entry{atEnd: true, head: t.flow + " " + t.owner + " has not finished its last run"})
			default:
				busy = true
			}
		}
		if reach.Blocked {
			r.addLocked(&entry{atEnd: true, head: "flow " + reach.Flow + " still waits to put a result"})
		} else if busy {
			err = fmt.Errorf("flow %s has not finished its message after %v; does it wait without limit?", reach.Flow, r.clock.elapsed())
		}
	}
	for _, call := range r.calls {
		r.addLocked(&entry{atEnd: true, head: call + " has no answer yet"})
	}
	for _, a := range r.aggregations {
		r.addLocked(&entry{atEnd: true, head: "aggregation " + a.name + " is still open" + a.lacks()})
	}
	if len(r.events) > 0 {
		r.addLocked(&entry{atEnd: true, head: fmt.Sprintf("inputs and replies that are not due yet: %d", len(r.events))})
	}
	return err
}

// NewID implements flow.Spy. Its identifiers look like those of the queue manager, so that one pattern finds both.
func (r *runner) NewID() (id mqi.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastID++
	copy(id[:], fmt.Sprintf("%s%08d", idPrefix(r.QMgr), r.lastID))
	return id
}
