package web

import (
	"context"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// FlowFunc runs the message flow that serves a path, and decides whether the user may call it.
type FlowFunc func(w http.ResponseWriter, r *http.Request, path string, id auth.Identity)

// callFlow serves /flows/ to users who have logged in, and to administrators who are known by their connection.
func (s *Server) callFlow(w http.ResponseWriter, r *http.Request) error {
	if exchange.MechanismOf(r) == "" || s.opt.Flows == nil {
		return s.admin(s.runFlow)(w, r)
	}
	return s.runFlow(w, r)
}

func (s *Server) runFlow(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Flows == nil {
		return exchange.Refuse("MQWB9107E", "this queue manager has no message flows")
	}
	// Even a GET can make a flow put messages, so another site must not send one with the browser's credentials.
	if site := r.Header.Get("Sec-Fetch-Site"); site == "cross-site" || site == "same-site" {
		return exchange.Refuse("MQWB9122E", "cross-origin request for a flow")
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	s.open.Go(func() {
		select {
		case <-s.ending:
			cancel()
		case <-ctx.Done():
		}
	})
	s.opt.Flows(w, r.WithContext(ctx), "/"+r.PathValue("path"), exchange.IdentityOf(r))
	return nil
}
