package signin

import (
	"net/http"
	"net/netip"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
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

func (s *Service) logLogin(r *http.Request, user, mechanism string) {
	if mechanism == "form" || s.recent.due(recentLogin{user, mechanism, sourceOf(r.RemoteAddr)}, s.opt.Clock.Now()) {
		exchange.AuditEntry(s.opt.Log, r, user).Msgf("user %q logged in over HTTP from %s (%s)", user, r.RemoteAddr, mechanism)
	}
}
