package piecewise

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// follow sends a request that belongs to the call, and passes a successful reply to read.
// It repeats the credentials for a gateway that wants them; the server does not.
func (c *caller) follow(ctx context.Context, step string, query url.Values, data []byte, read func(*http.Response) error) error {
	target := url.URL{Scheme: c.req.URL.Scheme, Host: c.req.URL.Host, Path: Path + step, RawQuery: query.Encode()}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, target.String(), nil)
	if err != nil {
		return err
	}
	r.Header = c.req.Header.Clone()
	r.Header.Set("Content-Type", "application/octet-stream")
	r.Header.Set(Header, follows)
	r.Header.Set(idHeader, c.callID())
	return c.deliver(r, data, func(resp *http.Response) error {
		defer resp.Body.Close()
		switch resp.StatusCode {
		case http.StatusOK:
			return read(resp)
		case http.StatusGone:
			return errGone
		case http.StatusConflict:
			return errDamaged
		}
		return GatewayError(resp.StatusCode)
	})
}

// callID returns the identifier of the call. A server that repeats nothing gives it in the first piece.
func (c *caller) callID() string {
	if c.run == "" {
		return c.id
	}
	return c.chosenID
}

// tell is follow for a request that has neither data nor a result.
func (c *caller) tell(ctx context.Context, step string) error {
	return c.follow(ctx, step, nil, nil, func(*http.Response) error { return nil })
}

// exchange sends one request, and passes its reply to read, which must close or keep the body. It fails if the reply does not begin
// within the limit, and each read of the reply fails after silenceTime.
func (c *caller) exchange(r *http.Request, data []byte, limit time.Duration, read func(*http.Response) error) error {
	ctx, cancel := context.WithCancelCause(r.Context())
	r = r.WithContext(ctx)
	setBody(r, data)
	timer := c.clock.AfterFunc(limit, func() { cancel(errSilent) })
	resp, err := c.base.RoundTrip(r)
	timer.Stop()
	if err != nil {
		cancel(nil)
		return err
	}
	resp.Request, resp.Body = r, &timedBody{resp.Body, timer, cancel}
	return read(resp)
}

type timedBody struct {
	io.ReadCloser
	timer  clock.Timer
	cancel context.CancelCauseFunc
}

func (b *timedBody) Read(p []byte) (int, error) {
	b.timer.Reset(silenceTime)
	defer b.timer.Stop()
	return b.ReadCloser.Read(p)
}

func (b *timedBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
