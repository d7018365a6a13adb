// Package token verifies JSON Web Tokens against the key sets of configured issuers.
package token

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"path"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

const (
	maxLength = 8192
	clockSkew = time.Minute
)

var algorithms = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512,
	jose.ES256, jose.ES384, jose.ES512}

// Issuer is a JWKS stanza of qm.ini.
type Issuer struct {
	Name, Endpoint, UserClaim, Audience string
	Err                                 error // a fault in the stanza
}

// Check says why the issuer's tokens are all refused.
func (i Issuer) Check() error {
	u, err := url.Parse(i.Endpoint)
	switch {
	case i.Err != nil:
		return i.Err
	case i.Name == "":
		return errors.New("IssuerName is missing")
	case err != nil || !(u.Scheme == "https" && u.Host != "" || u.Scheme == "file" && u.Host == "" && path.IsAbs(u.Path)):
		return errors.New("the Endpoint must be an https: URL, or a file: URL with an absolute path")
	case i.Audience == "":
		return errors.New("it has no Audience, which tells this service's tokens from those for others; " +
			"set Audience to the value of their aud claim, and run REFRESH SECURITY")
	}
	return nil
}

// Options are what a Verifier needs from the queue manager.
type Options struct {
	Clock        clock.Clock
	Log          *zerolog.Logger
	TLS          func() (*tls.Config, error) // for endpoints
	LoopbackOnly bool
}

// Verifier implements auth.TokenVerifier.
type Verifier struct {
	clock   clock.Clock
	issuers map[string]*keySource
}

// New fetches nothing. The keys of previous, which may be nil, serve until they can be fetched again.
// Of two issuers with one name, the later applies.
func New(issuers []Issuer, previous *Verifier, o Options) *Verifier {
	v := &Verifier{clock: o.Clock, issuers: map[string]*keySource{}}
	for _, issuer := range issuers {
		source := &keySource{Issuer: issuer, opt: o, fetching: make(chan struct{}, 1)}
		initial := &keySet{}
		if previous != nil {
			if old := previous.issuers[issuer.Name]; old != nil && old.Endpoint == issuer.Endpoint {
				initial.keys = old.current.Load().keys
			}
		}
		source.current.Store(initial)
		v.issuers[issuer.Name] = source
	}
	return v
}

// Verify implements auth.TokenVerifier. Its errors omit those of the parser, which can quote the token.
func (v *Verifier) Verify(ctx context.Context, text string) (user string, err error) {
	if len(text) > maxLength {
		return "", fmt.Errorf("the token is longer than %d characters", maxLength)
	}
	var claims jwt.Claims
	parsed, err := jwt.ParseSigned(text, algorithms)
	if err != nil || parsed.UnsafeClaimsWithoutVerification(&claims) != nil {
		return "", errors.New("the token is not a JWT signed with an RS, PS or ES algorithm")
	}
	source := v.issuers[claims.Issuer]
	if source == nil {
		return "", fmt.Errorf("qm.ini has no JWKS stanza for the token's issuer %.200q", claims.Issuer)
	}
	if err := source.Check(); err != nil {
		return "", fmt.Errorf("JWKS stanza of %q: %w", source.Name, err)
	}
	keys, err := source.keysFor(ctx, parsed.Headers[0].KeyID)
	if err != nil {
		return "", err
	}
	for _, key := range keys {
		var all map[string]any
		if (key.Algorithm == "" || key.Algorithm == parsed.Headers[0].Algorithm) && parsed.Claims(key, &all) == nil {
			return source.accept(&claims, all, v.clock.Now())
		}
	}
	return "", errors.New("the token's signature is wrong")
}

// accept checks the claims of a token whose signature is right.
func (i Issuer) accept(claims *jwt.Claims, all map[string]any, now time.Time) (string, error) {
	user, _ := all[i.UserClaim].(string)
	switch {
	case claims.Expiry == nil:
		return "", errors.New("the token has no exp claim")
	case now.Add(-clockSkew).After(claims.Expiry.Time()):
		return "", fmt.Errorf("the token expired at %s", claims.Expiry.Time().UTC().Format(time.RFC3339))
	case claims.NotBefore != nil && now.Add(clockSkew).Before(claims.NotBefore.Time()):
		return "", errors.New("the token is not valid yet")
	case !claims.Audience.Contains(i.Audience):
		return "", fmt.Errorf("the token's audience does not include %s", i.Audience)
	case i.UserClaim == "":
		return "", nil
	case user == "":
		return "", fmt.Errorf("the token has no user name in its claim %s", i.UserClaim)
	}
	return user, nil
}
