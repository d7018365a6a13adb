package web

import (
	"context"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// CommandServer is what reads commands in PCF from the command queue; the daemon's.
type CommandServer interface {
	Start(ctx context.Context) error
	Stop(ctx context.Context) error
	Running() bool
}

func (s *Server) commandServer(changed bool) api.CommandServerState {
	st := api.CommandServerState{Name: s.opt.Name, Status: "STOPPED", Changed: changed}
	if s.opt.Commands.Running() {
		st.Status = "RUNNING"
	}
	return st
}

// getCommandServer is dspmqcsv.
func (s *Server) getCommandServer(w http.ResponseWriter, _ *http.Request) error {
	if s.opt.Commands == nil {
		return exchange.Refuse("MQWB9110E", "the command server is not available")
	}
	exchange.WriteJSON(w, http.StatusOK, s.commandServer(false))
	return nil
}

// postCommandServer is strmqcsv and endmqcsv: action=start or stop. What is so already is no error.
func (s *Server) postCommandServer(w http.ResponseWriter, r *http.Request) error {
	c := s.opt.Commands
	if c == nil {
		return exchange.Refuse("MQWB9110E", "the command server is not available")
	}
	var want bool
	switch action := r.URL.Query().Get("action"); action {
	case "start":
		want = true
	case "stop":
	default:
		return exchange.Refuse("MQWB9104E", "action=%s: use start or stop", exchange.Clip(action))
	}
	if c.Running() == want {
		exchange.WriteJSON(w, http.StatusOK, s.commandServer(false))
		return nil
	}
	act := c.Stop
	if want {
		act = c.Start
	}
	if err := act(r.Context()); err != nil {
		return err
	}
	exchange.WriteJSON(w, http.StatusOK, s.commandServer(true))
	return nil
}
