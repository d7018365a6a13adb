package mq

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/fap/wire"
)

// moveProbeTime limits the time spent on one address while looking for the target of a move.
const moveProbeTime = 3 * time.Second

// moveRequest is why a link ended when a uniform cluster moves the client. Its value identifies the target.
type moveRequest int32

func (moveRequest) Error() string {
	return "the queue manager moved the connection to balance its cluster"
}

// followMove connects to the queue manager that the last one named, if any, and reports whether it did. Only the
// configured addresses are tried.
func (c *Conn) followMove(ctx context.Context) bool {
	target, ok := errors.AsType[moveRequest](c.link.cause())
	if !ok {
		return false
	}
	all, _ := c.opt.candidates() // the ordinary attempt that follows reports the error
	for _, by := range all {
		for addr := range strings.SplitSeq(by.Addr, ",") {
			if by.bad == nil && c.connectIfTarget(ctx, &by.Options, strings.TrimSpace(addr), target) {
				return true
			}
		}
	}
	return false
}

func (c *Conn) connectIfTarget(ctx context.Context, o *Options, addr string, target moveRequest) bool {
	ctx, cancel := context.WithTimeout(ctx, moveProbeTime)
	defer cancel()
	if c.connectTo(ctx, o, addr) != nil {
		return false
	}
	if wire.MoveTarget(c.names.qmgr) == int32(target) {
		return true
	}
	_ = c.goodbye() // only keeps an error out of the queue manager's log
	c.link.close(errClosed)
	c.link.wait()
	return false
}
