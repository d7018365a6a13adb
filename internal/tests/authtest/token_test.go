package authtest

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/token"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/mq"
)

func bearer(token string) mq.Options { return WithToken(mq.Options{}, token) }

func tokenRig(t *testing.T) (*rig, *Issuer) {
	t.Parallel()
	issuer := StartIssuer(t)
	r := newRig(t, fmt.Sprintf("JWKS:\nIssuerName=%[1]s\nEndpoint=%[1]s/certs\nUserClaim=preferred_username\nAudience=orders\n"+
		"SSL:\nHTTPSKeyStore=issuer-ca.pem", issuer.Name))
	r.write("issuer-ca.pem", issuer.CA.PEM())
	r.grant("PRINCIPAL('checkout')")
	r.MQSC("ALTER QMGR CONNAUTH(FILE)\nREFRESH SECURITY")
	return r, issuer
}

func TestBadTokensAreRefusedAndNotLogged(t *testing.T) {
	r, issuer := tokenRig(t)
	with := func(claim string, v any) string { return issuer.Sign(issuer.Key, map[string]any{claim: v}) }
	good := with("aud", []string{"billing", "orders"})
	r.admits(bearer(good))
	parts := strings.Split(good, ".")
	r.addUser("chief", "mqm")
	secrets := slices.Clone(parts)
	const user = "preferred_username"
	for text, cause := range map[string]string{
		with("exp", time.Now().Add(-2*time.Minute).Unix()): "expired",
		with("nbf", time.Now().Add(time.Hour).Unix()):      "not valid yet",
		with("exp", nil):                           "no exp",
		with("iss", "other"):                       "no JWKS stanza",
		with("aud", "billing"):                     "audience",
		with("aud", nil):                           "audience",
		with(user, nil):                            "no user name",
		with(user, 7):                              "no user name",
		with(user, "thirteenchars"):                "longer than 12",
		with(user, "root"):                         "local administrator",
		with(user, "chief"):                        "local administrator",
		with(user, "root "):                        "not a valid user",
		with(user, "root\x00"):                     "not a valid user",
		with(user, "stranger"):                     "lacks CONNECT",
		with("padding", strings.Repeat("x", 7000)): "longer than 8192",
		issuer.Sign(NewKey(t, "first"), nil):       "signature is wrong",
		issuer.Sign(jose.JSONWebKey{Key: make([]byte, 32), KeyID: "first", Algorithm: "HS256"}, nil): "not a JWT signed",
		base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + parts[1] + ".":        "not a JWT signed",
		"": "not a JWT signed",
	} {
		r.denies(bearer(text), cause)
		secrets = append(secrets, strings.FieldsFunc(text, func(c rune) bool { return c == '.' })...)
	}
	r.denies(mq.Options{User: "checkout", Password: good})
	r.keepsSecret(secrets...)
	if m := r.Get("ORDERS"); m.User != "checkout" {
		t.Errorf("UserIdentifier is %q", m.User)
	}
}

func TestKnownKeysNeedNoIssuer(t *testing.T) {
	testtier.Long(t)
	r, issuer := tokenRig(t)
	client := bearer(issuer.Sign(issuer.Key, nil))
	for range 101 {
		r.admits(client)
	}
	if n := issuer.Fetches.Load(); n != 1 {
		t.Errorf("%d fetches", n)
	}
	issuer.Down.Store(true)
	r.addUser("shop")
	r.admits(client)
	r.admits(as("shop"))
	r.Restart()
	r.postpones(client, "status 503")
	r.write("issuer-ca.pem", r.ca.PEM())
	r.MQSC("REFRESH SECURITY")
	r.postpones(client, "failed to verify certificate")
}

func TestRefreshRereadsIssuers(t *testing.T) {
	r, issuer := tokenRig(t)
	key, err := issuer.Key.Public().MarshalJSON()
	check(t, err)
	r.write("keys.json", "\ufeff{\"keys\":[{\"kty\":\"future\"},\r\n"+string(key)+"]}")
	r.addINI("JWKS:\nIssuerName=second\nEndpoint=file:" + r.Dir() + "/keys.json")
	r.MQSC("REFRESH SECURITY")
	r.WaitLog("second", "has no Audience")
	client := bearer(issuer.Sign(issuer.Key, map[string]any{"iss": "second"}))
	r.denies(client, "set Audience")
	r.Restart()
	r.denies(client, "set Audience")
	r.addINI("Audience=orders")
	r.MQSC("REFRESH SECURITY")
	r.denies(client, "needs a UserClaim")
	r.MQSC("ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) ADOPTCTX(NO)\nREFRESH SECURITY")
	r.admits(client)
	r.addINI("Audiance=billing\nAuthToken:\nCertLabel=token")
	r.Restart()
	r.denies(client, "Audiance is unknown")
	r.WaitLog("AuthToken", "JWKS")
}

func TestKeysRotate(t *testing.T) {
	t.Parallel()
	issuer, now, second := StartIssuer(t), clock.NewFake(time.Now()), NewKey(t, "second")
	v := token.New([]token.Issuer{{Name: issuer.Name, Endpoint: issuer.Name, Audience: "orders"}}, nil,
		token.Options{Clock: now, Log: new(zerolog.Nop()), TLS: func() (*tls.Config, error) { return issuer.CA.Client(), nil }})
	after := func(d time.Duration, key jose.JSONWebKey, valid bool, fetches int64) {
		t.Helper()
		now.Advance(d)
		withinSkew := map[string]any{"exp": now.Now().Unix() - 50, "nbf": now.Now().Unix() + 50}
		if _, err := v.Verify(t.Context(), issuer.Sign(key, withinSkew)); (err == nil) != valid || issuer.Fetches.Load() != fetches {
			t.Fatalf("error %v after %d fetches", err, issuer.Fetches.Load())
		}
	}
	after(0, issuer.Key, true, 1)
	issuer.Publish(issuer.Key, second)
	after(9*time.Second, second, false, 1)
	after(time.Second, second, true, 2)
	issuer.Publish(second)
	after(14*time.Minute, issuer.Key, true, 2)
	after(time.Minute, issuer.Key, false, 3)
}
