package web

import (
	"errors"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// link is nil unless the queue manager has a group in another region.
func (s *Server) link() *recovery.Link {
	if s.opt.Link == nil {
		return nil
	}
	return s.opt.Link()
}

// postRecovery serves qmgrd recovery.
func (s *Server) postRecovery(w http.ResponseWriter, r *http.Request) (err error) {
	link, query := s.link(), r.URL.Query()
	if link == nil {
		return exchange.Refuse("MQWB9140E", "queue manager %s has no recovery group", s.opt.Name)
	}
	action := query.Get("action")
	reply := func(result any) {
		s.log.Info().Str("user", exchange.IdentityOf(r).User).Msgf("recovery command accepted: %s", action)
		exchange.WriteJSON(w, http.StatusOK, result)
		_ = http.NewResponseController(w).Flush() // the process may be about to restart
	}
	var result any
	switch action {
	case "switch":
		err = link.Switch(r.Context(), func(before recovery.Status) { reply(before) })
	case "failover":
		if query.Get("accept-loss") != "true" {
			return exchange.Refuse("MQWB9140E", "a forced switch loses the commits that have not arrived; repeat it with --accept-loss")
		}
		result, err = link.Failover(r.Context())
	case "compare":
		result, err = link.Diverged(r.Context())
	case "rejoin":
		result, err = struct{}{}, link.Rejoin(r.Context(), query.Get("token"))
	default:
		return exchange.Refuse("MQWB9104E", "action=%s: use switch, failover, compare or rejoin", exchange.Clip(action))
	}
	if _, refused := errors.AsType[recovery.Refusal](err); refused {
		return exchange.Refuse("MQWB9140E", "%v", err)
	}
	if err != nil {
		return exchange.Refuse("MQWB9111E", "%v", err)
	}
	if result != nil {
		reply(result)
	}
	return nil
}
