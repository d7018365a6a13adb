package authtest

import (
	"crypto/x509"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func serverOnly(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }

func TestCertificateWithoutClientAuth(t *testing.T) {
	t.Parallel()
	r, sender := newRig(t, ""), &rig{t: t, Node: testnet.Start(t, "A", testnet.Options{})}
	testnet.Channel(sender.Node, r.Node, "SSLCIPH(ANY_TLS12_OR_HIGHER)")
	r.MQSC("ALTER CHANNEL(A.QM1) CHLTYPE(RCVR) SSLCIPH(ANY_TLS12_OR_HIGHER) SSLPEER('CN=A')")
	cert := r.ca.Issue("A", nil, serverOnly)
	sender.write("ssl/trust.pem", r.ca.PEM())
	sender.write("ssl/qm.pem", cert.PEM)
	contains(t, sender.MQSC(refreshKeys), "AMQ8995W", "clientAuth")
	contains(t, string(sender.Request("GET", "/qmgrd/security")), "RFC5280EKUChecks")
	const ping = "PING CHANNEL(A.QM1)"
	sender.fails(ping)
	r.WaitLog("key usage")

	r.addINI("SSL:\nRFC5280EKUChecks=FALSE")
	r.Restart()
	sender.MQSC(ping)
	r.admits(r.overTLS(cert))
	r.admits(r.overTLS())

	// All other checks remain.
	r.write("ssl/ca.crl", r.ca.CRL(cert))
	r.MQSC(refreshKeys)
	sender.fails(ping)
	r.WaitLog("is revoked")
	sender.write("ssl/qm.pem", NewCA(t).Issue("A", nil, serverOnly).PEM)
	sender.MQSC(refreshKeys)
	sender.fails(ping)
	r.WaitLog("unknown authority")
}
