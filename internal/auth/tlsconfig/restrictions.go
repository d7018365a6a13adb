package tlsconfig

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// Restrictions are the queue manager's rules for TLS, beyond those of a channel.
type Restrictions struct {
	FIPS       bool // SSLFIPS
	MinRSABits int  // MinimumRSAKeySize
	// A revocation list must cover every certificate (SSLCRLNL), or those that name a responder or a distribution point.
	CRLForAll, CRLForOCSP, CRLForCDP bool

	// The rest applies only to channels.
	SuiteB128, SuiteB192 bool
	AnyKeyUsage          bool     // RFC5280EKUChecks=FALSE
	CipherSpecs          []string // AllowedCipherSpecs; nil allows all
	RequiredBy           string   // a setting that forbids channels without TLS
	Unsupported          string   // a setting that cannot be enforced
}

func (k *Keys) channelRules() Restrictions {
	if k == nil || k.Restrictions == nil {
		return Restrictions{}
	}
	return k.Restrictions()
}

// Check is Policy.Check with the queue manager's restrictions.
func (k *Keys) Check(p Policy, st *tls.ConnectionState, peer string) *Mismatch {
	if setting := k.channelRules().RequiredBy; setting != "" && st == nil {
		return mismatch("SSLCIPH", "%v", refusal("the %s does not use TLS, which %s requires", peer, setting))
	}
	return p.Check(st, peer)
}

// serviceRules apply to HTTPS and LDAP.
func (k *Keys) serviceRules() Restrictions {
	r := k.channelRules()
	r.SuiteB128, r.SuiteB192, r.CipherSpecs, r.Unsupported = false, false, nil, ""
	return r
}

func refusal(format string, a ...any) error {
	return fmt.Errorf("%s; %s", fmt.Sprintf(format, a...), auth.FailClosedHint)
}

func (r Restrictions) suiteB() bool { return r.SuiteB128 || r.SuiteB192 }

func versionOf(suite uint16) uint16 {
	if suite>>8 == tls.TLS_AES_128_GCM_SHA256>>8 {
		return tls.VersionTLS13
	}
	return tls.VersionTLS12
}

// forbids returns the setting that rules out a cipher suite, or "".
func (r Restrictions) forbids(suite uint16) string {
	listed := func(name string) bool {
		spec, ok := auth.FindCipherSpec(name)
		return ok && spec.Allows(versionOf(suite), suite)
	}
	switch {
	case r.suiteB() && !(r.SuiteB128 && suite == tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 ||
		r.SuiteB192 && suite == tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384):
		return "SUITEB"
	case r.CipherSpecs != nil && !slices.ContainsFunc(r.CipherSpecs, listed):
		return "AllowedCipherSpecs"
	case r.FIPS && !strings.Contains(auth.CipherSpecOf(versionOf(suite), suite), "AES"):
		return "SSLFIPS(YES)"
	}
	return ""
}

func (r Restrictions) curves() []tls.CurveID {
	switch {
	case r.SuiteB128:
		return []tls.CurveID{tls.CurveP256, tls.CurveP384}
	case r.SuiteB192:
		return []tls.CurveID{tls.CurveP384}
	case r.FIPS:
		return []tls.CurveID{tls.CurveP256, tls.CurveP384, tls.CurveP521}
	}
	return nil
}

// restrict narrows a configuration. own may be nil or empty, and hello is nil for an outbound connection.
func (r Restrictions) restrict(c *tls.Config, own *tls.Certificate, hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if r.Unsupported != "" {
		return nil, refusal("the queue manager has %s, which qmgrd cannot enforce", r.Unsupported)
	}
	if own != nil && own.Leaf != nil {
		if err := r.checkAlgorithms(own.Leaf); err != nil {
			return nil, err
		}
	}
	if !r.FIPS && !r.suiteB() && r.CipherSpecs == nil {
		return c, nil
	}
	allowed, setting := r.allowedSuites(c, hello)
	if len(allowed) == 0 {
		return nil, refusal("no cipher suite suits the peer, SSLCIPH and %s", setting)
	}
	c.CipherSuites, c.CurvePreferences = allowed, r.curves()
	if i := slices.IndexFunc(allowed, func(s uint16) bool { return versionOf(s) == tls.VersionTLS13 }); i < 0 {
		c.MaxVersion = tls.VersionTLS12
	} else if hello != nil { // see preferSuite
		for j, offered := range hello.CipherSuites {
			if versionOf(offered) == tls.VersionTLS13 && !slices.Contains(allowed, offered) {
				hello.CipherSuites[j] = allowed[i]
			}
		}
	}
	return c, nil
}

// allowedSuites returns the suites that the configuration, the peer and the rules share, and a setting that ruled one out.
func (r Restrictions) allowedSuites(c *tls.Config, hello *tls.ClientHelloInfo) (allowed []uint16, setting string) {
	spec := auth.CipherSpec{Min: c.MinVersion, Max: c.MaxVersion, Suites: c.CipherSuites}
	candidates := c.CipherSuites
	if candidates == nil {
		for _, suite := range tls.CipherSuites() {
			candidates = append(candidates, suite.ID)
		}
	}
	setting = "the queue manager's restrictions"
	for _, suite := range candidates {
		if by := r.forbids(suite); by != "" {
			setting = by
		} else if spec.Allows(versionOf(suite), suite) && (hello == nil || slices.Contains(hello.CipherSuites, suite)) {
			allowed = append(allowed, suite)
		}
	}
	return allowed, setting
}

// checkAlgorithms checks the key and signature of a certificate.
func (r Restrictions) checkAlgorithms(cert *x509.Certificate) error {
	var rsaBits, curveBits int
	switch key := cert.PublicKey.(type) {
	case *rsa.PublicKey:
		rsaBits = key.N.BitLen()
	case *ecdsa.PublicKey:
		curveBits = key.Params().BitSize
	}
	suiteBKey := curveBits == 384 || r.SuiteB128 && curveBits == 256
	suiteBSignature := cert.SignatureAlgorithm == x509.ECDSAWithSHA384 || r.SuiteB128 && cert.SignatureAlgorithm == x509.ECDSAWithSHA256
	var setting string
	switch {
	case r.suiteB() && !(suiteBKey && suiteBSignature):
		setting = "SUITEB"
	case r.FIPS && rsaBits < 2048 && curveBits < 256:
		setting = "SSLFIPS(YES)"
	case rsaBits > 0 && rsaBits < r.MinRSABits:
		setting = "MinimumRSAKeySize"
	default:
		return nil
	}
	return refusal("%s does not allow the key or signature of certificate %s", setting, auth.SubjectOf(cert))
}

// needsCRL returns the setting that demands a revocation check of a certificate, or "".
func (r Restrictions) needsCRL(cert *x509.Certificate) string {
	switch {
	case r.CRLForAll:
		return "SSLCRLNL"
	case r.CRLForOCSP && len(cert.OCSPServer) > 0:
		return "OCSPAuthentication"
	case r.CRLForCDP && len(cert.CRLDistributionPoints) > 0:
		return "CDPCheckExtensions"
	}
	return ""
}

func (r Restrictions) checkChain(chain []*x509.Certificate, lists []*crl) error {
	for i, cert := range chain {
		if err := r.checkAlgorithms(cert); err != nil {
			return err
		}
		isAnchor := i > 0 && i == len(chain)-1
		covered := slices.ContainsFunc(lists, func(l *crl) bool { return l.covers(cert) })
		if setting := r.needsCRL(cert); setting != "" && !isAnchor && !covered {
			return refusal("%s requires a revocation check of certificate %s, and no CRL file covers its issuer %s",
				setting, auth.SubjectOf(cert), auth.NameOf(cert.Issuer))
		}
	}
	return nil
}

// verifier checks a handshake whose certificate chains have been verified.
func (r Restrictions) verifier(ring *keyring) func(tls.ConnectionState) error {
	return func(st tls.ConnectionState) (err error) {
		if setting := r.forbids(st.CipherSuite); setting != "" {
			return refusal("%s does not allow %s", setting, tls.CipherSuiteName(st.CipherSuite))
		}
		for _, chain := range st.VerifiedChains {
			if err = r.checkChain(chain, ring.crls); err == nil {
				return ring.checkRevocation(st.VerifiedChains)
			}
		}
		return err
	}
}
