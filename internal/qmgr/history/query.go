package history

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

const (
	// DefaultLimit and MaxLimit are numbers of events in an answer.
	DefaultLimit = 1000
	MaxLimit     = 10000
	// MaxFollowed is the number of messages in one story.
	MaxFollowed = 200
	// MaxAnswerBytes bounds the memory of an answer and its JSON, of which an event takes at least EventBytes.
	MaxAnswerBytes = 64 << 20
	EventBytes     = 2 << 10
)

// Query selects the events that meet all of its conditions.
type Query struct {
	// MsgIDs selects these messages and those that follow from them: their replies and reports, and what a flow has put for them.
	MsgIDs       []mqi.ID
	CorrelID     mqi.ID
	Queue        string // may end in *
	Topic        *pubsub.Filter
	Since, Until time.Time
	Limit        int
	MaxBytes     int // 0 is MaxAnswerBytes
	// Sees is nil for a caller who may see everything. If queue is blank, it is asked for the topic.
	Sees func(queue, topic string) bool
}

// ParseQuery reads the parameters msgid, correlid, queue, topic, since, until and limit. Only msgid may be repeated.
func ParseQuery(parameters url.Values) (q Query, err error) {
	q.Limit = DefaultLimit
	for name, values := range parameters {
		if len(values) == 0 || slices.Contains(values, "") || len(values) > 1 && name != "msgid" {
			return q, fmt.Errorf("%.60q needs one value", name)
		}
		if name == "msgid" && len(values) > MaxFollowed {
			return q, fmt.Errorf("at most %d messages can be followed at once", MaxFollowed)
		}
		for _, value := range values {
			if err := q.set(name, value); err != nil {
				return q, fmt.Errorf("%.60s %.60q: %w", name, value, err)
			}
		}
	}
	if !q.Until.IsZero() && q.Until.Before(q.Since) {
		return q, errors.New("the period ends before it begins")
	}
	return q, nil
}

func (q *Query) set(name, value string) (err error) {
	switch name {
	case "msgid":
		var id mqi.ID
		id, err = trace.ParseID(value)
		q.MsgIDs = append(q.MsgIDs, id)
	case "correlid":
		q.CorrelID, err = trace.ParseID(value)
	case "queue":
		q.Queue, err = value, trace.CheckPattern(value)
	case "topic":
		q.Topic, err = pubsub.ParseFilter(value, pubsub.SchemeTopic)
	case "since":
		q.Since, err = parseTime(value)
	case "until":
		q.Until, err = parseTime(value)
	case "limit":
		if q.Limit, err = strconv.Atoi(value); err != nil || q.Limit < 1 || q.Limit > MaxLimit {
			err = fmt.Errorf("use 1 to %d", MaxLimit)
		}
	default:
		err = errors.New("use msgid, correlid, queue, topic, since, until or limit")
	}
	return err
}

func parseTime(text string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return t, errors.New("use a time such as 2026-01-31T14:00:00Z")
	}
	return t, nil
}

// IsGeneric reports whether Queue is a pattern.
func (q *Query) IsGeneric() bool { return strings.HasSuffix(q.Queue, "*") }

// DepthQueues returns the queue for Depths, or none for TPCOUNT alone. It fails if the query has conditions that depths lack.
func (q *Query) DepthQueues() (map[string]bool, error) {
	switch {
	case len(q.MsgIDs) > 0 || !q.CorrelID.IsZero() || q.Topic != nil || q.IsGeneric():
		return nil, errors.New("depths are selected only by a period and the whole name of a queue")
	case q.Queue == "":
		return nil, nil
	}
	return map[string]bool{q.Queue: true}, nil
}

// period returns Since and Until in Unix microseconds.
func (q *Query) period() (since, until int64) {
	return q.Since.UnixMicro(), cmp.Or(q.Until, time.UnixMicro(1<<57)).UnixMicro()
}
