package api

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
)

// Request describes a request message, and the wait for its reply. ReplyTo must name a local queue, or a model for one.
type Request struct {
	Queue string
	Descriptor
	ReplyProperties bool // in Message.Properties, instead of an MQRFH2
	WaitMillis      int64
}

// Request puts a request and receives its reply. It returns 0 if none came in time, and otherwise 1.
func (c *Client) Request(ctx context.Context, r Request, body []byte, receive Receiver) (int, error) {
	query := url.Values{"queue": {r.Queue}, "properties": {yesNo(r.ReplyProperties)}, "wait": {fmt.Sprint(r.WaitMillis)}}
	var frame bytes.Buffer
	_ = WriteFrame(&frame, body) // a buffer does not fail
	request := post(RequestPath, r.addTo(query), &frame)
	request.IfBroken = "the request may have been put"
	request.Close = true // or a release without this route would wait for the acknowledgement
	return c.receive(ctx, request, 0, true, receive)
}
