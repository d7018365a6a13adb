package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func FuzzSecurityStanzas(f *testing.F) {
	f.Add("JWKS:\nIssuerName=shop\nEndpoint=https://localhost/keys\nAudience='x'\nAuthToken:\nCertLabel=a")
	f.Add("SSL:\nAllowedCipherSpecs=ANY,TLS_AES_256_GCM_SHA384\nMinimumRSAKeySize=x\nSecurity:\nFailClosed=NO")
	f.Add("JWK\u017f:\nIssuerName=shop") // equal to JWKS when folded, but not in lower case
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, ini string) {
		if err := os.WriteFile(filepath.Join(dir, FileName), []byte(ini), 0o600); err != nil {
			t.Fatal(err)
		}
		var c Config
		if c.read(filepath.Join(dir, FileName)) == nil && c.FailOpen && !strings.Contains(strings.ToLower(ini), "failclosed") {
			t.Fatalf("%q turned the protections off", ini)
		}
	})
}
