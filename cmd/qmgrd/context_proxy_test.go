package main

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
)

// The system's roots vouch for the proxy, and the context's fingerprint for the queue manager.
func TestContextPassesAnHTTPSProxy(t *testing.T) {
	r, ca := newRemoteRig(t), authtest.NewCA(t)
	proxy, tunnels := standInServer(t, ca.Issue("proxy", nil), func(w http.ResponseWriter, _ *http.Request) {
		server, err := net.Dial("tcp", r.https)
		if err != nil {
			t.Error(err)
			return
		}
		defer server.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer client.Close()
		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(client, server)
		_, _ = io.Copy(server, client)
	})
	text, err := os.ReadFile(filepath.Join(r.data, "QM1/https/tls.crt"))
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(text)
	// Go uses no proxy for a loopback address. Only the proxy sees this name.
	r.must("qmgrd context add far --url https://qm.localhost:9443 --qmgr QM1 --user ops --password-file password --fingerprint "+
		tlsconfig.Fingerprint(&tls.Certificate{Certificate: [][]byte{block.Bytes}}), "")
	r.env = []string{"HTTPS_PROXY=" + proxy}
	if got := r.run("qmgrd status @far", ""); got.code == 0 || tunnels.Load() != 0 {
		t.Errorf("through a proxy that is not trusted: %v", got)
	}
	r.write("ca.pem", ca.PEM())
	r.env = append(r.env, "SSL_CERT_FILE="+filepath.Join(r.home, "ca.pem"))
	if got := r.must("qmgrd status @far", ""); !strings.Contains(got, "QM1") || tunnels.Load() == 0 {
		t.Errorf("%d tunnels: %s", tunnels.Load(), got)
	}
}
