package qmgr

import (
	"bytes"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// A route trace (dspmqrte) looks for obstacles, and tells its caller of them. So the ledger counts neither its refusals nor its expiry.
// A running trace still shows them. The name of its reply queue identifies it, so an application that names a queue in the same way
// keeps its own refusals and nonpersistent expiries out of the ledger too.

// The reasons for which a connection expects its calls to fail.
const (
	probingNothing int32 = iota
	probingName          // see Probe
	probingRoute         // see ProbeRoute
	probingAgain         // see TryAgain
)

// TryAgain runs a put that has failed before, so that its refusal raises no further event.
func (c *Conn) TryAgain(call func() mqi.RC) mqi.RC {
	c.probing.Store(probingAgain)
	defer c.probing.Store(probingNothing)
	return call()
}

// Probe runs a call whose caller has an alternative if the object does not exist, so that 2085 is not reported as a refusal.
func (c *Conn) Probe(call func() error) error {
	c.probing.Store(probingName)
	defer c.probing.Store(probingNothing)
	return call()
}

// ProbeRoute runs a call that is made for a route trace, so that it is not counted if it is refused.
func (c *Conn) ProbeRoute(call func() error) error {
	c.probing.Store(probingRoute)
	defer c.probing.Store(probingNothing)
	return call()
}

// isForRouteTrace reports whether a call on an object sends a route trace, or passes one of its reports on.
func (c *Conn) isForRouteTrace(opened string) bool {
	return c.probing.Load() == probingRoute || strings.HasPrefix(opened, xmitq.RouteTraceReplies)
}

// isRouteTrace reports whether a message is a route trace or one of its reports, with or without a transmission header.
func isRouteTrace(md *mqi.MD) bool {
	return md.Persistence != mqi.MQPER_PERSISTENT && strings.HasPrefix(md.ReplyToQ, xmitq.RouteTraceReplies)
}

// mayBeRouteTrace reports whether a message must be read when it expires, to ask isRouteTrace. It searches the encoded header, because a
// start decodes no texts.
func mayBeRouteTrace(h *msghead.Head, encoded []byte) bool {
	return h.Expire != 0 && h.MD.Persistence != mqi.MQPER_PERSISTENT && bytes.Contains(encoded, []byte(xmitq.RouteTraceReplies))
}
