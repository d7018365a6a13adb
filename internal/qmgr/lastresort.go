package qmgr

import (
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// The last resort keeps the undeliverable messages that can neither wait nor go to DEADQ. Nobody may be reading it, so it has a bound
// that leaves disk and memory to the other queues. Each kind of message has a share, so that a flood of one cannot displace another.

// LastResortQueue is the name of the last resort.
const LastResortQueue = "SYSTEM.DEAD.LETTER.QUEUE"

const (
	lastResortBytes  = 1 << 30 // as MAXFSIZE counts them
	lastResortDisk   = 4       // it may take a quarter of the space for puts
	lastResortMemory = 1 << 10 // it may hold a message for so many bytes of the memory budget
	lastResortBodies = 8       // its nonpersistent messages may take an eighth of the memory budget
)

// Shares of the bound, in eighths. The persistent ones overlap: each is a level up to which that kind of message is accepted.
const (
	nonpersistentShare = 2
	sessionShare       = 4
	persistentShare    = 5
	blockingShare      = 6
)

var errLastResortFull = mqi.Wrap(opDeadLetter, LastResortQueue, mqi.MQRC_Q_FULL,
	errors.New("the queue has no more room for messages of this kind"))

// amount measures messages on a queue.
type amount struct {
	messages int64
	bytes    int64
}

func (a amount) eighths(n int64) amount { return amount{a.messages * n / 8, a.bytes * n / 8} }

func (dl *deadLetters) putOnLastResort(u *uow, d *undelivered) error {
	if d.NoLastResort != nil {
		return d.NoLastResort
	}
	t, rc := dl.m.targetOf(u, "", LastResortQueue, d.head, d.body)
	if rc != 0 {
		return mqi.E(opDeadLetter, LastResortQueue, rc)
	}
	if !dl.fitsLastResort(t.q, d) {
		return errLastResortFull
	}
	head, body := dl.deadLetter(d)
	rc = t.admit(fromLastResort, head, len(body), nil)
	if rc == 0 {
		rc = t.place(u, fromLastResort, head, body, 0)
	}
	if rc != 0 {
		return mqi.E(opDeadLetter, LastResortQueue, rc)
	}
	if u.dry == nil {
		dl.logLastResort(d)
	}
	return nil
}

// fitsLastResort reports whether the message is within its share of q.
func (dl *deadLetters) fitsLastResort(q *Queue, d *undelivered) bool {
	var all, nonpersistent amount
	q.under(func() {
		messages, bytes := q.msgs.Nonpersistent()
		all, nonpersistent = amount{int64(q.msgs.Len()), q.msgs.Bytes()}, amount{int64(messages), bytes}
	})
	used := nonpersistent
	if d.persistent() {
		used = amount{all.messages - nonpersistent.messages, all.bytes - nonpersistent.bytes}
	}
	share := lastResortShare(d, membudget.Limit(), dl.diskForLastResort(all.bytes))
	size := index.HeaderSizeOf(0).With(mqi.MQDLH_LENGTH_1 + len(d.body))
	return used.messages < share.messages && used.bytes+size <= share.bytes
}

// diskForLastResort returns how many bytes the last resort may have on disk, if it has used so many already.
func (dl *deadLetters) diskForLastResort(used int64) int64 {
	disk := dl.m.opt.Store.Stats()
	if disk.SpaceWarning == 0 { // the store has no disk
		return lastResortBytes
	}
	return min(int64(disk.SpaceForPuts)/lastResortDisk+used/lastResortDisk, lastResortBytes)
}

// lastResortShare returns how much the messages with d's persistence may amount to, for d to be accepted.
func lastResortShare(d *undelivered, memoryBudget, diskBytes int64) amount {
	bound := amount{memoryBudget / lastResortMemory, diskBytes}
	switch {
	case !d.persistent():
		share := bound.eighths(nonpersistentShare)
		share.bytes = min(share.bytes, memoryBudget/lastResortBodies)
		return share
	case d.Stake == mover.ForSession:
		return bound.eighths(sessionShare)
	case d.Stake == mover.BlocksQueue: // it is on the disk already, and only moves
		bound.bytes = lastResortBytes
		return bound.eighths(blockingShare)
	}
	return bound.eighths(persistentShare)
}

// logLastResort writes at most one entry a minute.
func (dl *deadLetters) logLastResort(d *undelivered) {
	now, last := dl.m.opt.Clock.Now().UnixNano(), dl.logged.Load()
	if last != 0 && now-last < int64(time.Minute) {
		return
	}
	dl.logged.Store(now)
	dl.m.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ9544W").Str("queue", d.to.Name()).Int32("rc", int32(d.reason)).
		Msgf("a message that cannot be delivered (%s) is kept on %s, because no DEADQ takes it. Retry or delete such messages before "+
			"that queue is full", d.reason.Name(), LastResortQueue)
}
