package fap

import (
	"context"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

const (
	// stopGrace is how long a client has to disconnect after a quiesced STOP CHANNEL or endmqm.
	stopGrace = 3 * time.Second
	// unitGrace is how long it has if it is in a unit of work.
	unitGrace = 10 * time.Second
	// stopLimit is how long a call or a reply in progress may delay the stop beyond that.
	stopLimit = time.Minute
	// stopWait is how long AwaitStopped waits.
	stopWait = unitGrace + 5*time.Second
)

// Dismiss disconnects every client that stays beyond its grace period, including those that connect later. It does not wait.
func (s *Server) Dismiss() {
	s.dismissing.Store(true)
	s.dismiss(slices.DeleteFunc(s.allSockets(), func(k *socket) bool { return !k.connected.Load() })...)
}

// dismiss starts the grace period of clients, unless it has begun.
func (s *Server) dismiss(sockets ...*socket) {
	var fresh []*socket
	for _, k := range sockets {
		if k.dismissed.CompareAndSwap(false, true) {
			fresh = append(fresh, k)
		}
	}
	start := s.opt.Clock.Now()
	disconnect := func(k *socket) { k.disconnectAfterGrace(start) }
	if !membudget.Short() {
		asideEach(fresh, "stop", disconnect)
		return
	}
	// Only some run at once now, so those that may stay longer must not come first.
	s.opt.Clock.AfterFunc(stopGrace, func() { asideEach(unitsOfWorkLast(fresh), "stop", disconnect) })
}

func unitsOfWorkLast(sockets []*socket) []*socket {
	var first, last []*socket
	for _, k := range sockets {
		if inUnit, _ := k.ties(); inUnit {
			last = append(last, k)
		} else {
			first = append(first, k)
		}
	}
	return append(first, last...)
}

// disconnectAfterGrace closes the socket between calls, as a move does, so that no reply with a message is cut off.
func (k *socket) disconnectAfterGrace(start time.Time) {
	clk := k.s.opt.Clock
	for tried := false; ; tried = true { // one that has waited for its turn gets an attempt, however late
		elapsed := clk.Now().Sub(start)
		if tried && elapsed >= unitGrace+stopLimit {
			k.cancel(errStopped)
			return
		}
		if elapsed >= stopGrace && (&move{k: k, forced: true, stopping: true, unitsUntil: start.Add(unitGrace)}).run() {
			return
		}
		select {
		case <-clk.After(idlePoll):
		case <-k.ctx.Done():
			return
		}
	}
}

// AwaitStopped waits, for at most stopWait, until the matching instances that were told to stop have ended.
func (s *Server) AwaitStopped(ctx context.Context, match func(*Instance) bool) {
	ctx, cancel := context.WithTimeout(ctx, stopWait)
	defer cancel()
	all, _ := s.matching(match, false)
	for _, k := range all {
		if k.stopping.Load() {
			select {
			case <-k.ended:
			case <-ctx.Done():
			}
		}
	}
}
