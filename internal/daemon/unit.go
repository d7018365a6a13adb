package daemon

import (
	"context"
	"os"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/systemd"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// unit tells systemd the state of the process.
type unit struct {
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

func newUnit(n notifier, life *lifecycle.Machine) *unit {
	u := &unit{notifier: n, life: life, loops: obs.NewGroup(context.Background(), new(zerolog.Nop()))}
	if n.addr != "" {
		u.loops.Go("watchdog", func(ctx context.Context) error { return n.watchdog(ctx, u.alive) })
		u.loops.Go("status", u.followStatus)
	}
	return u
}

// alive decides whether the watchdog is answered. It never cuts a recovery or a stop short, because both may take long.
func (u *unit) alive() bool {
	s, view := u.life.State(), u.view.Load()
	if s.Phase < lifecycle.Stopping && view != nil && view.alive != nil {
		return view.alive()
	}
	return s.Supervised()
}

func (u *unit) text() string {
	if view := u.view.Load(); view != nil {
		return statusText(view.status())
	}
	return u.life.State().Status()
}

// ready is called when the state has become Supervised, and when applications can connect.
func (u *unit) ready() {
	text := u.text()
	u.send("READY=1\n" + statusField(text) + "\nMAINPID=" + strconv.Itoa(os.Getpid()))
	u.told.Store(&text)
}

func (u *unit) followStatus(ctx context.Context) error {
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

// stopping ends the watchdog and the status updates.
func (u *unit) stopping() {
	u.once.Do(func() {
		u.loops.Stop()
		if s := u.life.State(); !s.StartFailed() {
			u.sendStopping(s.Status())
		}
	})
}

// ended sends the last status.
func (u *unit) ended(err error) {
	u.stopping()
	_ = u.loops.Wait() // neither loop fails
	text := u.life.Send(lifecycle.Finished{Err: err}).Status()
	if err != nil {
		text = systemd.FailedStatus + err.Error()
	}
	u.send(statusField(text))
}
