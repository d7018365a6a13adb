package web

import (
	"net/http"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// onlyIfAddressee refuses a request that names another queue manager, before its login is checked or any handler runs.
func (s *Server) onlyIfAddressee(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		wanted := r.Header.Get(adminsock.QMgrHeader)
		if wanted == "" || wanted == s.opt.Name {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set(adminsock.QMgrHeader, s.opt.Name)
		s.fail(s.pacer.Pace(w, r), r, exchange.Refuse("MQWB9141E", "the request is for queue manager %q, but this is %s",
			exchange.Clip(wanted), s.opt.Name))
	})
}
