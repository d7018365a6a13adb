package client

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// KeyRepository is mq.KeyRepository with a label, which chooses among the keys of a PKCS#12 file or a key database.
// A PEM file has at most one key, which matches every label. The label of a trusted certificate chooses no key.
func KeyRepository(name, password, label string) (*tls.Config, error) {
	path, b, err := readRepository(name)
	if err != nil {
		return nil, err
	}
	c, err := openRepository(path, b, password, label)
	var unread error // why a key database beside the file was not used
	lacksLabelledKey := path == name+".p12" && err == nil && label != "" && len(c.Certificates) == 0
	if lacksLabelledKey || path == name+".pem" && !strings.Contains(textfile.Normalize(b), "PRIVATE KEY-----") {
		switch database, problem := openDatabase(name+".kdb", password, label); {
		case errors.Is(problem, fs.ErrNotExist):
		case err != nil, label != "", problem == nil && isExtractOf(b, name+".kdb", password):
			c, err = database, problem
		default:
			unread = problem
		}
	}
	if err != nil {
		return nil, err
	}
	c.InsecureSkipVerify = true // which leaves all to this:
	c.VerifyConnection = func(s tls.ConnectionState) error {
		err := fromAuthority(s, c.RootCAs)
		if err != nil && unread != nil {
			return fmt.Errorf("%w; only %s is trusted, because of this: %w", err, path, unread)
		}
		return err
	}
	return c, nil
}

func openRepository(path string, b []byte, password, label string) (c *tls.Config, err error) {
	c = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
	if text, isPEM := keyfile.NormalizePEM(b); isPEM && !auth.IsKDBName(path) {
		err = pemRepository(c, text)
	} else {
		err = storeRepository(c, path, b, password, label)
	}
	if err != nil {
		return nil, fmt.Errorf("key repository %s: %w", path, err)
	}
	return c, nil
}

func openDatabase(path, password, label string) (*tls.Config, error) {
	b, err := keyfile.Read(path)
	if err != nil {
		return nil, err
	}
	return openRepository(path, b, password, label)
}

// isExtractOf reports whether a PEM file holds only the certificate of a key in a database, as runmqakm -cert -extract writes it.
// Such a file is meant for the peer, and is not a trust store.
func isExtractOf(pemFile []byte, database, password string) bool {
	text, _ := keyfile.NormalizePEM(pemFile)
	block, rest := pem.Decode(text)
	if block == nil || bytes.Contains(rest, []byte("-----BEGIN ")) {
		return false
	}
	b, _ := keyfile.Read(database) // after an error, the next call fails
	keys, err := keyfile.Decode(database, b, password)
	return err == nil && slices.ContainsFunc(keys.Keys, func(k auth.LabelledKey) bool { return bytes.Equal(k.Pair.Leaf.Raw, block.Bytes) })
}

// readRepository finds the file that name leads to.
func readRepository(name string) (string, []byte, error) {
	candidates := []string{name, name + ".p12", name + ".pem", name + ".kdb"}
	if keyfile.IsOwnDatabase(name + ".kdb") {
		candidates = []string{name, name + ".kdb"}
	}
	for _, path := range candidates {
		b, err := keyfile.Read(path)
		switch st, _ := os.Stat(path); {
		case err == nil:
			return path, b, nil
		case st != nil && st.IsDir(), errors.Is(err, fs.ErrNotExist):
		default:
			return "", nil, err
		}
	}
	if st, err := os.Stat(name); err == nil && st.IsDir() {
		return "", nil, fmt.Errorf("key repository %s: file not found; this is a directory, not a PEM or PKCS#12 file", name)
	}
	return "", nil, fmt.Errorf("key repository %s: file not found, with or without a .p12, .pem or .kdb extension", name)
}

func pemRepository(c *tls.Config, b []byte) error {
	if bytes.Contains(b, []byte("PRIVATE KEY-----")) {
		pair, err := tls.X509KeyPair(b, b)
		if err != nil {
			return err
		}
		c.Certificates = []tls.Certificate{pair}
	}
	if !c.RootCAs.AppendCertsFromPEM(b) {
		return errors.New("no certificate found")
	}
	return nil
}

// storeRepository reads keys with their chains, and trusted certificates.
func storeRepository(c *tls.Config, path string, b []byte, password, label string) error {
	keys, err := keyfile.Decode(path, b, password)
	if errors.Is(err, auth.ErrPassword) {
		problem := "the password is wrong"
		if password == "" {
			problem = "it needs a password"
		}
		return fmt.Errorf("%s: give it in MQKEYRPWD, the MQSCO or mqclient.ini%s", problem, keyfile.StashNote(path, password))
	}
	if err != nil {
		return err
	}
	if label == "" {
		label = defaultLabel(keys)
	} else if !hasLabel(keys, label) {
		return fmt.Errorf("no private key has the label %q", label)
	}
	for _, k := range keys.Keys {
		anotherUsers := len(keys.Keys) > 1 && strings.HasPrefix(strings.ToLower(k.Label), labelPrefix)
		if label == "" && !anotherUsers || strings.EqualFold(label, k.Label) {
			c.Certificates = append(c.Certificates, k.Pair)
		}
		c.RootCAs.AddCert(k.Pair.Leaf) // it may be self-signed
	}
	for _, x := range keys.Trusted {
		c.RootCAs.AddCert(x)
	}
	return nil
}

// hasLabel reports whether a label names a key or a trusted certificate. Any label matches a trust store whose labels are unknown.
func hasLabel(keys *auth.KeyStore, label string) bool {
	labels := slices.Clone(keys.TrustedLabels)
	for _, k := range keys.Keys {
		labels = append(labels, k.Label)
	}
	if len(labels) == 0 {
		return len(keys.Trusted) > 0
	}
	return slices.ContainsFunc(labels, func(other string) bool { return strings.EqualFold(label, other) })
}

// labelPrefix and a user ID make the label of that user's certificate.
const labelPrefix = "ibmwebspheremq"

// defaultLabel returns the label of the current user's key, or else of the store's default key. It is empty if there is neither.
func defaultLabel(keys *auth.KeyStore) string {
	name := os.Getenv("USER")
	if u, err := user.LookupId(strconv.Itoa(os.Geteuid())); err == nil {
		name = u.Username
	}
	if slices.ContainsFunc(keys.Keys, func(k auth.LabelledKey) bool { return strings.EqualFold(k.Label, labelPrefix+name) }) {
		return labelPrefix + name
	}
	return keys.DefaultLabel
}

// fromAuthority checks the server's chain. Nothing is said of the name in it.
func fromAuthority(s tls.ConnectionState, roots *x509.CertPool) error {
	if len(s.PeerCertificates) == 0 {
		return errors.New("the server has no certificate")
	}
	between := x509.NewCertPool()
	for _, x := range s.PeerCertificates[1:] {
		between.AddCert(x)
	}
	_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between})
	if err != nil {
		return fmt.Errorf("certificate of %s: %w", strings.TrimSpace(s.PeerCertificates[0].Subject.String()), err)
	}
	return nil
}
