package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/flow/deploy"
)

// Export returns the definitions as a script.
func (c *Client) Export(ctx context.Context, o export.Options) (io.ReadCloser, error) {
	return c.open(ctx, get(ExportPath, url.Values{"all": {fmt.Sprint(o.All)}, "mq-only": {fmt.Sprint(o.MQOnly)},
		"export": {o.Export}, "type": {o.Type}, "name": {o.Name}, "format": {o.Format}}))
}

// Diff reports what scripts would change.
func (c *Client) Diff(ctx context.Context, scripts []diff.Script) (*diff.Report, error) {
	return inquire[*diff.Report](ctx, c, DiffPath, scripts)
}

// Drift compares the queue manager with a new one that has run the scripts.
func (c *Client) Drift(ctx context.Context, scripts []diff.Script) (*diff.Report, error) {
	return inquire[*diff.Report](ctx, c, DriftPath, scripts)
}

var errNoRestart = errors.New("the queue manager's release has no --restart or --no-restart; restart or upgrade the queue manager")

// Apply plans, checks or runs the commands that make the queue manager match scripts.
func (c *Client) Apply(ctx context.Context, request apply.Request) (*apply.Report, error) {
	send := inquire[*apply.Report]
	if request.Mode == apply.Run {
		send = postJSON[*apply.Report]
	}
	report, err := send(ctx, c, ApplyPath, request)
	if err != nil && strings.Contains(err.Error(), `unknown field "restart"`) {
		return nil, errNoRestart
	}
	return report, err
}

// Undo plans the commands that reverse recorded changes, and runs them if the request asks for that.
func (c *Client) Undo(ctx context.Context, request apply.UndoRequest) (*apply.Report, error) {
	send := inquire[*apply.Report]
	if request.Run {
		send = postJSON[*apply.Report]
	}
	report, err := send(ctx, c, UndoPath, request)
	if err == nil && request.Run && !report.Failed() && report.Done() < len(report.Plan) {
		return nil, errors.New("the queue manager's release can only print an undo; leave out --run, and pass the output to runmqsc")
	}
	if err == nil && request.Restart != apply.RestartUnnoticed && report.NotInEffect == nil {
		return nil, errNoRestart
	}
	return report, err
}

// Deploy replaces message flows.
func (c *Client) Deploy(ctx context.Context, request deploy.Request) (*deploy.Report, error) {
	return postJSON[*deploy.Report](ctx, c, DeployPath, request)
}

// UserFile is a password file that is kept in the store, because the queue manager is replicated.
type UserFile interface {
	Read() ([]byte, error)
	// Replace fails unless the file still has the old content.
	Replace(old, next []byte) error
}

// UsersChange is the body of POST /qmgrd/users.
type UsersChange struct {
	Old []byte `json:"old"`
	New []byte `json:"new"`
}

// Users returns the password file of a replicated queue manager.
func (c *Client) Users(ctx context.Context) ([]byte, error) {
	return fetch[[]byte](ctx, c, get(UsersPath, nil))
}

// ReplaceUsers replaces that file, unless it has changed since it was read.
func (c *Client) ReplaceUsers(ctx context.Context, change UsersChange) error {
	_, err := postJSON[[]byte](ctx, c, UsersPath, change)
	return err
}
