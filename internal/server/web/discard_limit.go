package web

import (
	"net/http"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// discardLimit returns the limit for a request's maxDiscard, or nil without one. It refuses a command that would not keep to it.
func (s *Server) discardLimit(r *http.Request, c *attr.Command, maxDiscard *int) (*qmgr.DiscardLimit, error) {
	switch {
	case maxDiscard == nil:
		return nil, nil
	case *maxDiscard < 0:
		return nil, exchange.Refuse("MQWB9104E", "maxDiscard must not be negative")
	case commandTarget(r) != s.opt.Name, c.Peek("CMDSCOPE") != "", c.Verb == "CLEAR" && c.Peek("SCOPE") == "GLOBAL":
		return nil, exchange.Refuse("MQWB9104E", "maxDiscard cannot limit a command on other queue managers")
	case c.Verb == "PURGE", c.Verb == "RECOVER":
		return nil, exchange.Refuse("MQWB9104E", "maxDiscard cannot limit %s %s", c.Verb, c.Object)
	}
	return &qmgr.DiscardLimit{Max: *maxDiscard}, nil
}
