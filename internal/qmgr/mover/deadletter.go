package mover

import (
	"cmp"
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// DeadLetterer is a connection that can put on the dead-letter queue.
type DeadLetterer interface {
	Undeliverable(ctx context.Context, md *mqi.MD, data []byte, queue, qmgr string, why mqi.RC, syncpoint bool) error
	SetAside(md *mqi.MD, data []byte, queue string, why mqi.RC) (dlq string, err error)
	DiscardOnCommit(discard.Event)
}

// Undelivered is a message that cannot go where it was meant to.
type Undelivered struct {
	MD     mqi.MD
	Data   []byte
	To     Destination
	Reason mqi.RC

	// NoSyncpoint is for a message that is in no unit of work, and so cannot be backed out.
	NoSyncpoint bool
	// SystemQueue says that the message would block To.Queue, which the queue manager needs. Without a usable DEADQ a
	// persistent one then goes to SYSTEM.DEAD.LETTER.QUEUE.
	SystemQueue bool
	// Drop, if it is set, is recorded when a nonpersistent message cannot be dead-lettered and is discarded instead.
	Drop *discard.Event
}

// Outcome says what DeadLetter has done.
type Outcome struct {
	Queue   string // with SystemQueue: the dead-letter queue that was used
	Dropped error  // why the message was discarded, or nil
}

// DeadLetter sends the exception report that a message asks for, and puts the message on the dead-letter queue unless its
// report options ask for it to be discarded. After an error the caller must keep the message, by backing out its get.
// That is also the result if u.Reason is not the message's fault.
func DeadLetter(ctx context.Context, c DeadLetterer, u Undelivered) (o Outcome, err error) {
	name := cmp.Or(u.To.Topic, u.To.Queue)
	if Classify(u.Reason).MustWait() && !u.NoSyncpoint {
		return o, mqi.E("MQPUT", name, u.Reason)
	}
	u.MD.BackoutCount = 0
	if u.SystemQueue {
		o.Queue, err = c.SetAside(&u.MD, u.Data, name, u.Reason)
	} else {
		err = c.Undeliverable(ctx, &u.MD, u.Data, name, u.To.QMgr, u.Reason, !u.NoSyncpoint)
	}
	if err == nil || u.Drop == nil || u.MD.Persistence == mqi.MQPER_PERSISTENT || ClassOf(err).MustWait() {
		return o, err
	}
	event := *u.Drop
	event.Count = 1
	event.Detail = cmp.Or(event.Detail, fmt.Sprintf("queue %s refused a message with %s, and it cannot be dead-lettered: %v", name, u.Reason.Name(), err))
	c.DiscardOnCommit(event)
	return Outcome{Dropped: err}, nil
}
