package main

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/piecewise"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
)

// The gateway greets as the context's queue manager, PROD, and sends every other request to QM1.
func TestMisroutedRequestChangesNothing(t *testing.T) {
	testtier.Long(t)
	r, ca := newRemoteRig(t), authtest.NewCA(t)
	r.mqsc("DEFINE QLOCAL(Q); DEFINE QLOCAL(KEEP)")
	r.write("ca.pem", ca.PEM())
	r.write("prod.mqsc", "DEFINE QLOCAL(Q)")
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: r.https})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	for name, inPieces := range map[string]bool{"whole": false, "pieces": true} {
		gateway, _ := standInServer(t, ca.Issue("PROD", nil), func(w http.ResponseWriter, req *http.Request) {
			if req.URL.Path != "/healthz" {
				proxy.ServeHTTP(w, req)
				return
			}
			if inPieces {
				w.Header().Set(piecewise.Header, "yes")
			}
			greetsAs("PROD")(w, req)
		})
		r.must(fmt.Sprintf("qmgrd context add %s --url %s --tls-ca ca.pem --user ops --password-file password", name, gateway), "")
		for _, line := range []string{"qmgrd put @%s Q text", "qmgrd apply @%s prod.mqsc --prune", "runmqsc @%s -f prod.mqsc"} {
			got := r.run(fmt.Sprintf(line, name), "")
			if got.code == 0 || !strings.Contains(got.stderr, `it is queue manager "QM1", not PROD`) || strings.Contains(got.stderr, "may have") {
				t.Errorf(line+": %v", name, got)
			}
		}
	}
	got := r.run("runmqsc QM1", "DISPLAY QLOCAL(KEEP); DISPLAY QLOCAL(Q) CURDEPTH")
	if got.code != 0 || !strings.Contains(got.stdout, "CURDEPTH(0)") {
		t.Error(got)
	}
}
