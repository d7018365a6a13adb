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
					slice = append(slice, QueuedMessage{makeToken(q.qid, slot, e.Seq), q.msgs.Available(&search, slot)})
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
