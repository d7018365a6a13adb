// Package tlsconfig loads a queue manager's key repository and applies the TLS attributes of channels to inbound and
// outbound connections.
package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// Policy holds the TLS attributes of a channel.
type Policy struct {
	CipherSpec string // SSLCIPH; blank for no TLS
	CertLabel  string // CERTLABL
	PeerName   string // SSLPEER
	NeedCert   bool   // SSLCAUTH(REQUIRED)
	// NeverAskBrowsers is SSLCAUTH(NEVER). A browser abandons a WebSocket if the server asks for a certificate that it has yet to choose.
	// Other clients are still asked, because CHLAUTH can map their certificates.
	NeverAskBrowsers bool
}

var errNoKeys = errors.New("the queue manager has no certificate: see docs/security.md for where SSLKEYR looks for one")

// certificate returns the certificate that a channel presents.
func (r *keyring) certificate(channel, label string) (*tls.Certificate, error) {
	switch {
	case r == nil || r.standard == nil:
		return nil, errNoKeys
	case label == "":
		return r.standard, nil
	}
	if cert := r.byLabel[strings.ToLower(label)]; cert != nil {
		return cert, nil
	}
	return nil, fmt.Errorf("channel %s: there is no certificate CERTLABL(%s)", channel, label)
}

// serverCertificate is certificate for an inbound connection.
func (r *keyring) serverCertificate(channel, label string) (*tls.Certificate, error) {
	switch {
	case label != "" || !r.hasCertificate():
		return r.certificate(channel, label)
	case r.serving == nil:
		return nil, errors.New("the queue manager's certificates are only for clients: add one for servers, or name one in CERTLABL")
	}
	return r.serving, nil
}

// Server returns the configuration for an inbound connection. policyOf is called if the peer names a channel by SNI.
// A peer certificate is verified if one is sent; Policy.Check decides later whether one was required.
func (k *Keys) Server(policyOf func(channel string) Policy) *tls.Config {
	return k.server(ChannelOfSNI, policyOf)
}

// ChannelServer is Server for a port that belongs to one channel, so the server name is ignored.
func (k *Keys) ChannelServer(channel string, p Policy) *tls.Config {
	return k.server(func(string) (string, bool) { return channel, true }, func(string) Policy { return p })
}

func (k *Keys) server(channelOf func(serverName string) (string, bool), policyOf func(channel string) Policy) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(hi *tls.ClientHelloInfo) (*tls.Config, error) {
		var p Policy
		spec, _ := auth.FindCipherSpec("ANY_TLS12_OR_HIGHER")
		name, named := channelOf(hi.ServerName)
		if named {
			p = policyOf(name)
		} else {
			spec.Suites = everySuite()
		}
		if s, ok := auth.FindCipherSpec(p.CipherSpec); ok {
			spec = s
			preferSuite(hi, spec)
		}
		ring := k.ring.Load()
		cert, err := ring.serverCertificate(name, p.CertLabel)
		if err != nil {
			return nil, err
		}
		rules := k.channelRules()
		clientAuth, verify := rules.clientVerification(ring)
		if p.NeverAskBrowsers && slices.Contains(hi.SupportedProtos, "http/1.1") {
			clientAuth = tls.NoClientCert
		}
		return rules.restrict(&tls.Config{MinVersion: spec.Min, MaxVersion: spec.Max, CipherSuites: spec.Suites, Certificates: []tls.Certificate{*cert},
			DynamicRecordSizingDisabled: true, // IBM's .NET client 9.2 hangs on a segment that arrives in many short records
			ClientAuth:                  clientAuth, ClientCAs: ring.trust, VerifyConnection: verify}, cert, hi)
	}}
}

// preferSuite makes the handshake select the one TLS 1.3 suite that a channel names, if the peer offers it. crypto/tls has
// no setting for this, but it selects from the slice in hi. Policy.Check verifies the result.
func preferSuite(hi *tls.ClientHelloInfo, spec auth.CipherSpec) {
	if spec.Min == tls.VersionTLS13 && len(spec.Suites) == 1 && slices.Contains(hi.CipherSuites, spec.Suites[0]) {
		for i := range hi.CipherSuites {
			hi.CipherSuites[i] = spec.Suites[0]
		}
	}
}

// Client returns the configuration for an outbound channel. As in IBM MQ, the partner is identified by its certificate
// chain and SSLPEER, not by host name, so verifyServer replaces the standard verification.
func (k *Keys) Client(channel string, p Policy) (*tls.Config, error) {
	spec, ok := auth.FindCipherSpec(p.CipherSpec)
	if !ok {
		return nil, p.unsupported()
	}
	ring := k.ring.Load()
	cert, err := ring.certificate(channel, p.CertLabel)
	if ring != nil && !ring.hasCertificate() && p.CertLabel == "" {
		cert, err = &tls.Certificate{}, nil // anonymous: the partner needs SSLCAUTH(OPTIONAL)
	}
	if err != nil {
		return nil, err
	}
	rules := k.channelRules()
	verifyServer := func(st tls.ConnectionState) error { return ring.verifyPeer(st, x509.ExtKeyUsageServerAuth, rules) }
	return rules.restrict(&tls.Config{MinVersion: spec.Min, MaxVersion: spec.Max, CipherSuites: spec.Suites, ServerName: sniOfChannel(channel),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil },
		InsecureSkipVerify:   true, VerifyConnection: verifyServer}, cert, nil)
}

// verifyPeer checks the chain of a peer that sent at least one certificate.
func (r *keyring) verifyPeer(st tls.ConnectionState, usage x509.ExtKeyUsage, rules Restrictions) error {
	if rules.AnyKeyUsage {
		usage = x509.ExtKeyUsageAny
	}
	opts := x509.VerifyOptions{Roots: r.trust, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	for _, c := range st.PeerCertificates[1:] {
		opts.Intermediates.AddCert(c)
	}
	chains, err := st.PeerCertificates[0].Verify(opts)
	if err != nil {
		return err
	}
	st.VerifiedChains = chains
	return rules.verifier(r)(st)
}

// everySuite lists the cipher suites offered to a peer that names no channel.
func everySuite() []uint16 {
	var out []uint16
	for _, n := range auth.CipherSpecs() {
		s, _ := auth.FindCipherSpec(n)
		out = append(out, s.Suites...)
	}
	return out
}

// Mismatch reports a connection that violates a channel's policy.
type Mismatch struct {
	Attribute string // SSLCIPH, SSLCAUTH or SSLPEER
	text      string
}

func (m *Mismatch) Error() string { return m.text }

func mismatch(attribute, format string, a ...any) *Mismatch {
	return &Mismatch{attribute, fmt.Sprintf(format, a...)}
}

func (p Policy) unsupported() *Mismatch {
	return mismatch("SSLCIPH", "SSLCIPH(%s) is not supported; use one of %s", p.CipherSpec, strings.Join(auth.CipherSpecs(), " "))
}

// Check compares a connection with the policy. st is nil without TLS; peer names the other end in messages.
func (p Policy) Check(st *tls.ConnectionState, peer string) *Mismatch {
	spec, ok := auth.FindCipherSpec(p.CipherSpec)
	switch {
	case p.CipherSpec == "" && st == nil:
		return nil
	case p.CipherSpec == "":
		return mismatch("SSLCIPH", "the %s uses TLS and the channel has SSLCIPH( )", peer)
	case !ok:
		return p.unsupported()
	case st == nil:
		return mismatch("SSLCIPH", "the %s does not use TLS and the channel has SSLCIPH(%s)", peer, p.CipherSpec)
	case !spec.Allows(st.Version, st.CipherSuite):
		return mismatch("SSLCIPH", "the %s uses %s with %s and the channel has SSLCIPH(%s)", peer,
			tls.VersionName(st.Version), tls.CipherSuiteName(st.CipherSuite), p.CipherSpec)
	case len(st.PeerCertificates) == 0 && p.NeedCert:
		return mismatch("SSLCAUTH", "the %s sent no certificate and the channel has SSLCAUTH(REQUIRED)", peer)
	case p.PeerName == "":
		return nil
	case len(st.PeerCertificates) == 0:
		return mismatch("SSLCAUTH", "the %s sent no certificate and the channel has SSLPEER(%s)", peer, p.PeerName)
	}
	if name := auth.SubjectOf(st.PeerCertificates[0]); !auth.MatchPeer(p.PeerName, name) {
		return mismatch("SSLPEER", "the certificate of the %s is %s and the channel has SSLPEER(%s)", peer, name, p.PeerName)
	}
	return nil
}
