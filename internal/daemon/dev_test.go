package daemon

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// onePort is a host with a single port, on which one listener is bound at a time.
type onePort struct{ bound string }

func (p *onePort) Start(name, addr string, _ int) (string, error) {
	if p.bound != "" {
		return "", fmt.Errorf("%s is bound to %s", p.bound, addr)
	}
	p.bound = name
	return addr, nil
}

func (p *onePort) Move(name, addr string, _ int) (string, error) { return p.Start(name, addr, 0) }

func (p *onePort) Stop(string) error {
	p.bound = ""
	return nil
}

// Developer objects get port 1414, whether create -p has given it to another listener or not, and at every start.
func TestDevListener(t *testing.T) {
	for name, script := range map[string]string{"fresh": "", "create -p": "DEFINE LISTENER(SYSTEM.LISTENER.TCP.1) TRPTYPE(TCP) CONTROL(QMGR)"} {
		t.Run(name, func(t *testing.T) {
			log := zerolog.New(io.Discard)
			dir := t.TempDir()
			for start := range 3 {
				st, err := store.Start(qmdir.StoreOptions(dir, config.Config{}))
				if err != nil {
					t.Fatal(err)
				}
				host := &onePort{}
				o := qmgr.Options{Name: "QM1", Components: executor.With(admin.Commands()), Dir: dir, Store: st, Clock: clock.Real(), Log: &log, User: "x", Listeners: host}
				if start == 0 {
					if err := qmgr.Create(o); err != nil {
						t.Fatal(err)
					}
				}
				qm, err := qmgr.Open(o)
				if err != nil {
					t.Fatal(err)
				}
				shared := &process{opt: Options{Name: "QM1", Dev: true}, dir: dir, qm: qm, log: &log}
				d := &startup{process: shared, security: &security{process: shared, keys: &tlsconfig.Keys{Log: &log, Home: o.Dir}}}
				if start == 0 && script != "" {
					qmgrtest.MustRun(t, qm, "QM1", script)
				}
				if err := qm.Start(context.Background()); err != nil {
					t.Fatal(err)
				}
				if start == 2 && host.bound != "DEV.LISTENER.TCP" {
					t.Errorf("the queue manager has bound %q", host.bound)
				}
				if err := d.runDev(context.Background(), &dev{objects: true}); err != nil {
					t.Fatal(err)
				}
				if host.bound != "DEV.LISTENER.TCP" {
					t.Errorf("start %d: %q is bound", start, host.bound)
				}
				if !strings.Contains(shown(t, qm, "DISPLAY LISTENER(*)"), qmdir.PortListener) {
					t.Error("the listener of IBM's image is missing")
				}
				if err := qm.Stop(context.Background(), store.Immediate); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func TestDevStartsNoListenerWithoutAutoStart(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var log strings.Builder
	err := Run(ctx, Options{DataDir: t.TempDir(), Name: "QM1", Create: true, Dev: true, NoAutoStart: true, Embedded: true,
		Log: &log, Ready: stop})
	if text := log.String(); err != nil || !strings.Contains(text, "AMQ5806I") || strings.Contains(text, "AMQ5026I") {
		t.Errorf("%v\n%s", err, text)
	}
}

func TestDevRefusesAnUnusableKeyBesideATrustedCertificate(t *testing.T) {
	server := httptest.NewTLSServer(nil) // for its certificate
	server.Close()
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	pki := filepath.Join(t.TempDir(), "etc/mqm/pki")
	for name, data := range map[string][]byte{"trust/0/tls.crt": cert, "keys/a/my.crt": cert, "keys/a/my.key": []byte("damaged")} {
		path := filepath.Join(pki, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	log, dir := zerolog.Nop(), t.TempDir()
	st, err := store.Start(qmdir.StoreOptions(dir, config.Config{}))
	if err != nil {
		t.Fatal(err)
	}
	o := qmgr.Options{Name: "QM1", Components: executor.With(admin.Commands()), Dir: dir, Store: st, Clock: clock.Real(), Log: &log, User: "x"}
	if err := qmgr.Create(o); err != nil {
		t.Fatal(err)
	}
	qm, err := qmgr.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	defer qm.Stop(context.Background(), store.Immediate)
	shared, keys := &process{qm: qm, log: &log}, &tlsconfig.Keys{Log: &log, Home: dir, Fallback: filepath.Join(pki, "keys")}
	up := &startup{process: shared, security: &security{process: shared, keys: keys}}
	err = up.devKeys(&dev{})
	if !keys.Trusts() || err == nil || !errors.Is(err, keys.UnusableKey()) {
		t.Errorf("trusted certificate loaded: %v; error: %v", keys.Trusts(), err)
	}
}

func shown(t *testing.T, qm *qmgr.Manager, text string) string {
	t.Helper()
	c, serr := mqsc.ParseCommand(text)
	if serr != nil {
		t.Fatal(serr)
	}
	var b strings.Builder
	if err := mqsc.WriteReply(&b, c, executor.For(qm).Execute(context.Background(), c, auth.System("x"))); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// A queue manager that a container brings takes clients: by the developer objects, or else by a listener of its own.
func TestCreation(t *testing.T) {
	for _, c := range []struct {
		o     Options
		noDev bool
		port  int
	}{
		{Options{Create: true}, false, 0},
		{Options{Create: true, Dev: true}, false, 0},
		{Options{Create: true, Dev: true}, true, 1414},
		{Options{Container: true}, false, 1414},
		{Options{Container: true, Dev: true}, false, 0},
		{Options{Container: true, Dev: true}, true, 1414},
		{Options{Container: true, Dev: true, Listen: ":1500"}, true, 0},
	} {
		t.Setenv("MQ_DEV", map[bool]string{true: "false"}[c.noDev])
		c.o.Name = "QM1"
		if got := c.o.Creation(); got.Port != c.port || got.Name != "QM1" {
			t.Errorf("%+v, MQ_DEV=false %v: port %d, want %d", c.o, c.noDev, got.Port, c.port)
		}
	}
}
