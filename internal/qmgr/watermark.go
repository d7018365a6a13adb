package qmgr

import "github.com/qmgrd/qmgrd/internal/store"

// Watermark separates the messages that were put on a private queue before some moment from those put later, whatever their priority.
// An earlier message counts from the commit of its put until the commit of its get, so a backout does not change the result.
type Watermark struct {
	q    *Queue
	next store.Seq
}

// Watermark returns the mark for the present moment.
func (q *Queue) Watermark() Watermark {
	q.mu.Lock()
	defer q.mu.Unlock()
	return Watermark{q, q.nextSeq}
}

// Drained reports whether no earlier message is left.
func (w Watermark) Drained() bool {
	w.q.mu.Lock()
	defer w.q.mu.Unlock()
	for range w.q.msgs.Before(w.next) {
		return false
	}
	return true
}

// Remaining counts the earlier messages, and those among them that a get holds. It visits each of them with the queue locked.
func (w Watermark) Remaining() (messages, held int) {
	w.q.mu.Lock()
	defer w.q.mu.Unlock()
	for e := range w.q.msgs.Before(w.next) {
		messages++
		if e.Hidden() {
			held++
		}
	}
	return messages, held
}
