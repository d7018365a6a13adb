package messaging

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// httpPort uses the queue manager's HTTP routes.
type httpPort struct {
	e      *cli.Env
	client *api.Client
	queue  string // of the last request
}

func (p *httpPort) Put(r api.PutRequest, from source, ids io.Writer) (putCount, error) {
	p.queue = r.Queue
	body, writer := io.Pipe()
	defer body.Close()
	var sent atomic.Int64
	inputErr := make(chan error, 1)
	go func() {
		defer writer.Close() // an error of the input falls between two frames, so those before it are put
		frames := bufio.NewWriterSize(writer, 64<<10)
		inputErr <- from(func(message []byte) error {
			sent.Add(1)
			return api.WriteFrame(frames, message)
		}, frames.Flush)
	}()
	replies, err := p.client.Put(p.e.Ctx, r, body)
	if err != nil {
		body.Close()
		if link, ok := errors.AsType[*adminsock.LinkError](err); ok && link.Outcome != "" && sent.Load() > 0 {
			err = fmt.Errorf("%w: %s of the input", err, numbered(1, int(sent.Load())))
		}
		return putCount{}, err
	}
	var count putCount
	out := bufio.NewWriter(ids)
	replies.Idle = out.Flush
	err = replies.Each(func(line []byte) error {
		count.accepted++
		_, err := out.Write(append(line, '\n'))
		return err
	})
	err = cmp.Or(err, out.Flush())
	body.Close()
	if err == nil {
		err = <-inputErr
		if int64(count.accepted) != sent.Load() {
			err = errors.New("the queue manager did not receive all of the input; check any gateway in between")
		}
	}
	count.sent = int(sent.Load())
	return count, err
}

func (p *httpPort) Take(r api.GetRequest, to api.Receiver) (api.Taken, error) {
	p.queue = r.Queue
	return p.client.Get(p.e.Ctx, r, to)
}

func (p *httpPort) Request(r api.Request, body []byte, to api.Receiver) (replies int, kept string, err error) {
	p.queue = r.Queue
	return p.client.Request(p.e.Ctx, r, body, to)
}

func (p *httpPort) Close(result error) error {
	return withGrantAdvice(withOtherCase(p.e, p.client, p.queue, result))
}
