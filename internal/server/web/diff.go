package web

import (
	"encoding/json"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// maxDiffRequest leaves room for the base64 encoding of the scripts.
const maxDiffRequest = diff.MaxInput / 2 * 3

// postDiff serves qmgrd diff. --drift has its own path, so that an earlier release refuses it instead of reporting no differences.
func (s *Server) postDiff(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Diff == nil {
		return exchange.Refuse("MQWB9104E", "this server cannot compare scripts")
	}
	var scripts []diff.Script
	decoder := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxDiffRequest))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&scripts); err != nil {
		return exchange.Refuse("MQWB9103E", "the body must be a JSON array of scripts, each with a name and a text in base64: %v", err)
	}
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
