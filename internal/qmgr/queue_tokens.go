package qmgr

import (
	"encoding/binary"
	"iter"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/store"
)

// QueuedMessage is what a queue knows of a message without reading it.
type QueuedMessage struct {
	Token     mqi.Token
	Available bool // a browse would find it

	segmentOf *LogicalMessage // nil unless it is a segment
}

// LogicalMessage identifies the message that segments belong to.
type LogicalMessage struct {
	Group  mqi.ID
	Number int32
}

// walkSlice is how many messages Messages reads each time it holds the queue's lock.
const walkSlice = 1024

// Messages yields the messages in delivery order, including those in a unit of work. It leaves out those that are put after it
// has started, and holds no lock while it yields.
func (q *Queue) Messages() iter.Seq[QueuedMessage] {
	return func(yield func(QueuedMessage) bool) {
		var end store.Seq
		search := index.Search{Reader: new(index.Reader)}
		q.under(func() { end = q.nextSeq })
		defer q.under(func() { q.msgs.Forget(search.Reader) })
		var slice []QueuedMessage
		for more := true; more; more = len(slice) == walkSlice {
			slice, search.Now = slice[:0], q.m.opt.Clock.Now().UnixMilli()
			q.under(func() {
				q.msgs.Walk(search.Reader, end, walkSlice, func(slot uint32, e index.Entry) {
					message := QueuedMessage{Token: makeToken(q.qid, slot, e.Seq), Available: q.msgs.Available(&search, slot)}
					if part := q.msgs.PartAt(slot); part.Segment() {
						message.segmentOf = &LogicalMessage{part.Group, part.Seq}
					}
					slice = append(slice, message)
				})
			})
			for _, message := range slice {
				if !yield(message) {
					return
				}
			}
		}
	}
}

// Segments yields those of Messages that are segments, each with its logical message.
func (q *Queue) Segments() iter.Seq2[mqi.Token, LogicalMessage] {
	return func(yield func(mqi.Token, LogicalMessage) bool) {
		var hasParts bool
		q.under(func() { hasParts = q.msgs.HasParts() })
		if !hasParts {
			return
		}
		for message := range q.Messages() {
			if message.segmentOf != nil && !yield(message.Token, *message.segmentOf) {
				return
			}
		}
	}
}

// Sync makes Messages include what other members have done to a shared queue so far. It does nothing for a private queue.
func (q *Queue) Sync() error { return storeReason("MQGET", q.obj.Name, q.syncDepth()) }

// HasMessage reports whether a message is still on the queue, even if a unit of work has got it.
func (q *Queue) HasMessage(token mqi.Token) (has bool) {
	q.under(func() { has = q.msgs.Holds(splitToken(token, q.qid)) })
	return has
}

// TokenNumbers returns the number of a token's queue, and that of its message there. Neither is reused before a restart.
func TokenNumbers(token mqi.Token) (queue uint32, message uint64) {
	return binary.BigEndian.Uint32(token[:]), binary.BigEndian.Uint64(token[8:])
}
