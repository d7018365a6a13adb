package api

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
)

// Lines is a reply with one JSON value on each line. Its last line says how it ended.
type Lines struct {
	// Idle is called before Each waits for more. It may be nil.
	Idle func() error

	header http.Header
	body   io.ReadCloser
	last   []byte // set by Each
}

func (c *Client) openLines(ctx context.Context, r adminsock.Request) (*Lines, error) {
	resp, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	return &Lines{header: resp.Header, body: resp.Body}, nil
}

// Each calls visit for every line but the last, and then closes the reply.
func (l *Lines) Each(visit func(line []byte) error) error {
	defer l.body.Close()
	in := bufio.NewReaderSize(l.body, 64<<10)
	for {
		if in.Buffered() == 0 && l.Idle != nil {
			if err := l.Idle(); err != nil {
				return err
			}
		}
		line, err := in.ReadBytes('\n')
		if adminsock.ClosedByPeer(err) {
			err = errors.New("the queue manager closed the connection")
		}
		if err != nil {
			return &Failure{Err: err}
		}
		if isLast, err := parseLastLine(line); isLast {
			l.last = line
			return err
		}
		if err := visit(line[:len(line)-1]); err != nil {
			return err
		}
	}
}

func parseLastLine(line []byte) (isLast bool, outcome error) {
	if !bytes.HasPrefix(line, []byte(`{"e`)) { // end or error: messages begin with messageId
		return false, nil
	}
	var last struct {
		End   *int
		Error *adminsock.Refusal
	}
	if json.Unmarshal(line, &last) != nil {
		return false, nil
	}
	if last.Error != nil {
		return true, newFailure(0, last.Error)
	}
	return last.End != nil, nil
}
