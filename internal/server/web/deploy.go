package web

import (
	"context"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/flow/deploy"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// FlowAdmin changes message flows.
type FlowAdmin interface {
	Deploy(context.Context, auth.Identity, deploy.Request) (*deploy.Report, error)
	// BeginScript returns the context for the commands of a script, and a function to call if it has run to its end.
	BeginScript(context.Context) (context.Context, func())
}

// postDeploy serves qmgrd flow deploy. Its commands are authorized and audited like those of a script.
func (s *Server) postDeploy(w http.ResponseWriter, r *http.Request) error {
	if s.opt.FlowAdmin == nil {
		return exchange.Refuse("MQWB9107E", "this queue manager has no message flows")
	}
	var request deploy.Request
	release, err := s.scripts.Decode(w, r, &request, &request.Scripts, "a JSON object with scripts")
	if err != nil {
		return err
	}
	defer release()
	c, err := s.commandSession(r, "qmgrd flow deploy")
	if err != nil {
		return err
	}
	defer exchange.Leave(r, c)
	request.Audit = func(next mqsc.Executor) mqsc.Executor { return auditedExecutor{next, s, r, c.Identity().User} }
	r.SetPathValue("qm", s.opt.Name) // for the audit entries
	report, err := s.opt.FlowAdmin.Deploy(changelog.WithActor(r.Context(), exchange.ActorOf(r)), c.Identity(), request)
	if err != nil {
		return exchange.Refuse("MQWB9103E", "%v", err)
	}
	exchange.WriteJSON(w, http.StatusOK, report)
	return nil
}
