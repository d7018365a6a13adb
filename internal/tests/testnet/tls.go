package testnet

import (
	"os"
	"path/filepath"
)

// UseCertificate gives a node one of tlsconfig's test certificates, and trust in their authority. The test's package must
// be directly below this one.
func (n *Node) UseCertificate(name string) {
	n.t.Helper()
	dir := n.t.TempDir()
	for to, from := range map[string]string{"own.crt": name + ".pem", "own.key": name + ".key", "trust.pem": "ca.pem"} {
		data, err := os.ReadFile(filepath.Join("../../../auth/tlsconfig/testdata", from))
		n.check(err)
		n.check(os.WriteFile(filepath.Join(dir, to), data, 0o600))
	}
	n.MQSC("ALTER QMGR SSLKEYR('%s')\nREFRESH SECURITY TYPE(SSL)", dir)
}
