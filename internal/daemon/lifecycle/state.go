// Package lifecycle owns the state of a queue manager's process. It does no I/O.
//
// State.Next has the rules, and a Machine applies them to the events of all sources. The daemon starts and stops its parts
// according to the state. ARCHITECTURE.md draws the phases.
package lifecycle

import (
	"cmp"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/store"
)

// Phase is what the process is doing.
type Phase int

// The phases.
const (
	Starting Phase = iota
	Waiting        // as a standby, a replica or the leader of a recovery group
	Running
	SteppedDown // it has lost the active role
	Stopping
	Closing // the store is closed, so the mode of the stop is final
	Ended
)

// State is the state of the process. The zero value is that of a new process.
type State struct {
	Phase    Phase
	WaitedAs string // StatusStandby, StatusReplica or StatusLeader, once it has waited
	Served   bool   // the start was completed

	Mode       store.StopMode // of the stop; it can only become quicker
	Why        string         // who asked for Mode
	Signals    int            // that have asked for the stop
	Terminated bool           // SIGTERM has come, which begins a container's grace period
	Reconnect  bool           // the stop tells reconnectable clients to reconnect
	Restart    bool           // only a GroupRoleEnded has asked for the stop, so the process starts again
	Fault      error          // that caused the stop
}

// Event is something that may change the state.
type Event interface{ apply(State) State }

// The events.
type (
	// Wait says that the process waits for the active role, with this status.
	Wait struct{ As string }
	// Activated says that it has the active role.
	Activated struct{}
	// Started says that the start is complete. Applications may connect if the phase is then Running.
	Started struct{}
	// Stop is a request to end.
	Stop struct {
		Mode    store.StopMode
		Why     string // for the log: the name of a signal, or "a command"
		Signals int    // how many the process has received, if this request is one
	}
	// Reconnect asks the stop to send reconnectable clients away.
	Reconnect struct{}
	// Failure ends a process that cannot start or continue. It does not change a stop that has begun.
	Failure struct {
		Stop
		Err error
	}
	// RoleLost says that another instance may be active.
	RoleLost struct{}
	// GroupRoleEnded says that the group gives up the live role. Unlike RoleLost, it leaves time for an orderly stop.
	GroupRoleEnded struct{}
	// Closed says that the store is closed, or was never opened.
	Closed struct{}
	// Finished says that all parts have stopped.
	Finished struct{ Err error }
)

// Next returns the state after an event. An event that does not apply to the phase changes nothing.
func (s State) Next(e Event) State { return e.apply(s) }

func (e Wait) apply(s State) State {
	if s.Phase == Starting || s.Phase == Waiting {
		s.Phase, s.WaitedAs = Waiting, e.As
	}
	return s
}

func (Activated) apply(s State) State {
	if s.Phase == Waiting {
		s.Phase = Starting
	}
	return s
}

func (Started) apply(s State) State {
	if s.Phase == Starting {
		s.Phase, s.Served = Running, true
	}
	return s
}

func (e Stop) apply(s State) State {
	if s.Phase > Stopping {
		return s
	}
	if s.Phase != Stopping || e.Mode > s.Mode {
		s.Phase, s.Mode, s.Why = Stopping, e.Mode, e.Why
	}
	s.Restart, s.Signals = false, max(s.Signals, e.Signals)
	s.Terminated = s.Terminated || e.Why == syscall.SIGTERM.String()
	return s
}

func (Reconnect) apply(s State) State {
	s.Reconnect = true
	return s
}

func (e Failure) apply(s State) State {
	if s.Phase < Stopping {
		s = e.Stop.apply(s)
		s.Fault = e.Err
	}
	return s
}

func (RoleLost) apply(s State) State {
	if s.Phase < Stopping {
		s.Phase = SteppedDown
	}
	return s
}

func (GroupRoleEnded) apply(s State) State {
	if !s.Leaving() {
		s = Stop{Mode: store.Immediate, Why: "a change of the group's role"}.apply(s)
		s.Restart = true
	}
	return s
}

func (Closed) apply(s State) State {
	if s.Phase == Stopping {
		s.Phase = Closing
	}
	return s
}

func (e Finished) apply(s State) State {
	if s.Phase == Stopping || s.Phase == Closing {
		s.Phase, s.Fault = Ended, cmp.Or(s.Fault, e.Err)
	}
	return s
}

// Leaving reports whether the process is going to end or to restart.
func (s State) Leaving() bool { return s.Phase > Running }

// Settled reports whether the start has been completed or given up.
func (s State) Settled() bool { return s.Phase >= Running }

// StartAborted reports whether the start was given up.
func (s State) StartAborted() bool { return s.Leaving() && !s.Served }

// StartFailed reports whether it was given up because of an error.
func (s State) StartFailed() bool { return s.Fault != nil && !s.Served }

// Supervised reports whether a service manager should count the process as started. That includes a cancelled start: systemd
// would take an exit before READY=1 for a failure, and start the process again.
func (s State) Supervised() bool {
	return s.Served || s.WaitedAs != "" || s.Leaving() && s.Fault == nil
}

var (
	stoppingStatus = map[store.StopMode]string{store.Quiesce: StatusQuiescing, store.Immediate: StatusEndingNow, store.Preempt: StatusEndingHard}
	endedStatus    = map[store.StopMode]string{store.Quiesce: StatusEndedNormal, store.Immediate: StatusEndedNow, store.Preempt: StatusEndedHard}
)

// Status is what dspmq prints.
func (s State) Status() string {
	switch s.Phase {
	case Starting:
		return StatusStarting
	case Running:
		return StatusRunning
	case Waiting, SteppedDown:
		if s.Phase == SteppedDown && s.WaitedAs == StatusLeader {
			return StatusReplica
		}
		return cmp.Or(s.WaitedAs, StatusElsewhere)
	case Stopping, Closing:
		return stoppingStatus[s.Mode]
	}
	if s.Fault != nil {
		return StatusEndedCrashed
	}
	return endedStatus[s.Mode]
}
