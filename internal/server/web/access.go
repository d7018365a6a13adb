package web

import (
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/piecewise"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// apiPolicy keeps a browser from running, embedding or framing an API response.
const apiPolicy = "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"

// protect applies the browser protections, authentication and the rule to one route.
func (s *Server) protect(rule access.Rule, next exchange.Handler) exchange.Handler {
	origins := http.NewCrossOriginProtection()
	required := s.require(rule, next)
	loggedIn := func(w http.ResponseWriter, r *http.Request) error {
		if user := exchange.IdentityOf(r).User; !piecewise.Admit(r, user) {
			return exchange.Refuse("MQWB9111E", "user %s has %d requests of contexts in progress, which is the maximum",
				user, piecewise.MaxUserCalls)
		}
		return required(w, r)
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		h := w.Header()
		h.Set("Content-Security-Policy", apiPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		if origins.Check(r) != nil {
			return exchange.Refuse("MQWB9122E", "cross-origin request from %s", exchange.Clip(r.Header.Get("Origin")))
		}
		if rule.Scope == access.Public {
			return required(w, r)
		}
		return s.signIn.AsCaller(w, r, loggedIn)
	}
}

// ruleOf returns a route's row in access.Routes, as it applies to this server.
func (s *Server) ruleOf(pattern string) access.Rule {
	if rule, _ := access.RouteRule(pattern); rule.Local || !s.opt.LocalUsers {
		return rule
	}
	return access.Rule{Scope: access.Administrator}
}

// require admits the callers whom a rule allows.
func (s *Server) require(rule access.Rule, next exchange.Handler) exchange.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		switch id := exchange.IdentityOf(r); {
		case rule.Scope == access.Shown, rule.Scope == access.Every:
			if id.Admin || exchange.MechanismOf(r) == "" && id.Origin != "local" {
				return s.admin(next)(w, r)
			}
			return s.asViewer(rule, next, w, r)
		case rule.Local && id.Origin == "local": // MQCONN checks the caller
		case rule.Scope == access.Administrator, rule.Scope == access.QueueManager && exchange.MechanismOf(r) == "":
			return s.admin(next)(w, r)
		case rule.Scope == access.QueueManager && !s.opt.Manager.Access().HasQmgrAuthority(id, rule.Auth):
			return notAuthorized("user %s needs %s authority over queue manager %s", id.User, rule.Auth, s.opt.Name)
		}
		return next(w, r)
	}
}

func notAuthorized(format string, args ...any) error {
	p := exchange.Refuse("MQWB0103E", format, args...)
	p.CC, p.RC = int32(mqi.CCFailed), int32(mqi.MQRC_NOT_AUTHORIZED)
	return p
}

// asViewer admits a user who is not an administrator to a route that shows definitions. The handler gets the identity of an MQCONN,
// which decides a local user's groups.
func (s *Server) asViewer(rule access.Rule, next exchange.Handler, w http.ResponseWriter, r *http.Request) error {
	id, err := s.connectedIdentity(r)
	if err != nil {
		return err
	}
	control := s.opt.Manager.Access()
	if !control.HasQmgrAuthority(id, rule.Auth) {
		return notAuthorized("user %s needs %s authority over queue manager %s", id.User, rule.Auth, s.opt.Name)
	}
	if rule.Scope == access.Every {
		if need := executor.NewViewer(s.opt.Manager, id).FirstHidden(); need != nil {
			lacks, by := control.Missing(&id, need)
			_ = control.Deny(&access.Denial{Op: r.Pattern, Need: *need, Lacks: lacks, By: by, User: id.User, // its error names the object
				Event: mqi.Event{Qualifier: mqi.MQRQ_CMD_NOT_AUTHORIZED}})
			return notAuthorized("user %s needs DSP authority over every object; the error log names one that lacks it", id.User)
		}
	}
	return next(w, r.WithContext(exchange.WithIdentity(r.Context(), id)))
}

// connectedIdentity returns the identity that an MQCONN gives the caller.
func (s *Server) connectedIdentity(r *http.Request) (auth.Identity, error) {
	c, err := s.commandSession(r, "qmgrd")
	if err != nil {
		return auth.Identity{}, err
	}
	defer exchange.Leave(r, c)
	return c.Identity(), nil
}

// admin lets administrators through.
func (s *Server) admin(h exchange.Handler) exchange.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if id := exchange.IdentityOf(r); !id.Admin {
			s.log.Warn().Str(obs.FieldAMQ, "AMQ7077W").Str("user", id.User).Str("path", r.URL.Path).
				Msgf("user %s is not an administrator of this queue manager", id.User)
			return exchange.Refuse("MQWB0103E", "user %s is not an administrator of queue manager %s", id.User, s.opt.Name)
		}
		exchange.LogAdminRequest(s.log, r)
		return h(w, r)
	}
}
