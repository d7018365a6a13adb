package signin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// maxOutageLogins limits the requests that wait for the password service or a slow directory, so that other users still get a slot.
const maxOutageLogins = exchange.MaxRequests / 4

// byCertificate is the mechanism of a login with a client certificate.
const byCertificate = "clientCertificate"

func (s *Service) asUser(r *http.Request, login access.Login, mechanism string) *http.Request {
	account := s.opt.Manager.Access().Account(login.User)
	id := auth.Identity{User: login.User, UID: -1, Groups: account.Groups, Admin: account.Admin, Origin: "http"}
	ctx := exchange.WithIdentity(r.Context(), id)
	ctx = context.WithValue(ctx, loginKey{}, login)
	return r.WithContext(exchange.WithMechanism(ctx, mechanism))
}

// authenticate tries Basic credentials, the login cookie and the client certificate, in that order.
// An empty mechanism means that the identity of the connection applies.
func (s *Service) authenticate(w http.ResponseWriter, r *http.Request) (user access.Login, mechanism string, err error) {
	if err := s.checkCertificate(r); err != nil {
		s.loginFailed(r, r.TLS.PeerCertificates[0].Subject.CommonName, err)
		w.Header().Set("Connection", "close")
		return user, "", exchange.Refuse("MQWB0104E", "the client certificate is no longer accepted")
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
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 || s.opt.CheckLoginIssuer == nil {
		if len(r.CookiesNamed(loginCookie)) > 0 {
			return user, "", errLoginExpired()
		}
		return user, "", exchange.Refuse("MQWB0104E", "the request has no credentials")
	}
	name := r.TLS.VerifiedChains[0][0].Subject.CommonName
	if err := s.opt.CheckLoginIssuer(r.TLS); err != nil {
		s.loginFailed(r, name, err)
		if len(r.CookiesNamed(loginCookie)) > 0 {
			return user, "", errLoginExpired()
		}
		return user, "", exchange.Refuse("MQWB0104E", "the client certificate's issuer is not trusted for logins")
	}
	if user, err = s.opt.Manager.Access().LoginOf(name); err != nil {
		if s.loginFailed(r, name, err); errors.Is(err, auth.ErrUnavailable) {
			return user, "", passwordProblem(err)
		}
		return user, "", exchange.Refuse("MQWB0104E", "the certificate's common name %q is not a user of this queue manager", exchange.Clip(name))
	}
	return user, byCertificate, nil
}

// errLoginExpired has the identifier after which clients log in again.
func errLoginExpired() error { return exchange.Refuse("MQWB0112E", "the login has expired") }

// checkPassword verifies a password within the limits on failed logins. CONNAUTH cannot switch the check off.
func (s *Service) checkPassword(w http.ResponseWriter, r *http.Request, name, password string) (user access.Login, err error) {
	by := fileOrDirectory
	if s.opt.Manager.Access().IsSystemUser(name) {
		by = passwordService
	}
	checking := s.checking[by].Add(1)
	defer s.checking[by].Add(-1)
	if checking > maxOutageLogins && (by == passwordService || s.opt.Manager.Access().DirectorySlow()) {
		err = fmt.Errorf("%w: %d other HTTP logins are waiting for it", auth.ErrUnavailable, maxOutageLogins)
		s.loginFailed(r, s.opt.Manager.Access().ShownName(name, nil), err)
		return user, passwordProblem(err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), auth.LoginTimeout)
	defer cancel()
	wait, err := s.limiter.attempt(ctx, r.RemoteAddr, strings.ToLower(exchange.Clip(name)), by, func() (err error) {
		user, err = s.opt.Manager.Access().Verify(ctx, access.Credentials{Given: true, User: name, Password: password})
		return err
	})
	if wait > 0 {
		seconds := int(wait.Seconds()) + 1
		w.Header().Set("Retry-After", strconv.Itoa(seconds))
		return user, exchange.Refuse("MQWB9121E", "too many failed logins; try again in %d seconds", seconds)
	}
	if err != nil {
		s.loginFailed(r, s.opt.Manager.Access().ShownName(name, err), err)
		return user, passwordProblem(err)
	}
	return user, nil
}

func (s *Service) loginFailed(r *http.Request, name string, cause error) {
	name = exchange.Clip(name)
	s.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ5540E").Str("address", r.RemoteAddr).
		Msgf("HTTP login of user %q from %s failed: %v", name, r.RemoteAddr, cause)
	code := passwordProblem(cause).RC
	s.opt.Manager.Discards().Refused(discard.Decision{Reason: discard.OfCode(code), Code: code, Call: "MQCONN", Object: "HTTPS",
		Application: exchange.ApplREST}, fmt.Sprintf("user %s: %v", name, cause))
	s.opt.Manager.RaiseEvent(mqi.Event{Reason: mqi.MQRC_NOT_AUTHORIZED, Qualifier: mqi.MQRQ_CSP_NOT_AUTHORIZED,
		User: name, ClientUser: name, ApplName: exchange.ApplREST, ConnName: r.RemoteAddr})
}

// passwordProblem tells an outage from a wrong password, and leaves the details to the log.
func passwordProblem(cause error) *exchange.Problem {
	if errors.Is(cause, auth.ErrUnavailable) {
		why := "the password service or the directory is unavailable"
		if errors.Is(cause, auth.ErrNotChecked) {
			why = "too many others are waiting"
		}
		p := exchange.Refuse("MQWB9124E", "the login cannot be checked, because %s", why)
		p.CC, p.RC = int32(mqi.CCFailed), int32(mqi.MQRC_Q_MGR_NOT_AVAILABLE)
		return p
	}
	p := exchange.Refuse("MQWB0104E", "the user name or password is wrong")
	p.CC, p.RC = int32(mqi.CCFailed), int32(mqi.MQRC_NOT_AUTHORIZED)
	return p
}
