package flow_test

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// The server's list of authorities lacks the issuer of the client's certificate, and each call could reuse the connection of the last.
func TestARefreshReachesANodeThatKeepsItsConnection(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	ca, stranger := authtest.NewCA(t), authtest.NewCA(t)
	s := server{testnet.New(t, "QM1", testnet.Options{Process: true, INI: "SSL:\nHTTPSKeyStore=suppliers.pem\n"}), t}
	install := func(trusted *authtest.CA, ownName string) {
		authtest.WriteFile(t, filepath.Join(s.Dir(), "suppliers.pem"), trusted.PEM())
		own := ca.Issue(ownName, nil, func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} })
		authtest.WriteFile(t, filepath.Join(s.Dir(), "ssl", "buyer.pem"), own.PEM)
	}
	install(ca, "first")
	s.Start()
	listed := x509.NewCertPool()
	listed.AddCert(&x509.Certificate{Raw: []byte("another"), RawSubject: []byte{0x30, 0}})
	config := &tls.Config{Certificates: []tls.Certificate{ca.Issue("supplier", nil).Certificate}, ClientAuth: tls.RequireAnyClientCert,
		ClientCAs: listed}
	b := newBackEnd(t, config, func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(map[string]int{"first": 201, "second": 202}[r.TLS.PeerCertificates[0].Subject.CommonName])
	})
	s.run(callFlow("F", "URL('"+b.URL+"') CERTLABL('buyer') TIMEOUT(2)", true))
	call := func(status, text string) {
		t.Helper()
		s.Put("F", "x")
		s.expect("F", status, text)
	}
	call("201", "")
	install(ca, "second")
	s.MQSC("REFRESH SECURITY TYPE(SSL)")
	call("202", "")
	install(stranger, "second")
	s.MQSC("REFRESH SECURITY TYPE(SSL)")
	call("502", "HTTPSKeyStore")
}
