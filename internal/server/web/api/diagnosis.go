package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/branches"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
)

// topLimit bounds an answer: that of some hundred thousand queues.
const topLimit = 256 << 20

// Top returns the current activity. It fetches only the queues that have changed since the last result.
func (c *Client) Top(ctx context.Context, last *Top) (*Top, error) {
	body, err := c.open(ctx, get(TopPath, url.Values{"known": {last.Sums}}))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var t Top
	if err := adminsock.Decode(io.LimitReader(body, topLimit), &t); err != nil {
		return nil, fmt.Errorf("queue manager %s: cannot read the reply: %w", c.QM, err)
	}
	t.Complete(last)
	return &t, nil
}

// Changes reads the change log.
func (c *Client) Changes(ctx context.Context, q changelog.Query) (changelog.Page, error) {
	query := url.Values{"object": {q.Object}, "limit": {fmt.Sprint(q.Limit)}, "since": {fmt.Sprint(max(q.Since.UnixMilli(), 0))}}
	return fetch[changelog.Page](ctx, c, get(ChangesPath, query))
}

// History searches the history of messages. query is in the form of history.ParseQuery.
func (c *Client) History(ctx context.Context, query url.Values) (history.Answer, error) {
	return fetch[history.Answer](ctx, c, get(HistoryPath, query))
}

// Depths returns the history of a queue's depth, or only that of TPCOUNT if the query names no queue.
func (c *Client) Depths(ctx context.Context, query url.Values) (history.Depths, error) {
	return fetch[history.Depths](ctx, c, get(DepthsPath, query))
}

// ErrorLog does what the reader's Read would do on the queue manager's machine.
func (c *Client) ErrorLog(ctx context.Context, r *obs.ErrorLogReader) error {
	query := url.Values{"since": {fmt.Sprint(max(r.Since.UnixMilli(), 0))}, "follow": {yesNo(r.Follow)}}
	lines, err := c.openLines(ctx, get(LogEntriesPath, query))
	if err != nil {
		return err
	}
	lines.Idle = r.Flush
	err = lines.Each(func(line []byte) error {
		var e obs.ErrorLogEntry
		if err := json.Unmarshal(line, &e); err != nil {
			return err
		}
		return r.Visit(e)
	})
	return cmp.Or(err, r.Flush())
}

// Trace returns a line for each trace.Event from now on. filter is in the form of trace.ParseFilter.
func (c *Client) Trace(ctx context.Context, filter url.Values) (*Lines, error) {
	return c.openLines(ctx, readOnly(post(TracePath, filter, nil)))
}

// ExplainRequest describes a put or a publication that is not to happen.
type ExplainRequest struct {
	Queue, QMgr, Topic string
	User               string // blank for the caller
	Size               uint
	Route              bool // also follow the message to other queue managers
	Wait               uint // seconds for that; 0 for the default
	Descriptor
}

// Explain says what a put would do, and why.
func (c *Client) Explain(ctx context.Context, r ExplainRequest) (*explain.Result, error) {
	query := url.Values{"queue": {r.Queue}, "qmgr": {r.QMgr}, "topic": {r.Topic}, "user": {r.User}, "size": {fmt.Sprint(r.Size)}}
	if r.Wait > 0 {
		query.Set("wait", fmt.Sprint(r.Wait))
	}
	if r.Route {
		return fetch[*explain.Result](ctx, c, post(ExplainPath, r.addTo(query), nil))
	}
	return fetch[*explain.Result](ctx, c, get(ExplainPath, r.addTo(query)))
}

// Route sends a trace-route message, and waits for its reports. Blank seconds mean the default.
func (c *Client) Route(ctx context.Context, to route.Target, seconds string) (route.Trace, error) {
	query := url.Values{"queue": {to.Queue}, "qmgr": {to.QMgr}, "topic": {to.Topic}, "wait": {seconds}}
	return fetch[route.Trace](ctx, c, post(RoutePath, query, nil))
}

// Network asks the queue managers around this one. Each has the given seconds to answer.
func (c *Client) Network(ctx context.Context, seconds int) (*netview.View, error) {
	return fetch[*netview.View](ctx, c, readOnly(post(NetworkPath, url.Values{"wait": {fmt.Sprint(seconds)}}, nil)))
}

// SecurityFindings lists the weaknesses of the configuration.
func (c *Client) SecurityFindings(ctx context.Context) ([]audit.Finding, error) {
	return fetch[[]audit.Finding](ctx, c, get(SecurityPath, nil))
}

// Branches counts one level of the topic tree.
func (c *Client) Branches(ctx context.Context, r branches.Request) (*branches.View, error) {
	query := url.Values{"sort": {r.Sort}, "match": {r.Match}, "limit": {fmt.Sprint(r.Limit)}}
	if !r.Root {
		query.Set("topic", r.Topic)
	}
	if r.Application != "" {
		query.Set("application", r.Application)
	}
	if r.KeptBy != "" {
		query.Set("keptBy", string(r.KeptBy))
	}
	if r.Unfolded {
		query.Set("unfold", "yes")
	}
	if r.Commands {
		query.Set("commands", "yes")
	}
	return fetch[*branches.View](ctx, c, get(BranchesPath, query))
}
