package authtest

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Issuer signs tokens, and serves its keys at every path of an HTTPS port.
type Issuer struct {
	Addr, Name string
	CA         *CA
	Key        jose.JSONWebKey // published from the start
	Fetches    atomic.Int64
	Down       atomic.Bool

	t         testing.TB
	published atomic.Pointer[jose.JSONWebKeySet]
}

// NewKey creates an RS256 key.
func NewKey(t testing.TB, id string) jose.JSONWebKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	check(t, err)
	return jose.JSONWebKey{Key: key, KeyID: id, Algorithm: "RS256"}
}

// StartIssuer starts an issuer for the rest of the test.
func StartIssuer(t testing.TB) *Issuer {
	i := &Issuer{t: t, CA: NewCA(t), Key: NewKey(t, "first")}
	i.Publish(i.Key)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if i.Fetches.Add(1); i.Down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(i.published.Load()) // the caller may have gone
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{i.CA.Issue("issuer", nil).Certificate}}
	server.StartTLS()
	t.Cleanup(server.Close)
	i.Addr, i.Name = server.Listener.Addr().String(), server.URL+"/realms/shop"
	return i
}

// Publish replaces the key set.
func (i *Issuer) Publish(keys ...jose.JSONWebKey) {
	set := &jose.JSONWebKeySet{}
	for _, key := range keys {
		set.Keys = append(set.Keys, key.Public())
	}
	i.published.Store(set)
}

// Sign returns a token of user checkout for audience orders. A change to nil removes a claim.
func (i *Issuer) Sign(key jose.JSONWebKey, changes map[string]any) string {
	claims := map[string]any{"iss": i.Name, "aud": "orders", "preferred_username": "checkout", "exp": time.Now().Add(year).Unix()}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, v any) bool { return v == nil })
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key}, nil)
	check(i.t, err)
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	check(i.t, err)
	return token
}
