package main

import (
	"archive/tar"
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/piecewise"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// putAndGet sends lines to Q and back through a context. Every message must arrive once, and in order.
func (r *remoteRig) putAndGet(context, lines string) {
	r.t.Helper()
	r.passThrough(context, lines)
	r.wantNoneLeft()
}

// passThrough is putAndGet without a look at what is left, which the next get would print.
func (r *remoteRig) passThrough(context, lines string) {
	r.t.Helper()
	r.must("qmgrd put "+context+" Q", lines)
	if got := r.must("qmgrd get "+context+" Q", ""); got != lines {
		r.t.Fatalf("%d messages were put, and %d got", strings.Count(lines, "\n"), strings.Count(got, "\n"))
	}
}

func (r *remoteRig) wantNoneLeft() {
	r.t.Helper()
	if left := r.must("qmgrd browse QM1 Q", ""); left != "" {
		r.t.Fatalf("%d messages are left", strings.Count(left, "\n"))
	}
}

func TestReloadsOfNginxLoseAndDoubleNothing(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.mqsc("DEFINE QLOCAL(Q)")
	nginx, stop := r.addNginx(t), make(chan struct{})
	var reloading sync.WaitGroup
	defer reloading.Wait()
	defer close(stop)
	reloading.Go(func() {
		for {
			if err := nginx.Signal(syscall.SIGHUP); err != nil {
				t.Error(err)
			}
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Millisecond):
			}
		}
	})
	for range 40 {
		r.passThrough("@nginx", numberedLines(3000, 110))
	}
	r.wantNoneLeft()
}

// In each round, the gateway passes one request on and drops its reply.
func TestLostReplyOfAnyOnePieceChangesNoResult(t *testing.T) {
	testtier.Long(t)
	var untilLoss atomic.Int32
	r := newRemoteRig(t)
	r.mqsc("DEFINE QLOCAL(Q)")
	r.addGatewayWith(func(w http.ResponseWriter, req *http.Request, proxy http.Handler) {
		if untilLoss.Add(-1) != 0 {
			proxy.ServeHTTP(w, req)
			return
		}
		proxy.ServeHTTP(discardedReply{http.Header{}}, req)
		panic(http.ErrAbortHandler)
	})
	for n := int32(1); untilLoss.Load() <= 0; n++ {
		untilLoss.Store(n)
		r.putAndGet("@gw", numberedLines(150, 2000))
	}
}

type discardedReply struct{ header http.Header }

func (d discardedReply) Header() http.Header       { return d.header }
func (discardedReply) Write(p []byte) (int, error) { return len(p), nil }
func (discardedReply) WriteHeader(int)             {}

func TestGatewayErrorInJSONIsNotTheQueueManagers(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.mqsc("DEFINE QLOCAL(Q)")
	r.addGatewayWith(func(w http.ResponseWriter, req *http.Request, proxy http.Handler) {
		if req.URL.Path != "/qmgrd/put" {
			proxy.ServeHTTP(w, req)
			return
		}
		proxy.ServeHTTP(discardedReply{http.Header{}}, req)
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusGatewayTimeout)
		fmt.Fprint(w, `{"message":"no reply in time"}`)
	})
	got := r.run("qmgrd put @gw Q order", "")
	if !strings.Contains(got.stderr, "a gateway returned 504") || !strings.Contains(got.stderr, "may have been") {
		t.Error(got)
	}
	if put := r.must("qmgrd get QM1 Q", ""); strings.Count(put, "order") > 1 {
		t.Errorf("the queue has %q", put)
	}
}

func TestLongQueryPassesNginx(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.addNginx(t)
	r.mqsc("DEFINE QLOCAL(Q)")
	r.must("qmgrd put QM1 Q other", "")
	long := strings.Repeat("x", 10_000)
	r.must("qmgrd put @nginx Q chosen --property p="+long, "")
	if got := r.must("qmgrd get @nginx Q --selector p='"+long+"'", ""); got != "chosen\n" {
		t.Errorf("got %q", got)
	}
	line := "qmgrd history @nginx"
	for i := range 150 {
		line += fmt.Sprintf(" --msgid %048X", i+1)
	}
	r.must(line, "")
}

func TestInterruptedGetOfAContextHoldsNothing(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.mqsc("DEFINE QLOCAL(Q)")
	r.must("qmgrd put QM1 Q first", "")
	get := r.start(r.command("qmgrd get @ops Q --wait 1h"))
	testnet.Eventually(t, "the first message", func() bool { return get.stdout.String() != "" })
	if err := get.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if got := get.wait(); get.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM || got.stderr != "" {
		t.Error(got)
	}
	if status := r.mqsc("DISPLAY QSTATUS(Q) IPPROCS"); !strings.Contains(status, "IPPROCS(0)") {
		t.Error(status)
	}
}

func TestClientOfAContextOutlastsARestart(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	pem, err := os.ReadFile(filepath.Join(r.data, "QM1/https/tls.crt"))
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(pem) {
		t.Fatal(err)
	}
	client := adminsock.NewHTTPS(adminsock.Server{URL: "https://" + r.https, QMgr: "QM1", TLS: &tls.Config{RootCAs: roots}})
	client.User, client.Password = "ops", remotePassword
	r.mqsc("DEFINE QLOCAL(Q)")
	put := func() {
		resp, err := client.Do(t.Context(), adminsock.Request{Method: http.MethodPost, Path: "/qmgrd/put", Query: url.Values{"queue": {"Q"}},
			Body: strings.NewReader("\x00\x00\x00\x01a")})
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body) // the get shows the result
		if got := r.must("qmgrd get QM1 Q", ""); got != "a\n" {
			t.Fatalf("%s, and got %q", resp.Status, got)
		}
	}
	put()
	r.must("qmgrd stop QM1 -w", "")
	r.must("qmgrd start QM1 --detach --http "+r.https, "")
	put()
}

func TestPutWithoutAuthorityThroughAContextGetsAdvice(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.mqsc("DEFINE QLOCAL(Q)")
	r.addContext("monitor", r.https, "--user monitor --password-file password")
	for _, line := range []string{"put @monitor Q text", "get @monitor Q", "publish @monitor t text", "messages count @monitor Q"} {
		got := r.run("qmgrd "+line, "")
		if got.code != 10 || !strings.Contains(got.stderr, "2035") || !strings.Contains(got.stderr, "SET AUTHREC") {
			t.Errorf("%s: %v", line, got)
		}
	}
}

func TestContextsBetweenReleases(t *testing.T) {
	testtier.Long(t)
	old := testnet.Released(t, testnet.TenthRelease)
	for name, programs := range map[string]struct{ server, command string }{"old server": {server: old}, "old command": {command: old}} {
		t.Run(name, func(t *testing.T) {
			var loses atomic.Bool
			var lost atomic.Int32
			r := newRemoteRigOf(t, programs.server)
			r.gatewayKeepsConnections = programs.server != "" // otherwise 0.10.0 breaks off some long replies, to any client
			r.mqsc("DEFINE QLOCAL(Q)")
			r.addGateway(func(w http.ResponseWriter, req *http.Request) bool {
				if !loses.Load() || req.URL.Path != piecewise.Path+"send" {
					return true
				}
				lost.Add(1)
				w.WriteHeader(http.StatusBadGateway)
				return false
			})
			r.program = programs.command
			for _, context := range []string{"@ops", "@gw"} {
				r.putAndGet(context, "short\n")
				r.putAndGet(context, numberedLines(3000, 500))
			}
			if got := r.run("qmgrd put @gw NONE text", ""); got.code != 10 || !strings.Contains(got.stderr, "2085") {
				t.Errorf("a refusal: %v", got)
			}
			loses.Store(true)
			if got := r.run("qmgrd put @gw Q", numberedLines(3000, 500)); got.code == 0 || lost.Load() != 1 {
				t.Errorf("the lost piece was sent %d times: %v", lost.Load(), got)
			}
			if programs.server == "" {
				return
			}
			for _, line := range []string{"qmgrd user list @ops", "qmgrd messages retry @ops Q --all --to SYSTEM.DEFAULT.LOCAL.QUEUE"} {
				if got := r.run(line, ""); got.code != 10 || !strings.Contains(got.stderr, "the release that runs lacks") {
					t.Errorf("%s: %v", line, got)
				}
			}
		})
	}
}

func TestAdministratorChangesUsersThroughAContext(t *testing.T) {
	testtier.Long(t)
	const secret = "a-new-s3cret-of-app"
	r := newRemoteRig(t)
	r.write("app.password", secret)
	r.addContext("app", r.https, "--user app --password-file app.password")
	r.addContext("monitor", r.https, "--user monitor --password-file password")
	r.must("qmgrd user add @ops app -g monitors", remotePassword)
	r.must("qmgrd user add @ops app", secret) // it keeps its group
	r.must("qmgrd status @app", "")

	before := r.must("qmgrd user list QM1", "")
	for _, line := range []string{"user add @monitor monitor -g mqm", "user delete @monitor app", "user list @monitor"} {
		if got := r.run("qmgrd "+line, secret); got.code != 10 || !strings.Contains(got.stderr, "is not an administrator") {
			t.Errorf("%s: %v", line, got)
		}
	}
	if got := r.run("qmgrd user add @ops app -g no:group", secret); got.code != 10 || strings.Contains(got.String(), secret) {
		t.Errorf("an invalid group: %v", got)
	}
	if after := r.must("qmgrd user list @ops", ""); after != before {
		t.Errorf("the users were\n%sand are\n%s", before, after)
	}
	r.must("qmgrd user delete @ops app", "")
	if got := r.run("qmgrd status @app", ""); !strings.Contains(got.stderr, "refused the login") {
		t.Errorf("after the deletion: %v", got)
	}

	written := r.must("qmgrd changes QM1 --json", "")
	if strings.Count(written, `"app"`) != 3 || !strings.Contains(written, `"ops"`) {
		t.Errorf("the change log lacks a change or its user:\n%s", written)
	}
	written += unpacked(t, r.must("qmgrd support @ops -o -", ""))
	logs, _ := filepath.Glob(filepath.Join(r.data, "QM1/errors/*"))
	for _, name := range logs {
		text, _ := os.ReadFile(name) // it may be a directory
		written += string(text)
	}
	if !strings.Contains(written, "/qmgrd/users/entries") {
		t.Error("no log has the requests")
	}
	for _, form := range []string{secret, base64.StdEncoding.EncodeToString([]byte(secret)), "$argon2"} {
		if strings.Contains(written, form) {
			t.Errorf("a log or the support file has %s", form)
		}
	}
	r.must("qmgrd user delete @ops ops", "") // the reply outlasts the login
}

// unpacked returns the contents of all files of a .tar.gz.
func unpacked(t *testing.T, archive string) string {
	plain, err := gzip.NewReader(strings.NewReader(archive))
	var all strings.Builder
	for files := tar.NewReader(plain); err == nil; {
		if _, err = files.Next(); err == nil {
			_, err = io.Copy(&all, files)
		}
	}
	if err != io.EOF {
		t.Fatal(err)
	}
	return all.String()
}
