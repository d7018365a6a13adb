package spans

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/tests/certtest"
)

// exportOne sends a span, and returns whether it counts as accepted, and the log.
func exportOne(t *testing.T, endpoint string) (bool, string) {
	var log strings.Builder
	x := &Exporter{opt: Options{Clock: clock.Real(), Log: new(zerolog.New(&log))}}
	s, err := readSettings(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	out, err := newSender(x, s)
	if err != nil {
		t.Fatal(err)
	}
	out.aborted = t.Context()
	if err := out.ExportSpans(t.Context(), tracetest.SpanStubs{{Name: "put"}}.Snapshots()); err != nil {
		t.Fatal(err)
	}
	return x.exported.Load() == 1, log.String()
}

func TestASignInPageIsNoCollector(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "api-key=hush")
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Error("another server got", r.Header) }))
	defer other.Close()
	for _, c := range []struct {
		redirect             int
		to, reply, complaint string
	}{
		{302, other.URL + "/?token=private", "", "is not followed"},
		{307, other.URL, "", "is not followed"},
		{302, "/next", "", "is not followed"},
		{307, "/private", "<html>Sign in", "web page"},
		{0, "", "<!DOCTYPE html>Sign in", "web page"},
		{308, "/next", "", ""},
		{0, "", "", ""},
		{0, "", "{}", ""},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if c.redirect != 0 && r.URL.Path == "/v1/traces" {
				http.Redirect(w, r, c.to, c.redirect)
				return
			}
			_, _ = io.WriteString(w, c.reply)
		}))
		accepted, log := exportOne(t, server.URL)
		server.Close()
		if accepted != (c.complaint == "") || accepted == strings.Contains(log, "AMQ6109W") || !strings.Contains(log, c.complaint) ||
			strings.Contains(log, "private") {
			t.Errorf("%v: accepted %v, log %s", c, accepted, log)
		}
	}
}

func TestTheCertificateVariablesApplyToHTTP(t *testing.T) {
	template := &x509.Certificate{IPAddresses: []net.IP{{127, 0, 0, 1}}, NotAfter: time.Now().Add(time.Hour)}
	template.Subject.CommonName = "collector"
	cert, err := certtest.Issue(template, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "both.pem")
	if err := os.WriteFile(file, []byte(cert.CertPEM+cert.KeyPEM), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"TRACES_CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"} {
		t.Setenv("OTEL_EXPORTER_OTLP_"+name, file)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{cert.Certificate}, ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	if accepted, log := exportOne(t, server.URL); !accepted {
		t.Error(log)
	}
}
