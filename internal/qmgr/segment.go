package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/mdcheck"
)

// Segments that the queue manager makes of a message that is too long for its queue (MQMF_SEGMENTATION_ALLOWED).

// segmentUnit is what the length of a segment made by the queue manager is a multiple of, but for the last.
const segmentUnit = 16

// piece is what one put puts: the message, or a segment of it.
type piece struct {
	head    *msghead.Head
	body    []byte
	reports []*report
}

// cutUp makes segments of at most limit bytes; 0 is for a message that fits.
func cutUp(head *msghead.Head, body []byte, limit int) []piece {
	limit -= limit % segmentUnit
	last := head.MD.MsgFlags&mdcheck.SegmentFlags != mqi.MQMF_SEGMENT // the message is no segment, or the last one
	out := make([]piece, 0, len(body)/limit+1)
	for at := 0; at < len(body); at += limit {
		end := min(at+limit, len(body))
		p := *head
		p.MD.Offset += int32(at)
		p.MD.MsgFlags = p.MD.MsgFlags&^mdcheck.SegmentFlags | mqi.MQMF_SEGMENT
		if last && end == len(body) {
			p.MD.MsgFlags |= mqi.MQMF_LAST_SEGMENT
		}
		if p.MD.MsgType != mqi.MQMT_REPORT || p.MD.OriginalLength < 0 {
			p.MD.OriginalLength = int32(end - at)
		}
		out = append(out, piece{head: &p, body: body[at:end:end]})
	}
	return out
}

// hasProps reports properties in an MQRFH2 of the message.
func hasProps(md *mqi.MD, body []byte) bool {
	if !hasHeader(md.Format) {
		return false
	}
	m := *md
	props, _, err := mqi.SplitProps(&m, body, false)
	return err == nil && len(props) > 0
}
