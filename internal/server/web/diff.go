package web

import (
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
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
