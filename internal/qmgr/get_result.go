package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// What a get returns to its caller.

// moveOn moves the handle's place in logical order behind the message. It returns a warning when the message was not got in
// the order that was begun.
func (g *getting) moveOn(msg *readMsg, fits bool) mqi.RC {
	l := g.match.logical
	if l == nil {
		switch {
		case msg.warn != 0:
			return msg.warn
		case g.browse:
			return g.h.browseGroup.unfinished()
		case !g.h.getGroup.Inside():
			return 0
		}
		md := msg.head.MD
		md.Persistence = g.h.getGroup.pers // a get takes what is there
		return g.h.getGroup.astray(&md, g.inWork(msg.head.MD.Persistence == mqi.MQPER_PERSISTENT))
	}
	if !fits {
		return msg.warn
	}
	md := &msg.head.MD
	sync := g.inWork(md.Persistence == mqi.MQPER_PERSISTENT)
	if sync && !g.browse {
		g.c.begun().remember(l)
	}
	p := index.Part{Group: md.GroupID, Seq: md.MsgSeqNumber, Offset: md.Offset, Flags: md.MsgFlags, Size: int32(len(msg.body))}
	l.got(&p, md.Persistence, sync)
	return msg.warn
}

// fillResult fills what the caller gets.
func (g *getting) fillResult(f *found, msg *readMsg, out *shaped) ([]byte, int, error) {
	*g.md, g.c.gotSerial = out.md, msg.head.Serial
	if g.h.opts&mqi.MQOO_SAVE_ALL_CONTEXT != 0 && !g.tooSmall(len(out.data)) {
		g.h.saved = &savedContext{md: msg.head.MD, valid: !g.browse}
	}
	body, n := out.data, len(out.data)
	g.fillGMO(f, msg.head)
	if g.tooSmall(n) {
		if g.probes() {
			body, n = nil, 0
		} else if !g.c.has(getsWholeMessage) {
			body = body[:g.max]
		}
		g.returned(min(n, g.max))
		return body, n, mqi.Warn("MQGET", g.h.name, mqi.MQRC_TRUNCATED_MSG_FAILED)
	}
	out.keep()
	var rc mqi.RC
	if n > g.max {
		body, rc = body[:g.max], mqi.MQRC_TRUNCATED_MSG_ACCEPTED
	}
	if g.gmo.Options&mqi.MQGMO_CONVERT != 0 && len(body) > 0 {
		body, n, rc = g.convert(body, n)
	}
	g.returned(len(body))
	if rc != 0 {
		return body, n, mqi.Warn("MQGET", g.h.name, rc)
	}
	return body, n, nil
}

// convert is MQGMO_CONVERT of what the getter gets of a message of n bytes.
func (g *getting) convert(body []byte, n int) ([]byte, int, mqi.RC) {
	to := mqi.Coding{Encoding: g.wantEncoding, CCSID: g.wantCCSID}
	if g.gmo.Options&mqi.MQGMO_ACCEPT_TRUNCATED_MSG == 0 {
		out, rc := mqi.Convert(g.md, body, to, g.max)
		return out, len(out), rc
	}
	cut := n > len(body)
	out, length, rc := mqi.ConvertTruncated(g.md, body, to, g.max, cut)
	if !cut {
		n = length
	}
	return out, n, rc
}

// returned tells how many bytes the getter gets.
func (g *getting) returned(n int) {
	if g.gmo.Version >= 3 {
		g.gmo.ReturnedLength = int32(n)
	}
}

func (g *getting) fillGMO(f *found, head *msghead.Head) {
	gmo, flags := g.gmo, head.MD.MsgFlags
	gmo.ResolvedQName = g.q.obj.Name
	if gmo.Version >= 2 {
		gmo.GroupStatus, gmo.SegmentStatus, gmo.Segmentation = mqi.MQGS_NOT_IN_GROUP, mqi.MQSS_NOT_A_SEGMENT,
			mqi.MQSEG_INHIBITED
		switch {
		case flags&mqi.MQMF_LAST_MSG_IN_GROUP != 0:
			gmo.GroupStatus = mqi.MQGS_LAST_MSG_IN_GROUP
		case flags&mqi.MQMF_MSG_IN_GROUP != 0:
			gmo.GroupStatus = mqi.MQGS_MSG_IN_GROUP
		}
		switch {
		case flags&mqi.MQMF_LAST_SEGMENT != 0:
			gmo.SegmentStatus = mqi.MQSS_LAST_SEGMENT
		case flags&mqi.MQMF_SEGMENT != 0:
			gmo.SegmentStatus = mqi.MQSS_SEGMENT
		}
		if flags&mqi.MQMF_SEGMENTATION_ALLOWED != 0 {
			gmo.Segmentation = mqi.MQSEG_ALLOWED
		}
	}
	if gmo.Version >= 3 {
		gmo.MsgToken = makeToken(g.q.qid, f.slot, f.e.Seq)
	}
}
