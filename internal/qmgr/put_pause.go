package qmgr

import (
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/putgate"
)

// NewPause returns a pause of the puts and publications of all connections, which has not begun. It does not hold back the queue
// manager's own messages, such as events and reports.
func (m *Manager) NewPause() *putgate.Pause { return m.conns.puts.NewPause(m.opt.Clock, pauseHost{m}) }

// longPause is the duration above which a pause is logged.
const longPause = time.Second

// pauseHost implements putgate.Host.
type pauseHost struct{ m *Manager }

func (h pauseHost) Putters() []*putgate.Putter {
	putters := []*putgate.Putter{&h.m.conns.owedPuts}
	for _, c := range h.m.conns.list() {
		putters = append(putters, &c.atGate)
	}
	return putters
}

func (h pauseHost) Describe(p *putgate.Putter) string {
	if p == &h.m.conns.owedPuts {
		return "the delivery of retained publications after an earlier apply"
	}
	for _, c := range h.m.conns.list() {
		if p != &c.atGate {
			continue
		}
		text := fmt.Sprintf("CONN(%X) APPLTAG(%s) USERID(%s)", c.id[len(c.id)-len(connID{}):], c.opt.ApplName, c.who.User)
		if c.opt.Channel != "" {
			text += fmt.Sprintf(" CHANNEL(%s) CONNAME(%s)", c.opt.Channel, c.opt.ConnName)
		}
		return text
	}
	return "a connection that has ended"
}

func (h pauseHost) Paused(d time.Duration) {
	if d > longPause {
		h.m.opt.Log.Warn().Msgf("all puts were paused for %v, while an apply changed routes", d.Round(time.Millisecond))
	}
}

// waitOutsideGate runs a wait for another party, such as a cluster's repository or the directory, so that it holds up no pause.
// It is called during an MQI call.
func (c *Conn) waitOutsideGate(wait func()) {
	if len(c.gather.list) > 0 { // they have matched their subscriptions already
		wait()
		return
	}
	c.m.conns.puts.StepOut(&c.atGate, wait)
}

// pausedSince reports whether a pause has begun since putgate.Gate.Pauses returned a number, so that a name must be resolved again.
func (c *Conn) pausedSince(pauses uint64) bool { return c.m.conns.puts.Pauses() != pauses }

// beginGated is begin for a call that routes a message or resolves a name. It waits for the end of a pause. Unless it fails, the caller
// must call endGated.
func (c *Conn) beginGated(op, object string) error {
	if err := c.begin(op, object); err != nil {
		return err
	}
	err := c.enterGate(op, object)
	if err != nil {
		c.verb.Unlock()
	}
	return err
}

// enterGate waits for the end of a pause. It fails if the connection breaks meanwhile.
func (c *Conn) enterGate(op, object string) error {
	admitted := c.m.conns.puts.Enter(&c.atGate, c.broken)
	if !admitted {
		return mqi.E(op, object, c.end)
	}
	return nil
}

// retains reports whether a unit of work, which may be nil, has a retained publication.
func (u *uow) retains() bool { return u != nil && len(u.retained) > 0 }

// gateCommit waits for the end of a pause if the work retains a publication, because its commit makes the copies for newer subscriptions.
// It fails if the connection breaks meanwhile. The caller's call has begun, and must end with endGated.
func (c *Conn) gateCommit(op string, retains bool) error {
	if !retains {
		return nil
	}
	return c.enterGate(op, c.m.opt.Name)
}

// endGated ends a call that may have passed the gate.
func (c *Conn) endGated() {
	c.leaveGate()
	c.verb.Unlock()
}

// leaveGate lets a pause begin. Gathered publications count as a put in progress until their copies have been made.
func (c *Conn) leaveGate() {
	if len(c.gather.list) == 0 {
		c.m.conns.puts.Leave(&c.atGate)
	}
}
