package web

import (
	"cmp"
	"math"
	"net/http"
	"path/filepath"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// getLogEntries streams the error log for qmgrd log.
func (s *Server) getLogEntries(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	since, sinceErr := exchange.ParseInt("since", cmp.Or(q.Get("since"), "0"), 0, math.MaxInt64)
	follow, followErr := exchange.YesNoOf("follow", q)
	if err := cmp.Or(sinceErr, followErr); err != nil {
		return err
	}
	if s.opt.ErrorLog == "" {
		return exchange.Refuse("MQWB9110E", "this queue manager has no error log")
	}
	exchange.AllowLocalPause(w, r)
	out, err := exchange.NewLines(w)
	if err != nil {
		return err
	}
	ctx, stop := exchange.Until(r.Context(), s.ending)
	defer stop()
	n := 0
	reader := obs.ErrorLogReader{Since: time.UnixMilli(since), Follow: follow, Flush: out.Flush, Visit: func(e obs.ErrorLogEntry) error {
		n++
		return out.Encode(e)
	}}
	err = reader.Read(ctx, filepath.Dir(s.opt.ErrorLog), s.opt.Clock)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		err = exchange.Refuse("MQWB9111E", "queue manager %s is ending", s.opt.Name)
	default:
		err = exchange.Refuse("MQWB9112E", "the error log cannot be read: %v", err)
	}
	return out.End(n, err)
}
