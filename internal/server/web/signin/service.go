// Package signin finds out who sends an HTTP request, by password, cookie or certificate, and ends the request if that login is revoked.
// Its state is the login tokens, the counts of failed logins and the password checks in progress.
// Package web calls it, and decides what the caller may do.
package signin

import (
	"crypto/rand"
	"crypto/tls"
	"net/http"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// Options of New.
type Options struct {
	Manager *qmgr.Manager
	Clock   clock.Clock
	Log     *zerolog.Logger
	// RequireLogin demands credentials. Otherwise the identity of the connection is enough.
	RequireLogin bool
	// CheckCertificate verifies a connection's client certificate, if it has one. It may be nil.
	CheckCertificate func(*tls.ConnectionState) error
	// CheckLoginIssuer says why a client certificate may not name a user. If it is nil, none may.
	CheckLoginIssuer func(*tls.ConnectionState) error
}

// Service authenticates the callers of one port or socket.
type Service struct {
	opt      Options
	logins   loginTable
	recent   recentLogins
	checking [checkers]atomic.Int64 // password checks in progress
	limiter  *loginLimiter

	ownCookie string // see cookieName
}

// New returns the service for one HTTP server.
func New(o Options) *Service {
	return &Service{opt: o, limiter: newLoginLimiter(o.Clock), ownCookie: loginCookie + "_" + rand.Text()[:10]}
}

// Routes passes each route to handle, which applies access.Routes.
func (s *Service) Routes(handle func(pattern string, h exchange.Handler)) {
	for _, base := range exchange.RESTBases {
		handle("POST "+base+"/login", s.postLogin)
		handle("GET "+base+"/login", s.getLogin)
		handle("DELETE "+base+"/login", exchange.RequireCSRFHeader(s.deleteLogin))
	}
}

// AsCaller authenticates a request, and runs next with the caller's identity.
func (s *Service) AsCaller(w http.ResponseWriter, r *http.Request, next exchange.Handler) error {
	refreshed := s.opt.Manager.Access().SecurityRefreshed()
	user, mechanism, err := s.authenticate(w, r)
	if err != nil {
		if r.ContentLength != 0 {
			w.Header().Set("Connection", "close") // reply without waiting for the body
		}
		return err
	}
	if mechanism != "" || exchange.IdentityOf(r).Admin {
		exchange.LoggedIn(r)
	}
	if mechanism == "" {
		return next(w, r)
	}
	if mechanism != "form" {
		s.logLogin(r, user.User, mechanism)
	}
	return s.untilRevoked(w, s.asUser(r, user, mechanism), refreshed, next)
}

// Accepts reports whether AsCaller would run its handler.
func (s *Service) Accepts(w http.ResponseWriter, r *http.Request) bool {
	_, _, err := s.authenticate(w, r)
	return err == nil
}
