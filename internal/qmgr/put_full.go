package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// What a mover needs to know to decide whether it waits for a full queue.

// FailedPut describes the connection's last put, of a message with this length, for mover.Blockages.
func (c *Conn) FailedPut(to mover.Destination, why mqi.RC, length int) mover.FailedPut {
	failed := mover.FailedPut{To: to, Reason: why}
	switch {
	case !mover.Full(why):
	case c.awaitedCopy != nil:
		return *c.awaitedCopy
	case to.Topic == "":
		if r, rc := c.m.resolveTarget(to.QMgr, to.Queue); rc == 0 {
			r.withStreamingCopy(c.m, length).describeFull(&failed, length, c.work)
		}
	}
	return failed
}

// withStreamingCopy returns the queue that has refused a put to r: its STREAMQ if that must get a copy and r itself has space.
func (r *resolved) withStreamingCopy(m *Manager, length int) *resolved {
	if r.base == nil || r.base.Queue == nil {
		return r
	}
	q, refusal := r.base.Queue, mqi.RC(0)
	cfg := q.cfg.Load()
	q.under(func() { refusal = q.refusal(cfg, int64(length+maxStoredHeaders)) })
	if refusal == 0 && cfg.mustDup && cfg.streamQ != "" {
		if stream, rc := m.resolveTarget("", cfg.streamQ); rc == 0 {
			return stream
		}
	}
	return r
}

// maxStoredHeaders is more than the stored descriptor and a transmission header take.
const maxStoredHeaders = 4096

// describeFull adds the state of the queue that had no space for a message. work is the caller's unit of work, or nil.
func (r *resolved) describeFull(failed *mover.FailedPut, length int, work *uow) {
	if r.base == nil || r.base.Queue == nil {
		return
	}
	q, bytes := r.base.Queue, int64(length+maxStoredHeaders)
	cfg := q.cfg.Load()
	if bytes > cfg.maxBytes { // draining cannot help
		failed.Reason = mqi.MQRC_MSG_TOO_BIG_FOR_Q
	}
	if bytes > cfg.maxBytes || cfg.maxDepth == 0 {
		return
	}
	failed.CanDrain = true
	q.under(func() {
		failed.Removed = q.msgs.Removed()
		for i := 0; work != nil && i < len(work.puts); i++ {
			if put := &work.puts[i]; put.q == q && !put.cancelled {
				e := q.msgs.At(put.slot)
				failed.Uncommitted++
				bytes += e.Header.With(int(e.Size))
			}
		}
	})
	failed.UnitTooBig = failed.Uncommitted >= cfg.maxDepth || bytes > cfg.maxBytes
}

// refusingTransmissionQueue returns the transmission queue that had no space for a message to a remote queue, or "".
func (m *Manager) refusingTransmissionQueue(qmName, qName string, head *msghead.Head, body []byte, rc mqi.RC) string {
	if !mover.Full(rc) {
		return ""
	}
	t, unresolved := m.previewTarget(qmName, qName, head, body)
	if unresolved != 0 || !t.remote() {
		return ""
	}
	return t.q.obj.Name
}
