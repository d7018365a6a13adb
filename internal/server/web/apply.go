package web

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/flow/deploy"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// postApply serves qmgrd apply. Its commands are authorized and audited like those of a script.
func (s *Server) postApply(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Apply == nil {
		return exchange.Refuse("MQWB9104E", "this server cannot apply scripts")
	}
	var request apply.Request
	release, err := s.scripts.Decode(w, r, &request, &request.Scripts, "a JSON object with scripts")
	if err != nil {
		return err
	}
	defer release()
	r.SetPathValue("qm", s.opt.Name) // for the audit entries
	id := exchange.IdentityOf(r)
	audit := func(next mqsc.Executor) mqsc.Executor { return auditedExecutor{next, s, r, id.User} }
	caller := apply.Caller{Identity: id, Executor: audit(executor.For(s.opt.Manager).NewScript(id))}
	deployScript := func(ctx context.Context, script string, flows deploy.Request) (failures, warnings []string) {
		flows.Scripts = []diff.Script{{Name: "plan", Text: []byte(script)}}
		report, err := s.opt.FlowAdmin.Deploy(ctx, id, flows)
		if err != nil {
			return []string{err.Error()}, nil
		}
		return report.Errors, report.Warnings
	}
	caller.Deploy = func(ctx context.Context, script string) (failures, warnings []string) {
		return deployScript(ctx, script, deploy.Request{Audit: audit})
	}
	caller.CheckDeploy = func(ctx context.Context, after []*attr.Command, script string) []string {
		failures, _ := deployScript(ctx, script, deploy.Request{OnlyCheck: true, After: after})
		return failures
	}
	ctx, finished := s.opt.FlowAdmin.BeginScript(changelog.WithActor(r.Context(), exchange.ActorOf(r)))
	report, err := s.opt.Apply.Apply(ctx, caller, request)
	if err != nil {
		return exchange.Refuse("MQWB9103E", "%v", err)
	}
	if !report.Failed() {
		finished()
	}
	exchange.WriteJSON(w, http.StatusOK, report)
	return nil
}

// postUndo serves qmgrd changes --undo.
func (s *Server) postUndo(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Apply == nil {
		return exchange.Refuse("MQWB9104E", "this server cannot plan an undo")
	}
	var request apply.UndoRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, exchange.MaxJSON)).Decode(&request); err != nil {
		return exchange.Refuse("MQWB9103E", "the body must be a JSON object with since or apply: %v", err)
	}
	report, err := s.opt.Apply.Undo(r.Context(), exchange.IdentityOf(r), request)
	if err != nil {
		return exchange.Refuse("MQWB9103E", "%v", err)
	}
	exchange.WriteJSON(w, http.StatusOK, report)
	return nil
}
