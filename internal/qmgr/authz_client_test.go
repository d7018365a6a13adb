package qmgr

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// FAILDLAY holds up the answer to a wrong password; the log has one line with who, where, which rule.
func TestFailDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newAuthRig(t)
		r.log.take()
		done := make(chan error, 1)
		go func() {
			_, err := r.m.access.AdmitClient(bg, &access.ClientAttempt{Channel: "APP.CH", Addr: "10.1.2.3:4000", User: "os", ApplName: "prog",
				Credentials: access.Credentials{Given: true, User: "app", Password: "canary-canary"}})
			done <- err
		}()
		synctest.Wait()
		select {
		case err := <-done:
			t.Fatalf("answered at once: %v", err)
		default:
		}
		var err error
		for waiting := true; waiting; {
			r.clk.Advance(time.Second)
			select {
			case err = <-done:
				waiting = false
			case <-time.After(time.Millisecond):
			}
		}
		wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
		s := r.log.take()
		for _, w := range []string{"AMQ5540E", `"user":"(unknown name)"`, `"address":"10.1.2.3:4000"`, `"channel":"APP.CH"`,
			"AUTHINFO(SYSTEM.DEFAULT.AUTHINFO.IDPWOS) CHCKCLNT(REQDADM)"} {
			if !strings.Contains(s, w) {
				t.Errorf("no %s in %s", w, s)
			}
		}
		if strings.Count(s, "\n") != 1 || strings.Contains(s, "canary") {
			t.Error(s)
		}
		ctx, cancel := context.WithCancel(bg)
		cancel()
		_, err = r.m.access.AdmitClient(ctx, &access.ClientAttempt{Channel: "APP.CH", Addr: "10.1.2.3:4000",
			Credentials: access.Credentials{Given: true, User: "app", Password: "wrong again"}})
		wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
	})
}

// The log is exact where the client learns no more than 2035: an id that nobody has, a name that would be an administrator's.
func TestRefusalsAreExact(t *testing.T) {
	r := newAuthRig(t)
	next := auth.NewUsers()
	if err := next.Set("app", "the password", []string{"staff"}); err != nil {
		t.Fatal(err)
	}
	r.host.users = next
	r.ok("REFRESH SECURITY")
	r.log.take()
	ended, cancel := context.WithCancel(bg) // no FAILDLAY
	cancel()
	_, err := r.m.access.AdmitClient(ended, &access.ClientAttempt{Channel: "APP.CH", Addr: "10.1.2.3:4000", User: "app", Credentials: access.Credentials{Given: true, IsToken: true}})
	wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
	if s := r.log.take(); !strings.Contains(s, "tokens need a JWKS stanza") {
		t.Error(s)
	}
	_, err = r.m.access.AdmitClient(ended, &access.ClientAttempt{Channel: "APP.CH", Addr: "10.1.2.3:4000", Unreadable: true,
		Credentials: access.Credentials{Given: true, IsToken: true, Token: "canary"}})
	wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
	if s := r.log.take(); !strings.Contains(s, "tokens need TLS") || strings.Contains(s, "canary") {
		t.Error(s)
	}
	for user, want := range map[string]string{"nosuch": "there is no such user in the password file", "app": "the password of user app is wrong"} {
		_, err := r.m.access.AdmitClient(ended, &access.ClientAttempt{Channel: "APP.CH", Addr: "10.1.2.3:4000",
			Credentials: access.Credentials{Given: true, User: user, Password: "wrong again"}})
		wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
		if s := r.log.take(); !strings.Contains(s, want) || strings.Count(s, "\n") != 1 {
			t.Errorf("%s: %s", user, s)
		}
	}
	_, err = r.m.Connect(bg, auth.Identity{User: "root", Unproven: true, Origin: "channel APP.CH"}, ConnectOptions{Channel: "APP.CH"})
	wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
	if s := r.log.take(); !strings.Contains(s, "user root lacks CONNECT") || !strings.Contains(s, "an administrator ID asserted by the client") {
		t.Error(s)
	}
}

func TestAwaitedRuleRefusesLoginsAndMessageChannels(t *testing.T) {
	r := newAuthRig(t)
	waits := errors.New("a rule waits")
	r.m.opt.Access.AwaitedRule = func(channel string) error {
		if channel == "OTHER" {
			return nil
		}
		return waits
	}
	r.m.access = newAccess(r.m)
	wantRC(t, r.m.access.Load(bg), 0)
	_, byPassword := r.m.access.Verify(bg, access.Credentials{Given: true, User: "app", Password: "the password"})
	_, byCertificate := r.m.access.LoginOf("app")
	_, byChannel := r.m.access.ChannelIdentity(bg, "TO.QM1", "")
	for i, err := range []error{byPassword, byCertificate, byChannel} {
		if !errors.Is(err, waits) {
			t.Errorf("case %d: %v", i, err)
		}
	}
	if _, err := r.m.access.ChannelIdentity(bg, "OTHER", ""); err != nil {
		t.Error(err)
	}
}
