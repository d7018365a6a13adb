package client

import (
	"context"
	"errors"
	"math"
	"net/http/httptrace"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// moveProbeTime limits the time spent on one address while looking for the target of a move.
const moveProbeTime = 3 * time.Second

// moveRequest is why a link ended when a uniform cluster moves the client.
type moveRequest struct {
	target int32 // wire.MoveTarget, or 0 for any
	clean  bool  // no unit of work was open, and no call without a reply has had an effect
}

// movedCleanly reports whether the link has ended by a move that left nothing in doubt.
func (c *Conn) movedCleanly() bool {
	if c.Alive() {
		return false
	}
	move, _ := errors.AsType[moveRequest](c.Link.cause())
	return move.clean && !c.async
}

func (moveRequest) Error() string {
	return "the queue manager asked the client to reconnect"
}

// followMove connects to the queue manager that the last one named, if any, and reports whether it did. Only the
// configured addresses are tried.
func (c *Conn) followMove(ctx context.Context) bool {
	move, _ := errors.AsType[moveRequest](c.Link.cause())
	if move.target == 0 {
		return false
	}
	from, missed := c.names.qmgr, c.missedMoves
	c.missedMoves = 0            // looking for the target is no return
	all, _ := c.opt.candidates() // the ordinary attempt that follows reports the error
	for _, by := range all {
		for addr := range strings.SplitSeq(hostport.Normalize(by.Addr), ",") {
			if by.bad == nil && c.connectIfTarget(ctx, &by.Options, strings.TrimSpace(addr), move.target) {
				return true
			}
		}
	}
	c.movedFrom, c.missedMoves = from, min(missed, math.MaxUint8-1)+1
	return false
}

func (c *Conn) connectIfTarget(ctx context.Context, o *Options, addr string, target int32) bool {
	ctx, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	limit := time.AfterFunc(moveProbeTime, cancel)
	defer limit.Stop()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{ // package net calls these, so the limit leaves out the lookup
		DNSStart: func(httptrace.DNSStartInfo) { limit.Stop() },
		DNSDone:  func(httptrace.DNSDoneInfo) { limit.Reset(moveProbeTime) },
	})
	if c.connectTo(ctx, o, addr) != nil {
		return false
	}
	if wire.MoveTarget(c.names.qmgr) == target {
		return true
	}
	_ = c.goodbye() // only keeps an error out of the queue manager's log
	c.Link.close(errClosed)
	c.Link.wait()
	return false
}
