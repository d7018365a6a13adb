package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/piecewise"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// addGateway adds the context @gw, which passes through Go's reverse proxy. before may change a request, or answer it and return false.
func (r *remoteRig) addGateway(before func(http.ResponseWriter, *http.Request) bool) {
	r.addGatewayWith(func(w http.ResponseWriter, req *http.Request, proxy http.Handler) {
		if before(w, req) {
			proxy.ServeHTTP(w, req)
		}
	})
}

// addGatewayWith is addGateway for a gateway that decides itself when to call the proxy.
func (r *remoteRig) addGatewayWith(serve func(w http.ResponseWriter, req *http.Request, proxy http.Handler)) {
	pem, err := os.ReadFile(filepath.Join(r.data, "QM1/https/tls.crt"))
	if err != nil {
		r.t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: r.https})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: !r.gatewayKeepsConnections}
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	cert := authtest.NewCA(r.t).Issue("gateway", nil)
	address, _ := standInServer(r.t.(*testing.T), cert, func(w http.ResponseWriter, req *http.Request) {
		serve(w, req.Clone(req.Context()), proxy)
	})
	r.must(fmt.Sprintf("qmgrd context add gw --url %s --user ops --password-file password --fingerprint %s", address,
		tlsconfig.Fingerprint(&cert.Certificate)), "")
}

func unchanged(http.ResponseWriter, *http.Request) bool { return true }

// withoutPieces hides the offer of pieces, as if the queue manager ran the last release.
func withoutPieces(_ http.ResponseWriter, req *http.Request) bool {
	req.Header.Del(piecewise.Header)
	return true
}

func newGatewayRig(t *testing.T, before func(http.ResponseWriter, *http.Request) bool) *remoteRig {
	r := newRemoteRig(t)
	r.addGateway(before)
	r.mqsc("DEFINE QLOCAL(Q)\nDEFINE SUB(S) TOPICSTR('t') DEST(Q)")
	return r
}

func TestGatewayPassesInputThatFollowsTheReply(t *testing.T) {
	t.Run("pieces", func(t *testing.T) { converse(t, newGatewayRig(t, unchanged)) })
	t.Run("stream", func(t *testing.T) { converse(t, newGatewayRig(t, withoutPieces)) })
}

func converse(t *testing.T, r *remoteRig) {
	for line, input := range map[string]string{
		"qmgrd put @gw Q --json":     "message\n",
		"qmgrd publish @gw t --json": "message\n",
		"runmqsc @gw --json":         "PING QMGR\n",
	} {
		cmd := r.command(line)
		stdin, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		running := r.start(cmd)
		for n := 1; n <= 3; n++ {
			fmt.Fprint(stdin, input)
			testnet.Eventually(t, "a reply to "+line, func() bool { return strings.Count(running.stdout.String(), "\n") == n })
		}
		stdin.Close()
		if got := running.wait(); got.code != 0 {
			t.Errorf("%s: %v", line, got)
		}
	}
	if got := r.must("qmgrd get @gw Q", ""); got != strings.Repeat("message\n", 6) {
		t.Errorf("got %q", got)
	}
	if left := r.must("qmgrd browse QM1 Q", ""); left != "" {
		t.Errorf("the acknowledgements were lost: %q is left", left)
	}
}

func TestInputThatAGatewayDropsIsReported(t *testing.T) {
	r := newGatewayRig(t, func(w http.ResponseWriter, req *http.Request) bool {
		if req.ContentLength < 0 {
			req.Body = io.NopCloser(io.LimitReader(req.Body, 20)) // two frames, or two commands
		}
		return withoutPieces(w, req)
	})
	for _, c := range []struct {
		line, input, says string
		code              int
	}{
		{"qmgrd put @gw Q", "abcdef\n", "accepted before the error: 2 messages", 10},
		{"qmgrd publish @gw t", "abcdef\n", "accepted before the error: 2 messages", 10},
		{"runmqsc @gw", "PING QMGR\n", "commands received: 2", 20},
	} {
		r.must(c.line, strings.Repeat(c.input, 2))
		got := r.run(c.line, strings.Repeat(c.input, 3))
		if got.code != c.code || !strings.Contains(got.stderr, c.says) || strings.Contains(got.stdout, "were processed") {
			t.Errorf("%s: %v", c.line, got)
		}
	}
}

func TestSizeLimitOfAGatewayIsNamed(t *testing.T) {
	r := newGatewayRig(t, func(w http.ResponseWriter, req *http.Request) bool {
		if req.ContentLength > 1000 {
			_, _ = io.Copy(io.Discard, req.Body)
			http.Error(w, "<html>too large</html>", http.StatusRequestEntityTooLarge)
		}
		return req.ContentLength <= 1000
	})
	for _, size := range []int{2000, 200_000} { // in the opening request, and after it
		got := r.run("qmgrd put @gw Q --file", strings.Repeat("x", size))
		if got.code == 0 || !strings.Contains(got.stderr, "a gateway returned 413") || strings.Contains(got.stderr, "<html>") {
			t.Errorf("%d bytes: %v", size, got)
		}
	}
	if left := r.must("qmgrd browse QM1 Q", ""); left != "" {
		t.Errorf("%d bytes were put", len(left))
	}
}
