package web

import (
	"encoding/json"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/diff"
)

// maxDiffRequest leaves room for the base64 encoding of the scripts.
const maxDiffRequest = diff.MaxInput / 2 * 3

// postDiff serves qmgrd diff.
func (s *Server) postDiff(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Diff == nil {
		return refuse("MQWB0104E", "this server cannot compare scripts")
	}
	var scripts []diff.Script
	decoder := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxDiffRequest))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&scripts); err != nil {
		return refuse("MQWB0103E", "the body must be a JSON array of scripts, each with a name and a text in base64: %v", err)
	}
	report, err := s.opt.Diff.Predict(r.Context(), identityOf(r), scripts)
	if err != nil {
		return refuse("MQWB0103E", "%v", err)
	}
	writeJSON(w, http.StatusOK, report)
	return nil
}
