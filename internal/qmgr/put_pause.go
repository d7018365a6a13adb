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

// beginPut is begin for a call that puts a message. It waits for the end of a pause. Unless it fails, the caller must call endPut.
func (c *Conn) beginPut(op, object string) error {
	if err := c.begin(op, object); err != nil {
		return err
	}
	return c.passGate(op, object)
}

// passGate waits for the end of a pause during a call that has begun. If it fails, it has ended the call. Otherwise endPut must.
func (c *Conn) passGate(op, object string) error {
	admitted := c.m.conns.puts.Enter(&c.atGate, c.broken)
	if !admitted {
		c.verb.Unlock()
		return mqi.E(op, object, c.end)
	}
	return nil
}

// endPut ends the call. Gathered publications count as a put in progress until their copies have been made.
func (c *Conn) endPut() {
	if len(c.gather.list) == 0 {
		c.m.conns.puts.Leave(&c.atGate)
	}
	c.verb.Unlock()
}
