// Package notify sends systemd the daemon's readiness, status line and watchdog answers. A Unit holds the socket's address and the
// last status that it sent. Only the daemon calls it.
package notify

import (
	"context"
	"errors"
	"os"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/systemd"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Unit tells systemd the state of the process.
type Unit struct {
	notifier
	life  *lifecycle.Machine
	loops *obs.Group
	view  atomic.Pointer[unitView] // nil until the process has its directory
	told  atomic.Pointer[string]   // the last status text; nil before READY=1
	once  sync.Once
}

// unitView is what the state alone does not show.
type unitView struct {
	status func() api.Status
	alive  func() bool // nil until the queue manager runs
}

// New starts to follow the state. An embedded queue manager sends nothing, because systemd's variables belong to its host program.
func New(life *lifecycle.Machine, clk clock.Clock, embedded bool) *Unit {
	var n notifier
	if !embedded {
		n = newNotifier(clk)
	}
	u := &Unit{notifier: n, life: life, loops: obs.NewGroup(context.Background(), new(zerolog.Nop()))}
	if n.addr != "" {
		u.loops.Go("watchdog", func(ctx context.Context) error { return n.watchdog(ctx, u.alive) })
		u.loops.Go("status", u.followStatus)
	}
	return u
}

// Follow sets the sources of the status line and of the watchdog's answer. alive is nil until the queue manager runs.
func (u *Unit) Follow(status func() api.Status, alive func() bool) {
	u.view.Store(&unitView{status: status, alive: alive})
}

// alive decides whether the watchdog is answered. It never cuts a recovery or a stop short, because both may take long.
func (u *Unit) alive() bool {
	s, view := u.life.State(), u.view.Load()
	if s.Phase < lifecycle.Stopping && view != nil && view.alive != nil {
		return view.alive()
	}
	return s.Supervised()
}

func (u *Unit) text() string {
	if view := u.view.Load(); view != nil {
		return statusText(view.status())
	}
	return u.life.State().Status()
}

// Ready is called when the state has become Supervised, and when applications can connect.
func (u *Unit) Ready() {
	text := u.text()
	u.send("READY=1\n" + statusField(text) + "\nMAINPID=" + strconv.Itoa(os.Getpid()))
	u.told.Store(&text)
}

func (u *Unit) followStatus(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-u.clk.After(statusInterval):
		}
		told := u.told.Load()
		if told == nil {
			continue
		}
		if text := u.text(); text != *told {
			u.send(statusField(text))
			u.told.Store(&text)
		}
	}
}

// Stopping ends the watchdog and the status updates.
func (u *Unit) Stopping() {
	u.once.Do(func() {
		u.loops.Stop()
		if s := u.life.State(); !s.StartFailed() {
			u.Exiting(s.Status())
		}
	})
}

// Ended sends the last status.
func (u *Unit) Ended(err error) {
	u.Stopping()
	_ = u.loops.Wait() // neither loop fails
	text := u.life.Send(lifecycle.Finished{Err: err}).Status()
	if errors.Is(err, qmdir.ErrRunning) {
		u.send("ERRNO=" + systemd.BusyErrno)
	}
	if err != nil {
		text = systemd.FailedStatus + err.Error()
	}
	u.send(statusField(text))
}
