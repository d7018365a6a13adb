package keydb

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
)

const (
	minRSABits, defaultRSABits, maxRSABits = 1024, 2048, 8192
	// backdating makes a new certificate valid on hosts whose clocks are behind.
	backdating = 24 * time.Hour
)

// Spec describes a new key and its certificate.
type Spec struct {
	DN        string
	Algorithm x509.SignatureAlgorithm // it decides between RSA and elliptic curves
	Bits      int                     // 0 for the default
	Days      int
	CA        bool
	DNSNames  []string
	IPs       []net.IP
}

func (s Spec) newKey() (crypto.Signer, error) {
	defaultBits := map[x509.SignatureAlgorithm]int{x509.ECDSAWithSHA256: 256, x509.ECDSAWithSHA384: 384, x509.ECDSAWithSHA512: 521}
	curveBits, isEC := defaultBits[s.Algorithm]
	if isEC {
		curves := map[int]elliptic.Curve{256: elliptic.P256(), 384: elliptic.P384(), 512: elliptic.P521(), 521: elliptic.P521()}
		curve := curves[cmp.Or(s.Bits, curveBits)]
		if curve == nil {
			return nil, fmt.Errorf("-size %d: an elliptic curve has 256, 384 or 521 bits", s.Bits)
		}
		return ecdsa.GenerateKey(curve, rand.Reader)
	}
	bits := cmp.Or(s.Bits, defaultRSABits)
	if bits < minRSABits || bits > maxRSABits || bits%8 != 0 {
		return nil, fmt.Errorf("-size %d: an RSA key has %d to %d bits, in steps of 8", bits, minRSABits, maxRSABits)
	}
	return rsa.GenerateKey(rand.Reader, bits)
}

// encodeDN encodes a distinguished name, whose written order is the reverse of a certificate's.
func encodeDN(text string) ([]byte, error) {
	dn, ok := auth.ParseDN(text)
	if !ok {
		return nil, fmt.Errorf("-dn %q is not a distinguished name, such as CN=QM1,O=Example,C=GB", text)
	}
	var sequence pkix.RDNSequence
	for _, attribute := range slices.Backward(dn) {
		if attribute.Value == "" {
			return nil, fmt.Errorf("-dn %q: %s has no value", text, attribute.Type)
		}
		part := pkix.AttributeTypeAndValue{Value: attribute.Value}
		for number := range strings.SplitSeq(attribute.OID(), ".") {
			n, _ := strconv.Atoi(number)
			part.Type = append(part.Type, n)
		}
		if attribute.Type == "MAIL" || attribute.Type == "DC" {
			part.Value = asn1.RawValue{Tag: asn1.TagIA5String, Bytes: []byte(attribute.Value)}
		}
		sequence = append(sequence, pkix.RelativeDistinguishedNameSET{part})
	}
	return asn1.Marshal(sequence)
}

// SelfSigned generates a key with a self-signed certificate.
func (s Spec) SelfSigned(label string) (entry auth.KeyEntry, err error) {
	subject, err := encodeDN(s.DN)
	if err != nil {
		return entry, err
	}
	key, err := s.newKey()
	if err != nil {
		return entry, err
	}
	now := time.Now()
	template := &x509.Certificate{RawSubject: subject, NotBefore: now.Add(-backdating), NotAfter: now.AddDate(0, 0, s.Days),
		SignatureAlgorithm: s.Algorithm, BasicConstraintsValid: true, IsCA: s.CA, DNSNames: s.DNSNames, IPAddresses: s.IPs}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return entry, err
	}
	cert, err := x509.ParseCertificate(der)
	return auth.KeyEntry{Label: label, Role: auth.RolePersonal, Cert: cert, Key: key}, err
}

// RequestFor returns a certificate request for the key and names of an entry from SelfSigned.
func RequestFor(entry auth.KeyEntry) ([]byte, error) {
	cert := entry.Cert
	return x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{RawSubject: cert.RawSubject,
		SignatureAlgorithm: cert.SignatureAlgorithm, DNSNames: cert.DNSNames, IPAddresses: cert.IPAddresses}, entry.Key)
}
