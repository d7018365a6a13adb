package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// Each put gives its message a serial, which applications and channels can neither read nor set. Flows derive the Idempotency-Key of
// their calls from it, because different messages can have equal descriptors. Only a move keeps a serial.

// newSerial returns the next value of a 31-bit counter, which is never 0.
func (m *Manager) newSerial() uint32 {
	for {
		if serial := m.rt.serial.Add(1) &^ msghead.FailedRequest; serial != 0 {
			return serial
		}
	}
}

// LastSerial returns the serial of the message that the connection has last got or browsed.
func (c *Conn) LastSerial() mover.Serial {
	return mover.Serial{Number: c.gotSerial &^ msghead.FailedRequest, Valid: true}
}

// Move runs a function that puts or dead-letters one message, which keeps a serial. If that is not valid, the message gets a new one.
func (c *Conn) Move(serial mover.Serial, put func() error) error {
	serial.Number &^= msghead.FailedRequest
	return c.putWithSerial(serial, put)
}

func (c *Conn) putWithSerial(serial mover.Serial, put func() error) error {
	c.moved = serial
	defer func() { c.moved = mover.Serial{} }()
	return put()
}

// serialForPut returns the serial of the message that the connection is putting.
func (c *Conn) serialForPut() uint32 {
	switch {
	case c.onlyMoves:
		return c.gotSerial
	case c.moved.Valid:
		return c.moved.Number
	}
	return c.m.newSerial()
}

// serialOfCopies returns the serial that all copies of the publication share, so that their headers differ no more than without it.
func (p *publication) serialOfCopies() uint32 {
	if p.serial == 0 {
		p.serial = p.m.newSerial()
	}
	return p.serial
}
