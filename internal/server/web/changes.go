package web

import (
	"cmp"
	"math"
	"net/http"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// getChanges serves qmgrd changes and the console.
func (s *Server) getChanges(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Changes == nil {
		return exchange.Refuse("MQWB9110E", "this queue manager has no change log")
	}
	q := r.URL.Query()
	limit, limitErr := exchange.ParseInt("limit", cmp.Or(q.Get("limit"), "50"), 1, changelog.MaxEntries)
	since, sinceErr := exchange.ParseInt("since", cmp.Or(q.Get("since"), "0"), 0, math.MaxInt64)
	if err := cmp.Or(limitErr, sinceErr); err != nil {
		return err
	}
	page, err := s.opt.Changes.Read(changelog.Query{Object: q.Get("object"), Type: q.Get("type"), Since: time.UnixMilli(since),
		Limit: int(limit), Sees: executor.NewViewer(s.opt.Manager, exchange.IdentityOf(r)).Sees, Stop: r.Context().Err})
	if err == nil {
		exchange.WriteJSON(w, http.StatusOK, page)
	}
	return err
}
