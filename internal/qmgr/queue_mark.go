package qmgr

import (
	"encoding/binary"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Mark returns CURDEPTH, and a token with which PutBefore tells those messages from later ones. It means nothing after a restart.
func (q *Queue) Mark() (depth int, mark mqi.Token) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.depthLocked(), makeToken(q.qid, 0, q.nextSeq)
}

// PutBefore reports whether the message with a token was put on the queue of a mark before that was taken.
func PutBefore(token, mark mqi.Token) bool {
	queue := store.QID(binary.BigEndian.Uint32(token[:]))
	_, put := splitToken(token, queue)
	_, next := splitToken(mark, queue)
	return put < next
}
