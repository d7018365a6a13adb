package signin

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const (
	loginCookie      = "LtpaToken2"
	loginLifetime    = 2 * time.Hour
	maxLoginsPerUser = 256 // one more ends the user's oldest login
	maxLoginBody     = 4 << 10
)

type tokenHash = [sha256.Size]byte

type login struct {
	user    access.Login
	expires time.Time
}

// loginTable holds the valid login tokens. The zero value is ready to use.
type loginTable struct {
	mu      invariants.Mutex
	byToken map[tokenHash]login
	byUser  map[string][]tokenHash // oldest first
}

func (t *loginTable) add(l login, now time.Time) (token string) {
	l.expires = now.Add(loginLifetime)
	token = rand.Text()
	hash := sha256.Sum256([]byte(token))
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byToken == nil {
		t.byToken, t.byUser = map[tokenHash]login{}, map[string][]tokenHash{}
	}
	own := append(t.byUser[l.user.User], hash)
	if len(own) > maxLoginsPerUser {
		delete(t.byToken, own[0])
		own = own[1:]
	}
	t.byToken[hash], t.byUser[l.user.User] = l, own
	return token
}

func (t *loginTable) find(token string, now time.Time) (login, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l, ok := t.byToken[sha256.Sum256([]byte(token))]
	return l, ok && now.Before(l.expires)
}

func (t *loginTable) remove(token string) {
	hash := sha256.Sum256([]byte(token))
	t.mu.Lock()
	defer t.mu.Unlock()
	if l, ok := t.byToken[hash]; ok {
		delete(t.byToken, hash)
		t.byUser[l.user.User] = slices.DeleteFunc(t.byUser[l.user.User], func(h tokenHash) bool { return h == hash })
	}
}

// removeAll ends the logins that a user made with the same credentials.
func (t *loginTable) removeAll(user access.Login) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byUser[user.User] = slices.DeleteFunc(t.byUser[user.User], func(h tokenHash) bool {
		same := t.byToken[h].user == user
		if same {
			delete(t.byToken, h)
		}
		return same
	})
}

// cookieUser returns the user of a valid login cookie. Changing, disabling or deleting a user ends that user's logins for good.
// The error is an outage of the directory.
func (s *Service) cookieUser(r *http.Request) (user access.Login, valid bool, outage error) {
	for _, cookie := range s.cookiesOf(r) {
		l, ok := s.logins.find(cookie.Value, s.opt.Clock.Now())
		if !ok {
			continue
		}
		if current, err := s.opt.Manager.Access().CurrentLogin(l.user); err == nil && current == l.user {
			return current, true, nil
		} else if errors.Is(err, auth.ErrUnavailable) {
			outage = err
		} else {
			s.logins.removeAll(l.user)
		}
	}
	return access.Login{}, false, outage
}

// cookiesOf returns the cookies that can hold a login to this server.
func (s *Service) cookiesOf(r *http.Request) []*http.Cookie {
	return append(r.CookiesNamed(s.ownCookie), r.CookiesNamed(loginCookie)...)
}

// cookieName returns the name of the cookie that a login or logout sets. A browser shares cookies between the ports of a host,
// so the console asks for a name that no other queue manager uses.
func (s *Service) cookieName(r *http.Request) string {
	if r.URL.Query().Get("cookie") == "own" {
		return s.ownCookie
	}
	return loginCookie
}

func (s *Service) setLoginCookie(w http.ResponseWriter, r *http.Request, token string, maxAge int) {
	http.SetCookie(w, &http.Cookie{Name: s.cookieName(r), Value: token, Path: "/", MaxAge: maxAge,
		Secure: r.TLS != nil, HttpOnly: true, SameSite: http.SameSiteStrictMode})
}

// postLogin exchanges a user name and password for a cookie.
func (s *Service) postLogin(w http.ResponseWriter, r *http.Request) error {
	body, err := exchange.ReadJSON(r, maxLoginBody)
	if err != nil {
		return err
	}
	var given struct{ Username, Password string }
	if json.Unmarshal(body, &given) != nil || given.Username == "" {
		return exchange.Refuse("MQWB9103E", "the body must be a JSON object with the strings username and password")
	}
	user, err := s.checkPassword(w, r, given.Username, given.Password)
	if err != nil {
		return err
	}
	s.logLogin(r, user.User, "form")
	token := s.logins.add(login{user: user}, s.opt.Clock.Now())
	s.setLoginCookie(w, r, token, int(loginLifetime.Seconds()))
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// getLogin describes the caller, with the IBM role that is closest to the caller's authority.
func (s *Service) getLogin(w http.ResponseWriter, r *http.Request) error {
	type description struct {
		Name      string   `json:"name"`
		Mechanism string   `json:"authenticationMechanism"`
		Role      []string `json:"role"`
	}
	id := exchange.IdentityOf(r)
	user := description{id.User, exchange.MechanismOf(r), []string{"MQWebUser"}}
	if id.Admin {
		user.Role = []string{"MQWebAdmin", "MQWebUser"}
	}
	if user.Mechanism == "" {
		user.Mechanism = "noSecurity"
	}
	exchange.WriteJSON(w, http.StatusOK, map[string][]description{"user": {user}})
	return nil
}

func (s *Service) deleteLogin(w http.ResponseWriter, r *http.Request) error {
	for _, cookie := range s.cookiesOf(r) {
		s.logins.remove(cookie.Value)
	}
	s.setLoginCookie(w, r, "", -1)
	w.WriteHeader(http.StatusNoContent)
	return nil
}
