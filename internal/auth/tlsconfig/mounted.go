package tlsconfig

// The key directories of IBM's container image, where the extension of a file decides its role. Other directories go by fixed
// names, so that a stray certificate is not trusted. The fixed names are read first here too, and what they yield has precedence.

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// isMount reports whether dir is a key directory of the image, below any root.
func isMount(dir string) bool {
	return slices.ContainsFunc([]string{"/etc/mqm/pki/keys", "/etc/mqm/ha/pki/keys", "/etc/mqm/groupha/pki/keys"},
		func(mount string) bool { return strings.HasSuffix(dir, mount) })
}

// addMounted adds the files with other names to r. Both r and the result are nil if they have nothing.
// An unusable file is an error only if it is in use, or if there is nothing else.
func (k *Keys) addMounted(r *keyring, dir string) (*keyring, error) {
	m := &mount{keys: k, ring: cmp.Or(r, newKeyring())}
	for _, sub := range subdirectories(dir) {
		m.readLabel(sub)
	}
	for _, sub := range subdirectories(filepath.Join(filepath.Dir(dir), "trust")) {
		for _, name := range filesWithExtension(sub, ".crt") {
			m.trust(name)
		}
	}
	m.ring.badKey = m.badKey
	switch {
	case m.lost != nil:
		return nil, m.lost
	case r == nil && !m.ring.hasCertificate() && m.badKey != nil:
		return nil, m.badKey
	case len(m.ring.mounted) == 0:
		return r, nil
	case m.ring.dir == dir:
		return m.ring, nil
	}
	return m.ring, k.readCRLs(m.ring, dir)
}

// UnusableKey returns why a mounted key was not loaded, if that leaves only trusted certificates.
func (k *Keys) UnusableKey() error {
	if r := k.ring.Load(); r != nil && !r.hasCertificate() {
		return r.badKey
	}
	return nil
}

// mount is the state of addMounted.
type mount struct {
	keys   *Keys
	ring   *keyring
	lost   error // of a file that the previous load used
	badKey error
}

// record notes the result of reading a file.
func (m *mount) record(name string, err error) {
	switch previous := m.keys.ring.Load(); {
	case err == nil:
		m.ring.mounted = append(m.ring.mounted, name)
	case previous != nil && slices.Contains(previous.mounted, name):
		m.lost = errors.Join(m.lost, err)
	default:
		m.keys.Log.Warn().Err(err).Msgf("%s cannot be used", name)
	}
}

func (m *mount) trust(name string) {
	if !slices.Contains(m.ring.trustFiles, name) {
		m.record(name, m.ring.trustFile(name))
	}
}

// readLabel reads a label's directory. Its key is tls.key or else, as in IBM's image, the last by name.
func (m *mount) readLabel(dir string) {
	label, key := strings.ToLower(filepath.Base(dir)), filepath.Join(dir, "tls.key")
	if !exists(key) {
		keys := filesWithExtension(dir, ".key")
		if len(keys) == 0 || m.ring.byLabel[label] != nil {
			return
		}
		key = keys[len(keys)-1]
		m.readKey(label, key)
	}
	pair := m.ring.byLabel[label]
	if pair == nil {
		return
	}
	var beside []*x509.Certificate
	for _, name := range filesWithExtension(dir, ".crt") {
		certs := certificatesIn(name)
		beside = append(beside, certs...)
		isOwn := strings.HasPrefix(name, strings.TrimSuffix(key, ".key")) || len(certs) > 0 && certs[0].Equal(pair.Leaf)
		if (!isOwn || filepath.Base(name) == "ca.crt") && !m.keys.isPlaceholder(name) {
			m.trust(name)
		}
	}
	completeChain(pair, beside)
}

func (m *mount) readKey(label, name string) {
	m.ring.unpaired = nil
	err := m.keys.readPair(m.ring, label, strings.TrimSuffix(name, ".key")+".crt", name, "")
	err = cmp.Or(err, errors.Join(m.ring.unpaired...))
	m.record(name, err)
	m.badKey = cmp.Or(m.badKey, err)
}

// completeChain appends the valid intermediate certificates that a peer needs if it trusts only the root.
func completeChain(pair *tls.Certificate, candidates []*x509.Certificate) {
	last, err := x509.ParseCertificate(pair.Certificate[len(pair.Certificate)-1])
	if err != nil {
		return
	}
	for now := clock.Real().Now(); ; {
		i := slices.IndexFunc(candidates, func(c *x509.Certificate) bool {
			isRoot := bytes.Equal(c.RawSubject, c.RawIssuer)
			return !isRoot && !inChain(pair, c) && now.Before(c.NotAfter) && last.CheckSignatureFrom(c) == nil
		})
		if i < 0 {
			return
		}
		last = candidates[i]
		pair.Certificate = append(pair.Certificate, last.Raw)
	}
}

func inChain(pair *tls.Certificate, cert *x509.Certificate) bool {
	return slices.ContainsFunc(pair.Certificate, func(der []byte) bool { return bytes.Equal(der, cert.Raw) })
}

// visibleEntries leaves out hidden names, such as the ..data of a Kubernetes volume. A directory that cannot be listed has none.
func visibleEntries(dir string) (names []string) {
	list, _ := os.ReadDir(dir)
	for _, e := range list {
		if !strings.HasPrefix(e.Name(), ".") {
			names = append(names, filepath.Join(dir, e.Name()))
		}
	}
	return names
}

func filesWithExtension(dir, extension string) []string {
	return slices.DeleteFunc(visibleEntries(dir), func(name string) bool { return filepath.Ext(name) != extension })
}

// subdirectories leaves out trust and crl, which are no labels.
func subdirectories(dir string) []string {
	return slices.DeleteFunc(visibleEntries(dir), func(name string) bool {
		is, _ := isDir(name)
		return !is || filepath.Base(name) == "trust" || filepath.Base(name) == "crl"
	})
}
