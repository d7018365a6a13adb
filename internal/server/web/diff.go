package web

import (
	"io"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// postDiff serves qmgrd diff. --drift has its own path.
func (s *Server) postDiff(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Diff == nil {
		return exchange.Refuse("MQWB9104E", "this server cannot compare scripts")
	}
	var scripts []diff.Script
	release, err := s.scripts.Decode(w, r, &scripts, &scripts, "a JSON array of scripts")
	if err != nil {
		return err
	}
	defer release()
	compare := s.opt.Diff.Predict
	if r.URL.Path == api.DriftPath {
		compare = s.opt.Diff.Drift
	}
	report, err := compare(r.Context(), exchange.IdentityOf(r), scripts)
	if err != nil {
		return exchange.Refuse("MQWB9103E", "%v", err)
	}
	exchange.WriteJSON(w, http.StatusOK, report)
	return nil
}

// postConsequences says what one MQSC command, the body, would do beyond what it names.
func (s *Server) postConsequences(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Diff == nil {
		return exchange.Refuse("MQWB9104E", "this server cannot try commands")
	}
	text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, exchange.MaxJSON))
	if err != nil {
		return exchange.Refuse("MQWB9103E", "the command cannot be read: %v", err)
	}
	c, syntax := mqsc.ParseCommand(string(text))
	if syntax != nil && syntax.InGroup != nil && s.opt.Manager.Group() != nil {
		c, syntax = syntax.InGroup, nil
	}
	if syntax != nil {
		exchange.WriteJSON(w, http.StatusOK, diff.Consequences{Lines: []string{}, Refusal: []string{syntax.Error()}})
		return nil
	}
	consequences, err := s.opt.Diff.Consequences(r.Context(), exchange.IdentityOf(r), c)
	if err != nil {
		return exchange.Refuse("MQWB9103E", "%v", err)
	}
	exchange.WriteJSON(w, http.StatusOK, consequences)
	return nil
}
