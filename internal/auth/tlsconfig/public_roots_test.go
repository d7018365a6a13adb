package tlsconfig

import (
	"crypto/x509"
	"os"
	"os/exec"
	"testing"
)

// A process loads the system's roots once, so the test runs itself again without any.
func TestIssuerHasPublicRootsWhereTheSystemHasNone(t *testing.T) {
	if os.Getenv("SSL_CERT_FILE") != os.DevNull {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "SSL_CERT_FILE="+os.DevNull, "SSL_CERT_DIR="+t.TempDir())
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	config, err := new(Keys).Issuer("")
	if err != nil || config.RootCAs != nil {
		t.Fatalf("the system's roots are not used: %v", err)
	}
	if roots, err := x509.SystemCertPool(); err != nil || roots.Equal(x509.NewCertPool()) {
		t.Errorf("there are no roots: %v", err)
	}
}
