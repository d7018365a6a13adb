package mover

import (
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Stake says what is left to do with an undeliverable message that DEADQ does not take.
type Stake uint8

const (
	// CanWait means that the message stays where it is, or that its put is refused.
	CanWait Stake = iota
	// Expendable means that it is discarded, because MQ or an operator's setting allows that.
	Expendable
	// CannotWait means that it goes to the last resort, and is discarded if that is full.
	CannotWait
	// ForSession is CannotWait for a message of an MQTT session. All sessions together may use half of the last resort.
	ForSession
	// BlocksQueue means that it holds up a queue that others depend on, and goes to the last resort. If that is full, it stays
	// on its queue, unless it is nonpersistent and has a Drop.
	BlocksQueue
)

// Policy is what a mover knows about the ways out for an undeliverable message.
type Policy struct {
	Stake Stake
	// NoDeadQ and NoLastResort say why that queue must not be used, as with USEDLQ(NO). They are nil if it may.
	NoDeadQ, NoLastResort error
	// Drop is recorded if the message is discarded. If it is nil, the caller must count the discard.
	Drop *discard.Event
}

// Undelivered is a message that cannot go where it was meant to.
type Undelivered struct {
	MD     mqi.MD
	Data   []byte
	To     Destination
	Reason mqi.RC
	Policy

	// NoSyncpoint is for a message that is in no unit of work, and so cannot be backed out.
	NoSyncpoint bool
}

// Outcome says what has become of an undeliverable message. It is zero if its report options had it discarded.
type Outcome struct {
	Queue   string // where the dead letter is: DEADQ or the last resort
	Dropped error  // why no queue took the message, which is discarded
}

// Disposer is a connection that can dispose of an undeliverable message.
type Disposer interface {
	Dispose(Undelivered) (Outcome, error)
}

// DeadLetter sends the exception report that a message asks for, and disposes of the message as its report options and its policy
// direct. After an error the caller must keep the message, by backing out its get. That is also the result if u.Reason is not the
// message's fault.
func DeadLetter(c Disposer, u Undelivered) (Outcome, error) {
	if Classify(u.Reason).MustWait() && !u.NoSyncpoint {
		return Outcome{}, mqi.E("MQPUT", u.To.Name(), u.Reason)
	}
	u.MD.BackoutCount = 0
	return c.Dispose(u)
}
