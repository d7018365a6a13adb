// Package hosted starts and stops what LISTENER and SERVICE objects define, through hosts that own the ports and processes.
package hosted

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// ListenerHost binds the ports of LISTENER objects.
type ListenerHost interface {
	// Start binds addr (host:port, host may be empty) and returns the address really bound.
	Start(name, addr string, backlog int) (bound string, err error)
	Stop(name string) error
	// Move binds addr for a running listener, and then closes its old port. After an error the old port is still open.
	Move(name, addr string, backlog int) (bound string, err error)
}

// ServiceHost runs the programs of SERVICE objects.
type ServiceHost interface {
	Start(s ServiceSpec) (pid int, err error)
	Stop(s ServiceSpec) error
	// Lacks reports whether the host is sure that it has no file for StartCmd.
	Lacks(s ServiceSpec) bool
}

// ServiceSpec is a SERVICE definition with the queue manager's inserts replaced. The host replaces the others.
type ServiceSpec struct {
	Name, StartCmd, StartArg, StopCmd, StopArg, Stdout, Stderr string
	Server                                                     bool // SERVTYPE(SERVER): one running instance, watched
	Stays                                                      bool // CONTROL(STARTONLY): it outlives the queue manager
	// Ended is called once from another goroutine when a server's program ends.
	Ended func(exit int)
}

// Supervisor serves one queue manager. Its methods are safe for concurrent use, and call the hosts with no lock held.
type Supervisor struct {
	Listeners ListenerHost // nil if there is no network
	Services  ServiceHost  // nil if programs cannot be started
	Clock     clock.Clock
	Log       *zerolog.Logger

	QMgr, Dir, User string // for the inserts of services

	// CommandLine is the status of the CommandLineListener, or nil. The owner of its port sets it.
	CommandLine atomic.Pointer[Status]

	retryOnce sync.Once
	retries   chan struct{} // see retryWanted
}

// Object is a listener or service: its current definition and its state.
type Object struct {
	*objdef.Def
	*State
}

// State is what a listener or service is doing. The zero value is stopped.
type State struct {
	mu     invariants.Ranked[invariants.Leaf]
	status Status

	used  atomic.Bool  // the service has been started or stopped
	stops atomic.Int64 // counts STOP SERVICE
}

// Status is a snapshot of a State.
type Status struct {
	State   string
	PID     int
	Address string // of a listener
	Started time.Time
	Failure string // why a listener could not bind, until it does or is stopped
	BuiltIn bool   // the service runs without a program

	StartedWith *objdef.Def // the definition that the port or the program has
}

const (
	stopped  = ""
	starting = "STARTING"
	running  = "RUNNING"
	stopping = "STOPPING"
)

// Status returns the current state, or false if it is stopped. s may be nil.
func (s *State) Status() (Status, bool) {
	if s == nil {
		return Status{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status, s.status.State != stopped
}

// move replaces the status if it is in state from.
func (s *State) move(from string, to Status) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status.State != from {
		return false
	}
	s.status = to
	return true
}

// rename changes only the state, if it is from.
func (s *State) rename(from, to string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status.State != from {
		return false
	}
	s.status.State = to
	return true
}

func (s *State) reset() { s.fail("") }

// fail makes the state stopped, for a reason.
func (s *State) fail(why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status = Status{Failure: why}
}

// leaveFailure replaces the status of a listener that could not bind, and reports whether it was one.
func (s *State) leaveFailure(state string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status.State != stopped || s.status.Failure == "" {
		return false
	}
	if s.status.State = state; state == stopped {
		s.status.Failure = ""
	}
	return true
}

// startsWithQMgr reports whether CONTROL ties the object's start to the queue manager's.
func (o Object) startsWithQMgr() bool {
	return o.Get("CONTROL") == "QMGR" || o.Get("CONTROL") == "STARTONLY"
}

// alreadyActive answers a START that found the object active. IGNSTATE(YES) does not apply to one that was stopping.
func alreadyActive(c *attr.Command, o Object, rc mqi.RC, message string) *attr.Reply {
	status, _ := o.Status()
	if status.State == starting || status.State == running {
		return alreadyThere(c, o, rc, message)
	}
	return command.Failed(rc, message, o.Name)
}

// alreadyThere answers a START or STOP that finds the object in the state it asks for.
func alreadyThere(c *attr.Command, o Object, rc mqi.RC, message string) *attr.Reply {
	if command.Yes(c, "IGNSTATE") {
		return nil
	}
	return command.Failed(rc, message, o.Name)
}
