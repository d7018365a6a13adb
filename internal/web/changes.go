package web

import (
	"cmp"
	"math"
	"net/http"
	"time"

	"github.com/qmgrd/qmgrd/internal/changelog"
)

// actorOf describes the sender of a request for the change log.
func actorOf(r *http.Request) changelog.Actor {
	a := changelog.Actor{User: identityOf(r).User, Origin: "MQSC", PID: pidOf(r)}
	if audited(r) {
		a.Origin, a.Address = "REST", r.RemoteAddr
	}
	if r.Header.Get("ibm-mq-rest-csrf-token") == "console" {
		a.Origin = "console"
	}
	return a
}

// getChanges serves qmgrd changes and the console.
func (s *Server) getChanges(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Changes == nil {
		return refuse("MQWB9110E", "this queue manager has no change log")
	}
	q := r.URL.Query()
	limit, limitErr := parseInt("limit", cmp.Or(q.Get("limit"), "50"), 1, changelog.MaxEntries)
	since, sinceErr := parseInt("since", cmp.Or(q.Get("since"), "0"), 0, math.MaxInt64)
	if err := cmp.Or(limitErr, sinceErr); err != nil {
		return err
	}
	page, err := s.opt.Changes.Read(changelog.Query{Object: q.Get("object"), Since: time.UnixMilli(since), Limit: int(limit)})
	if err == nil {
		writeJSON(w, http.StatusOK, page)
	}
	return err
}
