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
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// addGateway adds the context @gw, which passes through Go's reverse proxy. filter may change the body of a POST.
func (r *remoteRig) addGateway(filter func(io.Reader) io.Reader) {
	pem, err := os.ReadFile(filepath.Join(r.data, "QM1/https/tls.crt"))
	if err != nil {
		r.t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: r.https})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	cert := authtest.NewCA(r.t).Issue("gateway", nil)
	address, _ := standInServer(r.t.(*testing.T), cert, func(w http.ResponseWriter, req *http.Request) {
		if req.ContentLength < 0 {
			req = req.Clone(req.Context())
			req.Body = io.NopCloser(filter(req.Body))
		}
		proxy.ServeHTTP(w, req)
	})
	r.must(fmt.Sprintf("qmgrd context add gw --url %s --user ops --password-file password --fingerprint %s", address,
		tlsconfig.Fingerprint(&cert.Certificate)), "")
	r.mqsc("DEFINE QLOCAL(Q)\nDEFINE SUB(S) TOPICSTR('t') DEST(Q)")
}

func TestGatewayPassesInputThatFollowsTheReply(t *testing.T) {
	r := newRemoteRig(t)
	r.addGateway(func(body io.Reader) io.Reader { return body })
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
	r := newRemoteRig(t)
	r.addGateway(func(body io.Reader) io.Reader { return io.LimitReader(body, 20) }) // two frames, or two commands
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
