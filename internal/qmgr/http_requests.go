package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
)

// OpenHTTPRequests returns the only kind of handle through which a message gets onto objdef.HTTPRequestQueue. It is for HTTPREQ nodes,
// whose senders add credentials to whatever they find there. No interface offers it to applications.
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

// forgesHTTPRequest reports whether the message would reach the queue of HTTP requests by any other route.
func (t target) forgesHTTPRequest() bool {
	return !t.byHTTPNode && t.q.obj.Name == objdef.HTTPRequestQueue
}
