package web

import (
	"net/http"

	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// apiPolicy keeps a browser from running, embedding or framing an API response.
const apiPolicy = "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"

// protect applies the browser protections, authentication and the rule to one route.
func (s *Server) protect(rule access.Rule, next exchange.Handler) exchange.Handler {
	origins := http.NewCrossOriginProtection()
	next = s.require(rule, next)
	return func(w http.ResponseWriter, r *http.Request) error {
		h := w.Header()
		h.Set("Content-Security-Policy", apiPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		if origins.Check(r) != nil {
			return exchange.Refuse("MQWB9122E", "cross-origin request from %s", exchange.Clip(r.Header.Get("Origin")))
		}
		if rule.Scope == access.Public {
			return next(w, r)
		}
		return s.signIn.AsCaller(w, r, next)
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
		case rule.Local && id.Origin == "local": // MQCONN checks the caller
		case rule.Scope == access.Administrator, rule.Scope == access.QueueManager && exchange.MechanismOf(r) == "":
			return s.admin(next)(w, r)
		case rule.Scope == access.QueueManager && !s.opt.Manager.Access().HasQmgrAuthority(id, rule.Auth):
			p := exchange.Refuse("MQWB0103E", "user %s needs %s authority over queue manager %s", id.User, rule.Auth, s.opt.Name)
			p.CC, p.RC = int32(mqi.CCFailed), int32(mqi.MQRC_NOT_AUTHORIZED)
			return p
		}
		return next(w, r)
	}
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
