package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

var errCannotStop = errors.New("does not support --stop-on-error; upgrade it, or connect with -c")

// checkCanStop sends an empty script first, because a queue manager that does not know the option would run all commands.
func (d *door) checkCanStop(ctx context.Context) error {
	resp, err := d.client.Do(ctx, adminsock.Request{Method: http.MethodPost, Path: adminsock.MQSCPath(d.qmgr),
		ContentType: "text/plain; charset=utf-8", Body: io.NopCloser(strings.NewReader("\n"))})
	if err != nil {
		return because(ctx, refusedLogin(err))
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return refusal(resp)
	}
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return because(ctx, err)
	}
	if resp.Trailer.Get(mqsc.TrailerStoppedAt) == "" {
		return fmt.Errorf("queue manager %s %w", d.qmgr, errCannotStop)
	}
	return nil
}
