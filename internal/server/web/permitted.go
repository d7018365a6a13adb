package web

import (
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// getPermitted says whether the caller may browse a queue, or read the retained publication of a topic.
// The console asks first, because an attempt that is refused is logged and becomes a finding.
func (s *Server) getPermitted(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	need := access.Need{Type: "QUEUE", Name: exchange.Clip(q.Get("queue")), Auth: auth.Browse}
	if q.Has("queue") == q.Has("topic") {
		return exchange.Refuse("MQWB9104E", "name either a queue or a topic")
	}
	if q.Has("topic") {
		need = access.Need{Type: "TOPIC", Topic: q.Get("topic"), Auth: auth.Subscribe}
	}
	if err := pubsub.CheckLen(need.Topic); err != nil {
		return exchange.Refuse("MQWB9104E", "%v", err)
	}
	exchange.WriteJSON(w, http.StatusOK, map[string]bool{"permitted": executor.NewViewer(s.opt.Manager, exchange.IdentityOf(r)).Has(need)})
	return nil
}
