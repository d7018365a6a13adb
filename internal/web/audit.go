package web

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/attr"
	reply "github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/obs"
)

const (
	// Credentials that come with every request are logged once in this time for each user and address.
	loginLogInterval = time.Hour
	maxRecentLogins  = 4096
)

type recentLogin struct {
	user, mechanism string
	source          netip.Prefix
}

// recentLogins remembers which logins were logged. The zero value is ready to use.
type recentLogins struct {
	mu     invariants.Mutex
	logged map[recentLogin]time.Time
}

func (l *recentLogins) due(login recentLogin, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.logged[login]) < loginLogInterval {
		return false
	}
	if l.logged == nil || len(l.logged) >= maxRecentLogins {
		l.logged = map[recentLogin]time.Time{}
	}
	l.logged[login] = now
	return true
}

func (s *Server) auditEntry(r *http.Request, user string) *zerolog.Event {
	return s.log.Info().Str(obs.FieldAMQ, "AMQ8997I").Str("user", user).Str("address", r.RemoteAddr)
}

func (s *Server) logLogin(r *http.Request, user, mechanism string) {
	if mechanism == "form" || s.recent.due(recentLogin{user, mechanism, sourceOf(r.RemoteAddr)}, s.opt.Clock.Now()) {
		s.auditEntry(r, user).Msgf("user %q logged in over HTTP from %s (%s)", user, r.RemoteAddr, mechanism)
	}
}

// audited reports whether a request came through the HTTP port rather than from a local program.
func audited(r *http.Request) bool { return identityOf(r).Origin == "http" }

// logAdminRequest records a change that is not an MQSC command.
func (s *Server) logAdminRequest(r *http.Request) {
	if user := identityOf(r).User; audited(r) && r.Method != http.MethodGet && !strings.HasSuffix(r.Pattern, "/mqsc") {
		s.auditEntry(r, user).Msgf("user %q at %s requested %s %.300s", user, r.RemoteAddr, r.Method, r.URL.RequestURI())
	}
}

// auditedExecutor checks the caller again before each command, and logs the commands that can change something.
type auditedExecutor struct {
	next mqsc.Executor
	s    *Server
	r    *http.Request
	user string
}

func (e auditedExecutor) Submit(ctx context.Context, c *attr.Command) mqsc.Pending {
	if err := e.s.revoked(e.r); err != nil {
		return remoteReply{reply.Failed(mqi.MQRC_NOT_AUTHORIZED, "AMQ8985E", "the login is no longer valid")}
	}
	if audited(e.r) && c.Verb != "DISPLAY" && c.Verb != "PING" {
		e.s.auditEntry(e.r, e.user).Msgf("user %q at %s submitted to %s: %s", e.user, e.r.RemoteAddr, clip(commandTarget(e.r)), summary(c))
	}
	return e.next.Submit(ctx, c)
}

// summary renders a command on one line, with passwords masked and long values shortened.
func summary(c *attr.Command) string {
	words := []string{c.Verb, c.Object}
	if c.HasName {
		words[1] += "(" + clip(c.Name) + ")"
	}
	for _, p := range c.Params {
		switch {
		case !p.HasValue:
			words = append(words, p.Key)
		case mqsc.HoldsPassword(p.Attr):
			words = append(words, p.Key+"("+mqsc.HiddenMask+")")
		default:
			words = append(words, p.Key+"("+clip(strings.ReplaceAll(p.Val, attr.ListSep, ","))+")")
		}
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

// getSecurity serves qmgrd check --security.
func (s *Server) getSecurity(w http.ResponseWriter, _ *http.Request) error {
	if s.opt.SecurityFindings == nil {
		return refuse("MQWB9110E", "this queue manager has no security check")
	}
	writeJSON(w, http.StatusOK, s.opt.SecurityFindings())
	return nil
}
