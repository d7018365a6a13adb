package web

import (
	"context"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// silentDirectory has failed, and answers no login until ended is closed.
type silentDirectory struct {
	auth.UserDirectory
	ended <-chan struct{}
}

func (d silentDirectory) Directory(*qmgr.Def) (auth.UserDirectory, error) { return d, nil }
func (silentDirectory) Tokens() auth.TokenVerifier                        { return nil }
func (silentDirectory) Responsive() bool                                  { return false }

func (d silentDirectory) Login(context.Context, string, string) (auth.Entry, error) {
	<-d.ended
	return auth.Entry{}, auth.ErrUnavailable
}

func TestLoginsDuringAnOutageLeaveSlotsForOthers(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	s := newServer(t, func(o *qmgr.Options) { o.Identities = silentDirectory{ended: ctx.Done()} })
	command(t, s, "ALTER QMGR CONNAUTH(SYSTEM.DEFAULT.AUTHINFO.IDPWLDAP)")
	command(t, s, "REFRESH SECURITY")
	var logins sync.WaitGroup
	defer logins.Wait()
	defer cancel()
	ended := make(chan string, maxOutageLogins+1)
	for range cap(ended) {
		logins.Go(func() {
			w, credentials := httptest.NewRecorder(), strings.NewReader(`{"username":"buyer","password":"secret"}`)
			s.http.Handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, "POST", loginPath, credentials))
			ended <- w.Body.String()
		})
	}
	if reply := <-ended; !strings.Contains(reply, "the directory is unavailable") {
		t.Errorf("no login was refused at once: %s", reply)
	}
}
