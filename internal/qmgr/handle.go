package qmgr

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// Handle is an object handle (Hobj) of one connection. 0 is never given out.
type Handle int32

// handle is an open object.
type handle struct {
	num     Handle
	id      uint32 // unique in the manager, owner of browse locks
	conn    *Conn
	opts    int32 // as opened
	name    string
	objType int32
	res     *resolved
	queue   *Queue // where messages are put and got; nil when opened only to inquire or set
	input   bool
	browse  bool
	output  bool
	excl    bool
	creator bool // created the temporary dynamic queue
	forPut1 bool // it lasts for one MQPUT1
	first   bool // of the MQSUB that made the queue (Object.making)

	ofHTTPNode bool // see Conn.OpenHTTPRequests

	topic *topicHandle // MQOPEN of a topic; then queue is nil
	sub   *subHandle   // Hsub; then queue is nil

	shared *sharedHandle // from the first get of a shared queue

	sel     *selector.Selector  // selection string of the open
	scanned *index.SelectorScan // what sel has rejected; may be nil

	list    *distList // distribution list; then queue is nil
	warning error     // with which the open was completed

	lastGet atomic.Pointer[Wanted] // nil before the first get; see rememberGet

	changed  atomic.Bool // 2041 from now on
	consumer atomic.Bool // MQCB has given it one

	putGroup, getGroup, browseGroup groupPos // logical order; the connection's
	browsed, browseLogical          bool     // the last browse, and whether it was in logical order

	// What follows is touched under queue.mu, but for saved, which is the connection's.
	reader  index.Reader
	turn    uint64 // with keepsWaitTurn: Queue.served when a wait last ended with a message
	waiters []*waiter
	saved   *savedContext
}

// savedContext is the context of the last message got through a SAVE_ALL_CONTEXT handle.
type savedContext struct {
	md    mqi.MD
	valid bool
}

// check says whether the handle still leads where it did.
func (h *handle) check() mqi.RC {
	if h.changed.Load() {
		return mqi.MQRC_OBJECT_CHANGED
	}
	return 0
}

// endWaits ends the get that waits by this handle.
func (h *handle) endWaits(rc mqi.RC) {
	if h.queue == nil || !h.input && !h.browse {
		return
	}
	q := h.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	q.wait.endOf(h, waitResult{rc: rc})
}

// attach counts the handle on its queue; the reason code says why it cannot be. first means: the only one for input.
func (q *Queue) attach(h *handle) (first bool, rc mqi.RC) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.dead || q.obj.deleting.Load() || q.obj.making.Load() && !h.first {
		return false, mqi.MQRC_UNKNOWN_OBJECT_NAME
	}
	if q.damaged {
		return false, mqi.MQRC_OBJECT_DAMAGED
	}
	q.use()
	h.reader.ID, h.reader.Cooperates = h.id, h.cooperates()
	if h.input {
		if q.excl || h.excl && q.in > 0 {
			return false, mqi.MQRC_OBJECT_IN_USE
		}
		q.in++
		q.excl = h.excl
	}
	if h.output {
		q.out++
	}
	if h.sel != nil {
		q.selectors++
		q.selective.Store(true)
	}
	if q.handles == nil {
		q.handles = map[*handle]struct{}{}
	}
	q.handles[h] = struct{}{}
	return h.input && q.in == 1, 0
}

// detach forgets the handle with its cursor, lock and marks.
func (q *Queue) detach(h *handle) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, there := q.handles[h]; !there {
		return
	}
	delete(q.handles, h)
	q.wait.endOf(h, waitResult{rc: mqi.MQRC_HOBJ_ERROR})
	if h.input {
		q.in--
		q.excl = false
	}
	if h.output {
		q.out--
	}
	if h.sel != nil {
		q.selectors--
	}
	q.unlock(h)
	q.msgs.Forget(&h.reader)
	if h.cooperates() && !q.hasCooperatingHandle() {
		q.msgs.UnmarkAllCoop()
	}
}
