package piecewise

import (
	"context"
	"io"
	"net/http"
	"net/url"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// follow sends a request that belongs to the call. It repeats the credentials for a gateway that wants them; the server does not.
func (c *caller) follow(ctx context.Context, step string, query url.Values, data []byte) (*http.Response, error) {
	target := url.URL{Scheme: c.req.URL.Scheme, Host: c.req.URL.Host, Path: Path + step, RawQuery: query.Encode()}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, target.String(), nil)
	if err != nil {
		return nil, err
	}
	r.Header = c.req.Header.Clone()
	r.Header.Set("Content-Type", "application/octet-stream")
	r.Header.Set(Header, follows)
	r.Header.Set(idHeader, c.id)
	setBody(r, data)
	resp, err := c.exchange(r)
	if err != nil || resp.StatusCode == http.StatusOK {
		return resp, err
	}
	resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusGone:
		return nil, errGone
	case http.StatusConflict:
		return nil, errDamaged
	}
	return nil, GatewayError(resp.StatusCode)
}

// tell is follow for a reply without a body.
func (c *caller) tell(ctx context.Context, step string, query url.Values, data []byte) (http.Header, error) {
	resp, err := c.follow(ctx, step, query, data)
	if err != nil {
		return nil, err
	}
	return resp.Header, resp.Body.Close()
}

// exchange sends one request. It fails if the reply does not begin in time, and so does each read of the reply.
func (c *caller) exchange(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	timer := c.clock.AfterFunc(silenceTime, func() { cancel(errSilent) })
	resp, err := c.base.RoundTrip(r.WithContext(ctx))
	timer.Stop()
	if err != nil {
		cancel(nil)
		return nil, err
	}
	resp.Body = &timedBody{resp.Body, timer, cancel}
	return resp, nil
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
