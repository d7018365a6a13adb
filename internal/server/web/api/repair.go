package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Filter selects the messages that match all of its members that are set.
type Filter struct {
	MsgID    string `json:"messageId,omitempty"`     // hexadecimal
	CorrelID string `json:"correlationId,omitempty"` // likewise
	Selector string `json:"selector,omitempty"`

	Text        string `json:"text,omitempty"`        // in any case
	Reason      int32  `json:"reason,omitempty"`      // of a dead letter
	Destination string `json:"destination,omitempty"` // in an MQDLH or MQXQH: QUEUE, QUEUE@QMGR or @QMGR. QUEUE may end in *
}

// ReadsData reports whether the filter looks into messages, which MQGET cannot do.
func (f Filter) ReadsData() bool { return f.Text != "" || f.Reason != 0 || f.Destination != "" }

// SelectsRefused reports whether the filter lets a retry deliver dead letters that were refused for lack of authority,
// or HTTP requests that may have taken effect.
func (f Filter) SelectsRefused() bool {
	return f.MsgID != "" || f.Reason == mqi.MQRC_NOT_AUTHORIZED || f.Reason == mqi.MQRC_OUTCOME_PENDING
}

// Totals is the progress of an action on messages. In the last one, each selected message is done, failed, held, gone or untried.
type Totals struct {
	Examined int    `json:"examined"`
	Done     int    `json:"done"`
	Failed   int    `json:"failed"`
	Problem  string `json:"problem,omitempty"` // why the last of them failed
	Held     int    `json:"held"`              // an application had got them in a unit of work, or locked them
	Gone     int    `json:"gone"`              // they had left the queue
	Untried  int    `json:"untried"`           // the action had ended at a failure or a limit

	Causes []Cause `json:"causes,omitempty"` // of the failures: the first MaxCauses that differ

	Mark        string            `json:"mark,omitempty"`        // the messages that a count has found
	DeadLetters []DeadLetterCount `json:"deadLetters,omitempty"` // among those, the largest group first
}

// MaxCauses limits Totals.Causes.
const MaxCauses = 10

// Cause is the number of messages that failed in one way.
type Cause struct {
	Problem string `json:"problem"`
	Count   int    `json:"count"`
}

// Fail counts n messages that failed with err.
func (t *Totals) Fail(n int, err error) {
	t.Failed, t.Problem = t.Failed+n, err.Error()
	switch i := slices.IndexFunc(t.Causes, func(c Cause) bool { return c.Problem == t.Problem }); {
	case i >= 0:
		t.Causes[i].Count += n
	case n > 0 && len(t.Causes) < MaxCauses:
		t.Causes = append(t.Causes, Cause{t.Problem, n})
	}
}

// DeadLetterCount is the number of dead letters with one reason and destination.
type DeadLetterCount struct {
	Reason int32  `json:"reason"`
	Queue  string `json:"queue"`
	QMgr   string `json:"qmgr"`
	Count  int    `json:"count"`
}

// ApplRepair is the application name of qmgrd messages.
const ApplRepair = "qmgrd messages"

// CountMessages counts and marks the messages that match a filter.
func (c *Client) CountMessages(ctx context.Context, queue string, f Filter) (Totals, error) {
	totals, err := c.selectMessages(ctx, "count", url.Values{"queue": {queue}}, struct {
		All         bool `json:"all"`
		DeadLetters bool `json:"deadLetters"`
		Filter
	}{true, true, f})
	if err != nil {
		return Totals{}, err
	}
	return *totals, nil
}

// Repair is an action on the messages that CountMessages has marked.
type Repair struct {
	Action      string // move, retry or delete
	Queue, Mark string
	To          string // the destination of a move, or of a retry in place of those in the dead-letter headers
	Refused     bool   // the filter of the count SelectsRefused
	DryRun      bool   // only opens the queues, and reports the failures that this shows
}

// Repair runs an action. With an error, the totals are the last that the queue manager has reported, or nil if it did not begin.
func (c *Client) Repair(ctx context.Context, r Repair) (*Totals, error) {
	selection := map[string]any{"all": true, "before": r.Mark, "to": r.To}
	if r.DryRun {
		selection["dryRun"] = true
	}
	query := url.Values{"queue": {r.Queue}}
	if r.Refused {
		query.Set("refused", "yes")
	}
	totals, err := c.selectMessages(ctx, r.Action, query, selection)
	if err != nil && strings.Contains(err.Error(), "a move, and only a move") { // release 0.10.0 refuses the destination of a retry
		err = orOlderRelease(err, "MQWB9104E")
	}
	return totals, err
}

func (c *Client) selectMessages(ctx context.Context, action string, query url.Values, selection any) (*Totals, error) {
	body, err := json.Marshal(selection)
	if err != nil {
		return nil, err
	}
	query.Set("appl", ApplRepair)
	r := post(MessagesPath+"/"+action, query, bytes.NewReader(body))
	r.ContentType = "application/json"
	if action == "count" {
		r = readOnly(r)
	}
	lines, err := c.openLines(ctx, r)
	if err != nil {
		return nil, err
	}
	last := new(Totals)
	return last, lines.Each(func(line []byte) error { return json.Unmarshal(line, last) })
}
