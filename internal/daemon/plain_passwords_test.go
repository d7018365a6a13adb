package daemon

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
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
