package lifecycle

import (
	"context"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/store"
)

// Machine holds the state. One goroutine applies all events, and waits for nothing else, so a disk that hangs cannot delay one.
type Machine struct {
	current     atomic.Pointer[snapshot]
	requests    chan request
	quit, done  chan struct{}
	cancelStart context.CancelFunc
}

type snapshot struct {
	state    State
	outdated chan struct{}
}

type request struct {
	event Event
	reply chan State
}

// Start returns a machine that reads stops, which may be nil, and takes the end of ctx for an immediate stop. The returned
// context is for the steps of the start. It ends if the start is given up, and otherwise at Close.
func Start(ctx context.Context, stops <-chan Stop) (*Machine, context.Context) {
	start, cancel := context.WithCancel(context.WithoutCancel(ctx))
	m := &Machine{requests: make(chan request), quit: make(chan struct{}), done: make(chan struct{}), cancelStart: cancel}
	m.current.Store(&snapshot{outdated: make(chan struct{})})
	go m.run(ctx.Done(), stops)
	return m, start
}

func (m *Machine) run(caller <-chan struct{}, stops <-chan Stop) {
	defer close(m.done)
	for {
		select {
		case <-caller:
			caller = nil
			m.apply(Stop{Mode: store.Immediate, Why: "the caller"})
		case stop, open := <-stops:
			if open {
				m.apply(stop)
			} else {
				stops = nil
			}
		case r := <-m.requests:
			r.reply <- m.apply(r.event)
		case <-m.quit:
			return
		}
	}
}

func (m *Machine) apply(e Event) State {
	next := m.State().Next(e)
	previous := m.current.Swap(&snapshot{next, make(chan struct{})})
	if next.StartAborted() {
		m.cancelStart()
	}
	close(previous.outdated)
	return next
}

// Send applies an event, and returns the resulting state. After Close it has no effect.
func (m *Machine) Send(e Event) State {
	reply := make(chan State, 1)
	select {
	case m.requests <- request{e, reply}:
		return <-reply
	case <-m.done:
		return m.State()
	}
}

// State returns the current state.
func (m *Machine) State() State { return m.current.Load().state }

// Watch returns the current state, and a channel that is closed at the next event.
func (m *Machine) Watch() (State, <-chan struct{}) {
	now := m.current.Load()
	return now.state, now.outdated
}

// Await returns the state once it meets a condition, or when ctx ends.
func (m *Machine) Await(ctx context.Context, condition func(State) bool) State {
	for {
		s, changed := m.Watch()
		if condition(s) {
			return s
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return s
		}
	}
}

// Close ends the machine's goroutine.
func (m *Machine) Close() {
	close(m.quit)
	<-m.done
	m.cancelStart()
}
