package tracer

import (
	"bytes"
	"sort"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// maxPadding limits the blanks of all trace messages that one hop sends.
const maxPadding = 16 << 20

// padded encodes a trace with a length that makes it take the path of a message of t.Size. It fails if there is no such length.
func (s *step) padded(t route.Trace, od *mqi.OD) (data []byte, ok bool) {
	group, isMember := s.m.Group().(interface{ Routing() xmitq.Group })
	if t.Size == 0 || s.md.ApplOriginData != AdministratorOrigin || !isMember {
		return t.Encode(), true
	}
	state, to := group.Routing(), s.m.TraceName(od.ObjectQMgrName, od.ObjectName).QMgrName
	if to == "" || to == s.m.Name() { // a cluster chooses, and may choose a member
		state.Member = func(string) bool { return true }
	}
	return pad(t.Encode(), t.Size+s.added, shortestForChannel(state, to), s.padding)
}

// shortestForChannel returns the least length at which a message for a queue manager does not use intra-group queuing.
func shortestForChannel(state xmitq.Group, to string) int {
	paths, _ := xmitq.Resolve(xmitq.Target{QMgr: to, XmitQ: "any"}, state) // only a target without an XmitQ fails
	md := mqi.DefaultMD()
	md.Version = mqi.MQMD_VERSION_1
	return sort.Search(route.MaxMessage, func(length int) bool {
		path, err := paths.Choose(xmitq.Shape{Len: length, MD: &md}, state)
		return err == nil && path.Kind == xmitq.Xmit
	})
}

// pad puts data on the same side of threshold as size. The blanks are taken from left. The result is at most route.MaxSize,
// which every release accepts.
func pad(data []byte, size, threshold int, left *int) (padded []byte, ok bool) {
	blanks := threshold - len(data)
	switch {
	case (size >= threshold) == (blanks <= 0):
		return data, true
	case size < threshold, threshold > route.MaxSize, blanks > *left:
		return nil, false
	}
	*left -= blanks
	return append(data, bytes.Repeat([]byte(" "), blanks)...), true
}
