package qmgr

import (
	"bytes"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// The counts and the trace tell which path a message for another member of the group takes.

// remoteQMgrOffset is the place of RemoteQMgrName in an MQXQH.
const remoteQMgrOffset = 8 + mqi.MQ_Q_NAME_LENGTH

// rememberChannelPath is called for each put to a private queue.
func (p *putRef) rememberChannelPath(md *mqi.MD, body []byte) {
	group := p.q.m.opt.Sharing
	if group == nil || md.Format != mqi.MQFMT_XMIT_Q_HEADER || len(body) < mqi.MQXQH_CURRENT_LENGTH {
		return
	}
	target := bytes.TrimRight(body[remoteQMgrOffset:][:mqi.MQ_Q_MGR_NAME_LENGTH], " \x00")
	if p.q.obj.Def().Get("USAGE") == "XMITQ" && group.PutForChannel(string(target)) {
		p.record = p.record.WithPath(backend.PathChannel)
	}
}

// tracePaths names the path of the intra-group messages that the group has committed.
func (w *sharedWork) tracePaths() {
	path := backend.PathEtcd
	if w.direct {
		path = backend.PathDirect
	}
	for i, p := range w.unit.Puts {
		if p.Queue == xmitq.IGQQueue {
			w.targets[i].record = w.targets[i].record.WithPath(path)
		}
	}
}

// passedDirectly drops an uncommitted put that its target has taken, and counts it as a put and a get.
func (s *sharedIndex) passedDirectly(id string) {
	put := s.uncommitted[s.slots[id]]
	head, size := msghead.Head{PutNanos: put.putNanos}, put.body.Len()
	if put.summary.Persistent {
		head.MD.Persistence = mqi.MQPER_PERSISTENT
	}
	if s.dropUncommitted(id) {
		s.q.passed(s.q.m.opt.Clock.Now(), &head, size)
	}
}
