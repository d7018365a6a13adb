package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// OpenHTTPRequests returns the only kind of handle through which a new message gets onto objdef.HTTPRequestQueue. It is for HTTPREQ
// nodes, whose senders add credentials to whatever they find there. No interface offers it to applications.
func (c *Conn) OpenHTTPRequests(ctx context.Context, options int32) (Handle, error) {
	od := mqi.DefaultOD()
	od.ObjectName = objdef.HTTPRequestQueue
	if err := c.beginGated("MQOPEN", od.ObjectName); err != nil {
		return 0, err
	}
	defer c.endGated()
	h, err := c.open(ctx, "MQOPEN", &od, options)
	c.handleDone(statistics.Open, h, od.ObjectType, err)
	if err != nil {
		return 0, err
	}
	h.ofHTTPNode = true
	return h.num, nil
}

// DeadLetterHTTPRequest disposes of a failed request of an HTTPREQ node. It marks the dead letter, so that an operator can retry it.
func (c *Conn) DeadLetterHTTPRequest(request mover.Undelivered) (outcome mover.Outcome, err error) {
	err = c.putWithSerial(mover.Serial{Number: c.m.newSerial() | msghead.FailedRequest, Valid: true}, func() error {
		outcome, err = mover.DeadLetter(c, request)
		return err
	})
	return outcome, err
}

// refusesHTTPRequest reports whether a message would reach the queue of HTTP requests although it is neither from an HTTPREQ node, nor
// an operator's retry of a failed request. Only an operator's move keeps the mark of those, and it cannot change the data.
func (t target) refusesHTTPRequest(h *msghead.Head) bool {
	isRetry := h.Serial&msghead.FailedRequest != 0 && h.MD.Format == objdef.HTTPRequestFormat
	if isRetry && t.remote() { // the mark does not travel, so the other queue manager would refuse the request, and nobody could retry it
		return t.res.qName == objdef.HTTPRequestQueue
	}
	return !t.byHTTPNode && !isRetry && t.q.obj.Name == objdef.HTTPRequestQueue
}
