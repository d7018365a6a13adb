package web

import (
	"fmt"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// discardLimit returns the limit for a request's maxDiscard and countedAt, or nil without them.
// It refuses a command that would not keep to it.
func (s *Server) discardLimit(r *http.Request, c *attr.Command, maxDiscard *int, countedAt string) (*qmgr.DiscardLimit, error) {
	switch {
	case maxDiscard == nil && countedAt != "":
		return nil, exchange.Refuse("MQWB9104E", "countedAt needs maxDiscard")
	case maxDiscard == nil:
		return nil, nil
	case *maxDiscard < 0:
		return nil, exchange.Refuse("MQWB9104E", "maxDiscard must not be negative")
	case commandTarget(r) != s.opt.Name, c.Peek("CMDSCOPE") != "":
		return nil, exchange.Refuse("MQWB9104E", "maxDiscard cannot limit a command on other queue managers")
	case c.Verb == "PURGE", c.Verb == "RECOVER":
		return nil, exchange.Refuse("MQWB9104E", "maxDiscard cannot limit %s %s", c.Verb, c.Object)
	case countedAt == "":
		return &qmgr.DiscardLimit{Max: *maxDiscard}, nil
	}
	var m qmgr.Moment
	_, err := fmt.Sscanf(countedAt, "%d.%d.", &m.Queues, &m.Retained)
	if err != nil || s.formatMoment(m) != countedAt {
		return nil, exchange.Refuse("MQWB9104E", "countedAt is not a moment, or the queue manager has restarted; load the page again")
	}
	return &qmgr.DiscardLimit{Max: *maxDiscard, Counted: &m}, nil
}

// formatMoment includes the time of the start, because a moment means nothing after a restart.
func (s *Server) formatMoment(m qmgr.Moment) string {
	return fmt.Sprintf("%d.%d.%d", m.Queues, m.Retained, s.started.UnixNano())
}

// getMoment returns the countedAt for what the caller counts next.
func (s *Server) getMoment(w http.ResponseWriter, _ *http.Request) error {
	exchange.WriteJSON(w, http.StatusOK, map[string]string{"moment": s.formatMoment(s.opt.Manager.Subscriptions().Moment())})
	return nil
}
