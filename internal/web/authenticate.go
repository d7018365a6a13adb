package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/obs"
)

// apiPolicy keeps a browser from running, embedding or framing an API response.
const apiPolicy = "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"

// maxOutageLogins limits the requests that wait for a slow or failed directory, so that users who are logged in still get a slot.
const maxOutageLogins = maxRequests / 4

// mechanismKey is the context key of how the caller authenticated: "basic", "form" or "clientCertificate".
type mechanismKey struct{}

// mechanismOf is empty when the caller is known only by its connection.
func mechanismOf(r *http.Request) string {
	mechanism, _ := r.Context().Value(mechanismKey{}).(string)
	return mechanism
}

// protect applies the browser protections, authentication and the rule to one route.
func (s *Server) protect(rule access.Rule, next handler) handler {
	origins := http.NewCrossOriginProtection()
	next = s.require(rule, next)
	return func(w http.ResponseWriter, r *http.Request) error {
		h := w.Header()
		h.Set("Content-Security-Policy", apiPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		if origins.Check(r) != nil {
			return refuse("MQWB9122E", "cross-origin request from %s", clip(r.Header.Get("Origin")))
		}
		if rule.Scope == access.Public {
			return next(w, r)
		}
		refreshed := s.opt.Manager.Access().SecurityRefreshed()
		user, mechanism, err := s.authenticate(w, r)
		if err != nil {
			if r.ContentLength != 0 {
				h.Set("Connection", "close") // reply without waiting for the body
			}
			return err
		}
		if mechanism != "" || identityOf(r).Admin {
			loggedIn(r)
		}
		if mechanism == "" {
			return next(w, r)
		}
		if mechanism != "form" {
			s.logLogin(r, user.User, mechanism)
		}
		return s.untilRevoked(w, s.asUser(r, user, mechanism), refreshed, next)
	}
}

func (s *Server) asUser(r *http.Request, login access.Login, mechanism string) *http.Request {
	account := s.opt.Manager.Access().Account(login.User)
	id := auth.Identity{User: login.User, UID: -1, Groups: account.Groups, Admin: account.Admin, Origin: "http"}
	ctx := context.WithValue(r.Context(), identityKey{}, id)
	ctx = context.WithValue(ctx, loginKey{}, login)
	return r.WithContext(context.WithValue(ctx, mechanismKey{}, mechanism))
}

// authenticate tries Basic credentials, the login cookie and the client certificate, in that order.
// An empty mechanism means that the identity of the connection applies.
func (s *Server) authenticate(w http.ResponseWriter, r *http.Request) (user access.Login, mechanism string, err error) {
	if err := s.checkCertificate(r); err != nil {
		s.loginFailed(r, r.TLS.PeerCertificates[0].Subject.CommonName, err)
		w.Header().Set("Connection", "close")
		return user, "", refuse("MQWB0104E", "the client certificate is no longer accepted")
	}
	if name, password, ok := r.BasicAuth(); ok {
		if !s.opt.RequireLogin {
			return user, "", nil // CHCKLOCL decides at MQCONN
		}
		user, err = s.checkPassword(w, r, name, password)
		return user, "basic", err
	}
	if user, ok, err := s.cookieUser(r); ok {
		return user, "form", nil
	} else if err != nil {
		return user, "", passwordProblem(err)
	}
	if !s.opt.RequireLogin {
		return user, "", nil
	}
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		if len(r.CookiesNamed(loginCookie)) > 0 { // clients log in again after this identifier
			return user, "", refuse("MQWB0112E", "the login has expired")
		}
		return user, "", refuse("MQWB0104E", "the request has no credentials")
	}
	name := r.TLS.VerifiedChains[0][0].Subject.CommonName
	if user, err = s.opt.Manager.Access().LoginOf(name); err != nil {
		if s.loginFailed(r, name, err); errors.Is(err, auth.ErrUnavailable) {
			return user, "", passwordProblem(err)
		}
		return user, "", refuse("MQWB0104E", "the certificate's common name %q is not a user of this queue manager", clip(name))
	}
	return user, "clientCertificate", nil
}

// checkPassword verifies a password within the limits on failed logins. CONNAUTH cannot switch the check off.
func (s *Server) checkPassword(w http.ResponseWriter, r *http.Request, name, password string) (user access.Login, err error) {
	defer s.checking.Add(-1)
	if s.checking.Add(1) > maxOutageLogins && s.opt.Manager.Access().DirectorySlow() {
		err = fmt.Errorf("%w: %d other HTTP logins are waiting for it", auth.ErrUnavailable, maxOutageLogins)
		s.loginFailed(r, name, err)
		return user, passwordProblem(err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), auth.LoginTimeout)
	defer cancel()
	wait, err := s.limiter.attempt(ctx, r.RemoteAddr, strings.ToLower(clip(name)), func() (err error) {
		user, err = s.opt.Manager.Access().Verify(ctx, access.Credentials{Given: true, User: name, Password: password})
		return err
	})
	if wait > 0 {
		seconds := int(wait.Seconds()) + 1
		w.Header().Set("Retry-After", strconv.Itoa(seconds))
		return user, refuse("MQWB9121E", "too many failed logins; try again in %d seconds", seconds)
	}
	if err != nil {
		s.loginFailed(r, name, err)
		return user, passwordProblem(err)
	}
	return user, nil
}

func (s *Server) loginFailed(r *http.Request, name string, cause error) {
	name = clip(name)
	s.log.Warn().Str(obs.FieldAMQ, "AMQ5540E").Str("address", r.RemoteAddr).
		Msgf("HTTP login of user %q from %s failed: %v", name, r.RemoteAddr, cause)
	s.opt.Manager.RaiseEvent(mqi.Event{Reason: mqi.MQRC_NOT_AUTHORIZED, Qualifier: mqi.MQRQ_CSP_NOT_AUTHORIZED,
		User: name, ClientUser: name, ApplName: applREST, ConnName: r.RemoteAddr})
}

// passwordProblem tells an outage from a wrong password, and leaves the details to the log.
func passwordProblem(cause error) *Problem {
	if errors.Is(cause, auth.ErrUnavailable) {
		p := refuse("MQWB9124E", "the login cannot be checked, because the directory is unavailable")
		p.CC, p.RC = int32(mqi.CCFailed), int32(mqi.MQRC_Q_MGR_NOT_AVAILABLE)
		return p
	}
	p := refuse("MQWB0104E", "the user name or password is wrong")
	p.CC, p.RC = int32(mqi.CCFailed), int32(mqi.MQRC_NOT_AUTHORIZED)
	return p
}

// challenge asks for Basic credentials, except from a script in a page, where the browser would open a dialog.
func challenge(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Sec-Fetch-Dest") != "empty" {
		w.Header().Set("WWW-Authenticate", `Basic realm="qmgrd", charset="UTF-8"`)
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
func (s *Server) require(rule access.Rule, next handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		switch id := identityOf(r); {
		case rule.Local && id.Origin == "local": // MQCONN checks the caller
		case rule.Scope == access.Administrator, rule.Scope == access.QueueManager && mechanismOf(r) == "":
			return s.admin(next)(w, r)
		case rule.Scope == access.QueueManager && !s.opt.Manager.Access().HasQmgrAuthority(id, rule.Auth):
			p := refuse("MQWB0103E", "user %s needs %s authority over queue manager %s", id.User, rule.Auth, s.opt.Name)
			p.CC, p.RC = int32(mqi.CCFailed), int32(mqi.MQRC_NOT_AUTHORIZED)
			return p
		}
		return next(w, r)
	}
}
