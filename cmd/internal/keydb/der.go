package keydb

// The DER structures in which certificates are delivered.

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
)

// signedDataOID is the encoding of 1.2.840.113549.1.7.2, the first field of a PKCS#7 chain.
const signedDataOID = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02"

// parseDER goes by the content, because some CAs give a PKCS#7 chain the PEM type CERTIFICATE.
func parseDER(der []byte) ([]*x509.Certificate, error) {
	const maxHeader = 6 // a tag and a length
	if at := bytes.Index(der, []byte(signedDataOID)); at >= 0 && at <= maxHeader {
		return parsePKCS7(der)
	}
	settings, _ := asn1.Unmarshal(der, new(asn1.RawValue)) // ParseCertificate reports any error
	cert, err := x509.ParseCertificate(der[:len(der)-len(settings)])
	if err != nil {
		return nil, fmt.Errorf("expected a certificate in PEM, DER or PKCS#7 format: %w", err)
	}
	if err := checkTrustSettings(settings); err != nil {
		return nil, fmt.Errorf("certificate %q: %w", cert.Subject, err)
	}
	return []*x509.Certificate{cert}, nil
}

// parsePKCS7 returns the certificates of a SignedData (RFC 2315, section 9.1).
func parsePKCS7(der []byte) ([]*x509.Certificate, error) {
	var file struct {
		Type   asn1.ObjectIdentifier
		Signed struct {
			Version          int
			Digests, Content asn1.RawValue
			Certificates     asn1.RawValue `asn1:"optional,tag:0"`
		} `asn1:"explicit,tag:0"`
	}
	rest, err := asn1.Unmarshal(der, &file)
	if err != nil || len(rest) > 0 {
		return nil, errors.New("its PKCS#7 data is damaged or not DER; convert it with openssl pkcs7 -print_certs -in FILE -out chain.pem, " +
			"adding -inform DER for a binary file")
	}
	if len(file.Signed.Certificates.Bytes) == 0 {
		return nil, errors.New("its PKCS#7 data has no certificate")
	}
	return x509.ParseCertificates(file.Signed.Certificates.Bytes)
}

var errNotTrusted = errors.New("the file marks it as not trusted for TLS; to trust it, drop the mark with openssl x509")

// tlsUses are serverAuth, clientAuth and anyExtendedKeyUsage.
var tlsUses = []string{"1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2", "2.5.29.37.0"}

// checkTrustSettings examines what follows the certificate in OpenSSL's TRUSTED CERTIFICATE, which can also express distrust.
func checkTrustSettings(der []byte) error {
	if len(der) == 0 {
		return nil
	}
	var uses struct {
		Trusted  []asn1.ObjectIdentifier `asn1:"optional"`
		Rejected []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	rest, err := asn1.Unmarshal(der, &uses)
	if err != nil || len(rest) > 0 {
		return errors.New("unknown data follows it")
	}
	isTLS := func(use asn1.ObjectIdentifier) bool { return slices.Contains(tlsUses, use.String()) }
	if slices.ContainsFunc(uses.Rejected, isTLS) || len(uses.Trusted) > 0 && !slices.ContainsFunc(uses.Trusted, isTLS) {
		return errNotTrusted
	}
	return nil
}
