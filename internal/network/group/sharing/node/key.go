package node

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// A group's key is one self-signed certificate and its private key. Both ends of every
// connection must present it. It names no host, so that members can be added anywhere.
const keyDomain = ".group.qmgrd.invalid"

// serverName is the TLS server name that this member asks for. It identifies the caller in network traces.
func (c Config) serverName() string { return c.Instance + keyDomain }

func generateKey(group string) ([]byte, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: group}, DNSNames: []string{"*" + keyDomain},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return nil, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	return append(encodeCertificate(cert), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), err
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// installKey copies the group's key into the group directory, or generates one if from is empty.
func (c Config) installKey(from string) (err error) {
	var key []byte
	if from == "" {
		key, err = generateKey(c.Group)
	} else {
		var text string
		text, err = textfile.ReadFile(from, nil)
		key = []byte(text)
	}
	if err != nil {
		return err
	}
	pair, err := tls.X509KeyPair(key, key)
	if err != nil {
		return fmt.Errorf("%s is not a group key: %w", from, err)
	}
	if owner := pair.Leaf.Subject.CommonName; owner != c.Group {
		return fmt.Errorf("%s is the key of group %q, not of %s", from, owner, c.Group)
	}
	return errors.Join(c.Save(KeyFile, key), c.Save(certFile, encodeCertificate(pair.Leaf.Raw)))
}

// groupTLS returns the settings for either end of a connection between members.
func (c Config) groupTLS() (*tls.Config, error) {
	pair, err := tls.LoadX509KeyPair(c.Path(certFile), c.Path(KeyFile))
	if err != nil {
		return nil, fmt.Errorf("loading the group key: %w", err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(pair.Leaf)
	return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, RootCAs: pool, ClientCAs: pool,
		ClientAuth: tls.RequireAndVerifyClientCert, ServerName: c.serverName()}, nil
}

// ReplaceKey gives a stopped member the key in a file, or a new one if from is empty.
func ReplaceKey(c Config, from string) error {
	if c.External() {
		return fmt.Errorf("group %s uses an external etcd and has no key", c.Group)
	}
	return c.installKey(from)
}
