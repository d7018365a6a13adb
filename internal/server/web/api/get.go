package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
)

// AckEvery is how many messages share an acknowledgement when more are at hand.
const AckEvery = 20

// Receiver takes a message, and the line of JSON that it came from. If it fails, the message stays on its queue.
type Receiver func(line []byte, m *Message) error

// GetRequest selects the messages of a queue.
type GetRequest struct {
	Queue, Appl string
	Browse      bool
	Properties  bool   // in Message.Properties, instead of an MQRFH2
	CorrelID    string // hexadecimal
	Count       int    // 0 for all
	WaitMillis  int64  // for each message
}

// Get gets or browses messages, and returns their number.
func (c *Client) Get(ctx context.Context, r GetRequest, receive Receiver) (int, error) {
	query := url.Values{"queue": {r.Queue}, "appl": {r.Appl}, "browse": {yesNo(r.Browse)}, "properties": {yesNo(r.Properties)},
		"correlationId": {r.CorrelID}}
	if r.WaitMillis != 0 {
		query.Set("wait", fmt.Sprint(r.WaitMillis))
	}
	n, _, err := c.receive(ctx, post(GetPath, query, nil), r.Count, !r.Browse, receive)
	return n, err
}

// SubscribeRequest describes a subscription.
type SubscribeRequest struct {
	Topic, Name, Selector, Appl string
	Durable                     bool
	Count                       int    // 0 for all
	WaitMillis                  *int64 // for each publication; nil is unlimited
}

// Subscribe receives publications, and returns their number.
func (c *Client) Subscribe(ctx context.Context, r SubscribeRequest, receive Receiver) (int, error) {
	query := url.Values{"topic": {r.Topic}, "name": {r.Name}, "selector": {r.Selector}, "appl": {r.Appl}, "durable": {yesNo(r.Durable)}}
	if r.WaitMillis != nil {
		query.Set("wait", fmt.Sprint(*r.WaitMillis))
	}
	n, _, err := c.receive(ctx, post(SubscribePath, query, nil), r.Count, true, receive)
	return n, err
}

// followedBy appends a pipe to the start of a body, which may be nil. Closing the result closes the pipe, so its writer never blocks.
func followedBy(start io.Reader, pipe *io.PipeReader) io.ReadCloser {
	if start == nil {
		return pipe
	}
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(start, pipe), pipe}
}

// receive reads a stream of messages. With remove it acknowledges those that were received, and only they leave the queue.
// It returns their number and the closed stream, if that began.
func (c *Client) receive(ctx context.Context, r adminsock.Request, count int, remove bool, receive Receiver) (int, *Lines, error) {
	if count > 0 {
		r.Query.Set("count", strconv.Itoa(count))
	}
	acks := io.Discard
	if !remove {
		r.IfBroken = adminsock.Unchanged
	} else {
		r.IfBroken = cmp.Or(r.IfBroken, "only messages that were printed have been removed, and the last of them may be delivered again")
		body, writer := io.Pipe()
		defer writer.Close()
		r.Query.Set("ack", "yes")
		r.Body, acks = followedBy(r.Body, body), writer
	}
	lines, err := c.openLines(ctx, r)
	if err != nil {
		return 0, nil, err
	}
	received, acknowledged := 0, 0
	acknowledge := func() {
		if acknowledged < received {
			acknowledged = received
			_, _ = fmt.Fprintln(acks, received) // if the queue manager has ended the stream, its last line says why
		}
	}
	lines.Idle = func() error { acknowledge(); return nil }
	err = lines.Each(func(line []byte) error {
		var m Message
		if err := json.Unmarshal(line, &m); err != nil {
			return err
		}
		if err := receive(line, &m); err != nil {
			acknowledge() // those before it
			return err
		}
		received++
		if received-acknowledged >= AckEvery {
			acknowledge()
		}
		return nil
	})
	return received, lines, err
}
