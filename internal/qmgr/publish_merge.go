package qmgr

import (
	"bytes"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
)

// Subscribers get a publication with its topic merged into its MQRFH2, which costs more than the rest of a get. The
// result is the same for most copies, so the latest results are remembered.

const (
	mergedEntries = 256
	maxMergedBody = 8 << 10
)

// mergeInput is everything besides the data on which mqi.DeliverProps depends.
type mergeInput struct {
	control mqi.PropControl
	layout  dataLayout
}

// dataLayout holds the fields of a descriptor that describe the start of the data.
type dataLayout struct {
	format          string
	encoding, ccsid int32
}

func layoutOf(md *mqi.MD) dataLayout { return dataLayout{md.Format, md.Encoding, md.CodedCharSetID} }

// merged is one remembered result. It is immutable.
type merged struct {
	input       mergeInput
	props, body []byte
	layout      dataLayout
	data        []byte
}

// mergedCopies is indexed by a hash of MsgId, which the copies of a publication share.
type mergedCopies [mergedEntries]atomic.Pointer[merged]

// deliverProps gives out the data and properties that the getter asked for.
func (g *getting) deliverProps(out *shaped, head *msghead.Head, body []byte, control mqi.PropControl) {
	md := &out.md
	if g.parked == nil || control.Handle || md.PutApplType != mqi.MQAT_QMGR_PUBLISH || len(body)+len(head.Props) > maxMergedBody {
		out.data, out.props = mergeProps(md, head.Props, body, control)
		return
	}
	entry, input := &g.c.m.merged[msghead.HashID(&md.MsgID)%mergedEntries], mergeInput{control, layoutOf(md)}
	m := entry.Load()
	if m == nil || m.input != input || !bytes.Equal(m.props, head.Props) || !bytes.Equal(m.body, body) {
		m = &merged{input: input, props: bytes.Clone(head.Props), body: bytes.Clone(body)} // the body may be lent
		m.data, _ = mergeProps(md, m.props, m.body, control)
		m.layout = layoutOf(md)
		entry.Store(m)
	}
	out.data, md.Format, md.Encoding, md.CodedCharSetID = m.data, m.layout.format, m.layout.encoding, m.layout.ccsid
}

func mergeProps(md *mqi.MD, props, body []byte, control mqi.PropControl) ([]byte, []mqi.Property) {
	beside, err := mqi.DecodeProps(props)
	if err != nil {
		return body, nil
	}
	return mqi.DeliverProps(md, body, beside, control)
}
