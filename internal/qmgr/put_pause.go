package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/putgate"
)

// NewPause returns a pause of the puts and publications of all connections, which has not begun. It does not hold back the queue
// manager's own messages, such as events and reports.
func (m *Manager) NewPause() *putgate.Pause {
	return m.conns.puts.NewPause(m.opt.Clock, func() (putters []*putgate.Putter) {
		for _, c := range m.conns.list() {
			putters = append(putters, &c.atGate)
		}
		return putters
	})
}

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

// endGated ends a call that may have passed the gate. Gathered publications count as a put in progress until their copies have been made.
func (c *Conn) endGated() {
	if len(c.gather.list) == 0 {
		c.m.conns.puts.Leave(&c.atGate)
	}
	c.verb.Unlock()
}
