package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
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

// ReplyQueueHeader names the permanent dynamic queue that was created for a reply.
const ReplyQueueHeader = "Qmgrd-Reply-Queue"

// Request puts a request and receives its reply. replies is 0 if none came in time, and otherwise 1.
// kept names a permanent dynamic queue that stays, because it has a message that was not received.
func (c *Client) Request(ctx context.Context, r Request, body []byte, to Receiver) (replies int, kept string, err error) {
	query := url.Values{"queue": {r.Queue}, "properties": {yesNo(r.ReplyProperties)}, "wait": {fmt.Sprint(r.WaitMillis)}}
	var frame bytes.Buffer
	_ = WriteFrame(&frame, body) // a buffer does not fail
	request := post(RequestPath, r.addTo(query), &frame)
	request.IfBroken = "the request may have been put"
	taken, lines, err := c.receive(ctx, request, true, to)
	if _, failed := errors.AsType[*Failure](err); failed || lines == nil {
		return taken.Received, "", err
	}
	if err != nil { // the receiver has failed
		return taken.Received, lines.header.Get(ReplyQueueHeader), err
	}
	var last struct{ Kept string }
	err = json.Unmarshal(lines.last, &last)
	return taken.Received, last.Kept, err
}
