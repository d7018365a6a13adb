package web

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// SupportFunc writes the support file. limit applies to each step. It calls begin once it has accepted the request.
type SupportFunc func(ctx context.Context, w io.Writer, limit time.Duration, begin func()) error

// postSupport must take no lock of the queue manager, which may be hung.
func (s *Server) postSupport(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Support == nil {
		return exchange.Refuse("MQWB9110E", "this queue manager cannot write a support file")
	}
	limit := api.SupportTimeout
	if query := r.URL.Query(); query.Has("timeout") {
		var err error
		limit, err = api.ParseSupportTimeout(query.Get("timeout"))
		if err != nil {
			return exchange.Refuse("MQWB9104E", "%v", err)
		}
	}
	err := s.opt.Support(r.Context(), w, limit, func() { // the early header tells the caller that the process is alive
		w.Header().Set("Content-Type", "application/gzip")
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush() // the next write fails too
	})
	if err == nil {
		return nil
	}
	if exchange.Begun(w) {
		panic(http.ErrAbortHandler)
	}
	return exchange.Refuse("MQWB9111E", "%v", err)
}
