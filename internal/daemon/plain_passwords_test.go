package daemon

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// distantListener makes loopback connections appear to come from another machine.
type distantListener struct{ net.Listener }

type distantConn struct{ net.Conn }

func (l distantListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return distantConn{conn}, nil
}

func (c distantConn) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: c.Conn.RemoteAddr().(*net.TCPAddr).Port}
}

// serveDistantClients starts a queue manager with user app, and returns its address.
func serveDistantClients(t *testing.T, ini []byte) string {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	o := Options{DataDir: t.TempDir(), Name: "QM1", Create: true, Log: io.Discard}
	dir, err := prepare(t.Context(), o)
	check(err)
	check(os.WriteFile(filepath.Join(dir, config.FileName), ini, 0o600))
	check(qmdir.EditUsersFile(dir, func(u *auth.Users) error { return u.Set("app", "passw0rd", nil) }))
	d := startDaemon(t, o)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	check((&script{startup: d.startup, id: auth.System("root")}).run(t.Context(), strings.NewReader(
		"DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('nobody')\nSET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT)")))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	serving.Go(func() { _ = d.clients.Serve(t.Context(), "distant", distantListener{l}) })
	return l.Addr().String()
}

func TestPlainPasswordsRecipeRunsAsPrinted(t *testing.T) {
	page, err := os.ReadFile("../../docs/security.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile(`.*Security:\n.*PlainPasswords.*\n`).Find(page)
	strict, lax := serveDistantClients(t, []byte("Security:\nPlainPasswords=NO")), serveDistantClients(t, recipe)
	for i, c := range []struct {
		addr, user string
		want       error
	}{{strict, "app", mq.NotAuthorized}, {lax, "app", nil}, {lax, "", mq.NotAuthorized}, {serveDistantClients(t, nil), "app", nil}} {
		conn, err := mq.Connect(t.Context(), mq.Options{Addr: c.addr, Channel: "APP", User: c.user, Password: "passw0rd"})
		if err == nil {
			conn.Close()
		}
		if !errors.Is(err, c.want) {
			t.Errorf("client %d: %v, want %v", i, err, c.want)
		}
	}
}

// tappedConn is a client's connection that appears to reach another machine, and records what the client sends.
type tappedConn struct {
	distantConn
	mu   sync.Mutex
	sent []byte
}

func (c *tappedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	c.sent = append(c.sent, p...)
	c.mu.Unlock()
	return c.distantConn.Write(p)
}

func TestClientSendsAPlaintextPasswordOnlyIfTheServerOffersThat(t *testing.T) {
	protectionError := mq.Reason(mqi.MQRC_PASSWORD_PROTECTION_ERROR)
	for ini, want := range map[string]error{"": protectionError, "PlainPasswords=NO": protectionError, "PlainPasswords=YES": nil} {
		addr := serveDistantClients(t, []byte("Security:\n"+ini))
		// The server accepts the second proposal at once, and corrects the first.
		for _, o := range []mq.Options{{}, {Heartbeat: time.Hour, MaxMsgLength: 1 << 20}} {
			tap := &tappedConn{}
			o.Addr, o.Channel, o.User, o.Password = addr, "APP", "app", "passw0rd"
			o.Dial = func(ctx context.Context, network, addr string) (_ net.Conn, err error) {
				tap.Conn, err = new(net.Dialer).DialContext(ctx, network, addr)
				return tap, err
			}
			conn, err := mq.Connect(t.Context(), o)
			if err == nil {
				err = errors.Join(conn.Commit(t.Context()), conn.Close())
			}
			if sent := strings.Contains(string(tap.sent), o.Password); !errors.Is(err, want) || sent != (want == nil) {
				t.Errorf("%q: %v, want %v; password sent: %v", ini, err, want, sent)
			}
		}
	}
}
