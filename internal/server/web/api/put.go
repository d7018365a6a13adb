package api

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Descriptor describes each message of a put. The zero value is a text with the destination's defaults.
type Descriptor struct {
	Persistent *bool
	Priority   *int
	Expiry     int    // tenths of a second; 0 is unlimited
	CorrelID   string // hexadecimal
	ReplyTo    string // QUEUE or QUEUE@QMGR
	Binary     bool
	Properties []string // see proptext.ParseAssignments
}

func (d Descriptor) addTo(query url.Values) url.Values {
	if d.Persistent != nil {
		query.Set("persistent", yesNo(*d.Persistent))
	}
	if d.Priority != nil {
		query.Set("priority", strconv.Itoa(*d.Priority))
	}
	if d.Expiry != 0 {
		query.Set("expiry", strconv.Itoa(d.Expiry))
	}
	if d.Binary {
		query.Set("format", "none")
	}
	query.Set("correlid", d.CorrelID)
	query.Set("reply-to", d.ReplyTo)
	query["property"] = d.Properties
	return query
}

// PutRequest names the destination of messages.
type PutRequest struct {
	Queue, QMgr string
	Publish     bool // to Topic, in place of Queue
	Topic       string
	Retain      bool
	Appl        string
	Descriptor
}

// Put puts a message for each frame, and returns a line with the messageId of each that is committed.
func (c *Client) Put(ctx context.Context, r PutRequest, frames io.Reader) (*Lines, error) {
	path, query := PutPath, url.Values{"queue": {r.Queue}, "targetQmgr": {r.QMgr}}
	if r.Publish {
		path, query = PublishPath, url.Values{"topic": {r.Topic}, "retain": {yesNo(r.Retain)}}
	}
	query.Set("appl", r.Appl)
	return c.openLines(ctx, post(path, r.addTo(query), frames))
}

// WriteFrame writes the body of one message for Put.
func WriteFrame(w io.Writer, b []byte) error {
	var head [4]byte
	binary.BigEndian.PutUint32(head[:], uint32(len(b)))
	if _, err := w.Write(head[:]); err != nil {
		return err
	}
	_, err := w.Write(b)
	return err
}

// DeadLetter puts a message that appl got from queue on the dead-letter queue. It keeps the descriptor, except for the context.
func (c *Client) DeadLetter(ctx context.Context, appl, queue string, m *Message, reason int32) error {
	head := *m
	head.Body, head.BodyBase64, head.Properties = nil, nil, nil
	descriptor, _ := json.Marshal(head) // its types cannot fail
	reasonKey := "reason"
	if m.Persistence == mqi.MQPER_PERSISTENT {
		reasonKey = "persistentReason" // so that a release that ignores the descriptor refuses, instead of making the message nonpersistent
	}
	query := url.Values{"appl": {appl}, "queue": {queue}, reasonKey: {fmt.Sprint(reason)}, "descriptor": {string(descriptor)},
		"format": {m.Format}, "encoding": {fmt.Sprint(m.Encoding)}, "ccsid": {fmt.Sprint(m.CodedCharSetID)}}
	return c.call(ctx, post(UndeliverablePath, query, bytes.NewReader(m.Data())))
}

// DeadLetterAction is a line of the dead-letter handler's report.
type DeadLetterAction struct {
	Text    string `json:"text"`
	Outcome string `json:"outcome,omitempty"` // a dlq.Outcome
}

// HandleDeadLetters runs the dead-letter handler, and reports what it does with each message. It calls idle before it waits for more.
func (c *Client) HandleDeadLetters(ctx context.Context, queue string, rules io.Reader, report func(DeadLetterAction) error,
	idle func() error) error {
	lines, err := c.openLines(ctx, post(DeadLettersPath, url.Values{"queue": {queue}}, rules))
	if err != nil {
		return err
	}
	lines.Idle = idle
	return lines.Each(func(line []byte) error {
		var action DeadLetterAction
		if err := json.Unmarshal(line, &action); err != nil {
			return err
		}
		return report(action)
	})
}
