package qmgr

import (
	"encoding/binary"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// QueuedMessage is what a queue knows of a message without reading it.
type QueuedMessage struct {
	Token     mqi.Token
	Priority  uint8 // by which it is delivered
	Available bool  // a browse would find it
}

// EachMessage visits the messages in delivery order, including those in a unit of work, until visit returns false.
// It holds the queue's lock, so visit must be quick.
func (q *Queue) EachMessage(visit func(QueuedMessage) bool) {
	search := index.Search{Reader: new(index.Reader), Now: q.m.opt.Clock.Now().UnixMilli()}
	q.under(func() {
		q.msgs.Each(func(slot uint32, e index.Entry) bool {
			return visit(QueuedMessage{makeToken(q.qid, slot, e.Seq), e.Priority, q.msgs.Available(&search, slot)})
		})
	})
}

// HasMessage reports whether a message is still on the queue, even if a unit of work has got it.
func (q *Queue) HasMessage(token mqi.Token) (has bool) {
	q.under(func() { has = q.msgs.Holds(splitToken(token, q.qid)) })
	return has
}

// TokenNumbers returns the number of a token's queue, and that of its message there. Neither is reused before a restart.
func TokenNumbers(token mqi.Token) (queue uint32, message uint64) {
	return binary.BigEndian.Uint32(token[:]), binary.BigEndian.Uint64(token[8:])
}
