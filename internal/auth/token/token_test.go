package token

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

func TestEndpointsNeedTLSOrAFile(t *testing.T) {
	for endpoint, valid := range map[string]bool{"https://localhost/keys": true, "file:/keys": true, "file:///keys": true,
		"http://localhost/keys": false, "file:keys": false, "": false, ":": false} {
		if err := (Issuer{Name: "shop", Endpoint: endpoint, Audience: "orders"}).Check(); (err == nil) != valid {
			t.Errorf("%q: %v", endpoint, err)
		}
	}
}

func TestUnusableKeySetsAreErrors(t *testing.T) {
	for _, text := range []string{"", "<html>", "{}", `{"keys":[]}` + strings.Repeat(" ", maxKeySet)} {
		if _, _, err := parseKeys([]byte(text)); err == nil {
			t.Errorf("%.20q was accepted", text)
		}
	}
}

func FuzzKeySetHasOnlyPublicKeys(f *testing.F) {
	f.Add(`{"keys":[{"kty":"oct","k":"AAAA"},{"kty":"RSA","n":"AQAB","e":"AQAB"},null]}`)
	f.Fuzz(func(t *testing.T, text string) {
		keys, _, _ := parseKeys([]byte(text))
		for _, key := range keys {
			if !key.IsPublic() {
				t.Fatalf("%T", key.Key)
			}
		}
	})
}

func FuzzUnsignedTokenIsRefused(f *testing.F) {
	const claims = `{"iss":"shop","aud":["orders"],"exp":4102444800,"nbf":1.5,"user":"app"}`
	for _, header := range []string{`{"alg":"none"}`, `{"alg":"RS256","kid":"1"}`, `{"alg":"PS512","crit":["b64"],"b64":false}`,
		`{"alg":"ES256","jwk":{"kty":"EC"},"x5c":[""]}`} {
		f.Add(header, claims, "signature")
	}
	keys, _, err := parseKeys([]byte(`{"keys":[{"kty":"RSA","kid":"1","e":"AQAB","n":"` + strings.Repeat("9", 344) + `"}]}`))
	if err != nil || len(keys) != 1 {
		f.Fatal(keys, err)
	}
	now := clock.NewFake(time.Now())
	v := New([]Issuer{{Name: "shop", Endpoint: "file:/unused", UserClaim: "user", Audience: "orders"}}, nil, Options{Clock: now})
	v.issuers["shop"].current.Store(&keySet{keys: keys, fetched: now.Now(), tried: now.Now()})
	encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	f.Fuzz(func(t *testing.T, header, claims, signature string) {
		for _, text := range []string{header, encode(header) + "." + encode(claims) + "." + encode(signature)} {
			if user, err := v.Verify(t.Context(), text); err == nil || user != "" {
				t.Fatalf("%q was accepted as %q", text, user)
			}
		}
	})
}

func TestKeysAreUsedWhateverTheirCertificateMembersHold(t *testing.T) {
	numbers := `{"kty":"RSA","e":"AQAB","n":"` + strings.Repeat("9", 344) + `",`
	keys, skipped, err := parseKeys([]byte(`{"keys":[` + numbers + `"x5c":["MAA="]},` + numbers + `"x5t":"AAAA=="},{"kty":"RSA"}]}`))
	if err != nil || len(keys) != 2 || len(skipped) != 1 || !strings.Contains(skipped[0].Error(), "key 3") {
		t.Errorf("%d keys, skipped %v, %v", len(keys), skipped, err)
	}
}
