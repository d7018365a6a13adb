package keydb

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// The PEM types.
const (
	Certificate = "CERTIFICATE"
	Request     = "CERTIFICATE REQUEST"
)

// maxBlocks is the most certificates in one file.
const maxBlocks = 1000

// pemBlock is used in place of encoding/pem, which skips a damaged or indented block without an error.
var pemBlock = regexp.MustCompile(`-----BEGIN\s+(?:NEW |X509 |X\.509 )?([A-Z0-9# ]+)-----([^-]*)(-----END)?`)

// certificateTypes are the PEM types that parseDER reads.
var certificateTypes = []string{Certificate, "TRUSTED CERTIFICATE", "PKCS7", "PKCS #7 SIGNED DATA", "CMS"}

// decodeBlocks returns the PEM blocks of the given types, or else the whole file as DER.
func decodeBlocks(data []byte, kinds ...string) (blocks [][]byte, err error) {
	text := strings.Join(strings.FieldsFunc(textfile.Normalize(data), func(r rune) bool { return r == '\n' || textfile.IsSpace(r) }), " ")
	matches := pemBlock.FindAllStringSubmatch(text, -1)
	if matches == nil {
		return [][]byte{data}, nil
	}
	for _, match := range matches {
		if !slices.Contains(kinds, match[1]) {
			continue
		}
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(match[2]), ""))
		if err != nil || match[3] == "" {
			return nil, fmt.Errorf("%s number %d is damaged or incomplete", match[1], len(blocks)+1)
		}
		blocks = append(blocks, der)
	}
	if len(blocks) == 0 {
		return nil, fmt.Errorf("it has a %s, but no %s", matches[0][1], kinds[0])
	}
	return blocks, nil
}

func parseCertificates(data []byte, warn func(error)) (certs []*x509.Certificate, err error) {
	blocks, err := decodeBlocks(data, certificateTypes...)
	for _, der := range blocks {
		found, err := parseDER(der)
		if errors.Is(err, errNotTrusted) {
			warn(err)
			continue
		}
		if err != nil {
			return nil, err
		}
		certs = append(certs, found...)
		if len(certs) > maxBlocks {
			return nil, fmt.Errorf("it has more than the limit of %d entries", maxBlocks)
		}
	}
	if err == nil && len(certs) == 0 {
		return nil, errors.New("it has no certificate that is trusted for TLS")
	}
	return certs, err
}

// ReadCertificates returns the certificates of a PEM, DER or PKCS#7 file. There is at least one.
// It skips those that the file marks as not trusted, and calls warn for each.
func ReadCertificates(name string, warn func(error)) ([]*x509.Certificate, error) {
	data, _, err := readFile(name)
	if err != nil {
		return nil, err
	}
	certs, err := parseCertificates(data, warn)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return certs, nil
}

// WritePublic writes a certificate or a request. It replaces only a file of the same kind, so that a slip cannot destroy a key.
func WritePublic(name, kind string, der []byte, binary bool) error {
	old, _, err := readFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(old) > 0 && !holdsOnly(old, kind) {
		return fmt.Errorf("%s exists and is not just a %s; remove it first", name, strings.ToLower(kind))
	}
	if !binary {
		der = pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
	}
	return writeFile(name, der, 0o644, nil)
}

func holdsOnly(data []byte, kind string) bool {
	blocks, err := decodeBlocks(data, kind)
	if err != nil || strings.Count(textfile.Normalize(data), "-----BEGIN") > 1 {
		return false
	}
	if kind == Request {
		_, err = x509.ParseCertificateRequest(blocks[0])
	} else {
		_, err = x509.ParseCertificate(blocks[0])
	}
	return err == nil
}
