package auth

// The key databases that qmgrd's runmqakm writes; see docs/format/keys.md. go-pkcs12 encrypts and decrypts the keys. It cannot write
// labels or several keys, so the file around them is assembled here.

import (
	"bytes"
	"crypto"
	"crypto/hmac"
	"crypto/rand"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"

	pkcs12 "software.sslmate.com/src/go-pkcs12"
)

const (
	// keyDBMark begins the salt of the MAC. Another tool that rewrites the file chooses a new salt, and so removes the mark.
	keyDBMark   = "qmgrd-1:"
	keyDBRounds = 10_000
	// maxKeyDBKeys keeps a file within what keyDecrypter reads.
	maxKeyDBKeys = maxRounds / keyDBRounds
)

var (
	oidLocalKeyID  = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 21}
	oidJavaTrusted = asn1.ObjectIdentifier{2, 16, 840, 1, 113894, 746875, 1, 1}
	oidAnyKeyUsage = asn1.ObjectIdentifier{2, 5, 29, 37, 0}
)

// KeyRole says what an entry of a key database is for. The values are stored.
type KeyRole string

// The roles. Only RoleTrusted has no private key.
const (
	RoleTrusted  KeyRole = ""
	RolePersonal KeyRole = "personal"
	RoleDefault  KeyRole = "default" // the personal certificate that is used if no label matches
	RoleRequest  KeyRole = "request" // the key awaits its certificate, and has a placeholder
)

// KeyEntry is an entry of a key database.
type KeyEntry struct {
	Label string
	Role  KeyRole
	Cert  *x509.Certificate
	Key   crypto.Signer
}

// IsOwnKeyDB reports whether EncodeKeyDB wrote a file.
func IsOwnKeyDB(data []byte) bool {
	var file pfx
	return parsesAs(data, &file) && bytes.HasPrefix(file.MAC.Salt, []byte(keyDBMark))
}

// EncodeKeyDB returns a PKCS#12 file with the entries.
func EncodeKeyDB(entries []KeyEntry, password string) ([]byte, error) {
	var bags []safeBag
	for i, entry := range entries {
		own, err := entry.bags(i, password)
		if err != nil {
			return nil, fmt.Errorf("label %q: %w", entry.Label, err)
		}
		bags = append(bags, own...)
	}
	if len(bags)-len(entries) > maxKeyDBKeys {
		return nil, fmt.Errorf("a key database can have at most %d keys", maxKeyDBKeys)
	}
	content, err := asn1.Marshal(bags)
	if err != nil {
		return nil, err
	}
	data, err := sealPKCS12([]any{plainContent{oidData, content}}, password, []byte(keyDBMark+rand.Text()), keyDBRounds)
	if len(data) > MaxKeyStoreSize {
		return nil, fmt.Errorf("a key database can have at most %d MiB", MaxKeyStoreSize>>20)
	}
	return data, err
}

// bags returns the bag of the certificate, followed by that of the key if there is one.
func (e KeyEntry) bags(number int, password string) ([]safeBag, error) {
	cert, err := asn1.Marshal(plainContent{oidX509, e.Cert.Raw})
	if err != nil {
		return nil, err
	}
	bags := []safeBag{newBag(oidCertBag, cert)}
	use := newAttribute(oidJavaTrusted, oidAnyKeyUsage)
	if e.Key != nil {
		single, err := pkcs12.Modern2023.WithIterations(keyDBRounds).Encode(e.Key, e.Cert, nil, password)
		if err != nil {
			return nil, err
		}
		l, err := layoutOf(single)
		if err != nil {
			return nil, err
		}
		bags = append(bags, newBag(oidShroudedKey, l.keys[0].Value.Bytes))
		use = newAttribute(oidLocalKeyID, fmt.Appendf(nil, "%s %d", e.Role, number))
	}
	name := newAttribute(oidFriendlyName, asn1.RawValue{Tag: asn1.TagBMPString, Bytes: bmpString(e.Label)})
	for i := range bags {
		bags[i].Attributes = []bagAttribute{name, use}
	}
	if bags[0].friendlyName() != e.Label {
		return nil, errors.New("it has a character that PKCS#12 cannot store")
	}
	return bags, nil
}

func newAttribute[T asn1.ObjectIdentifier | asn1.RawValue | []byte](kind asn1.ObjectIdentifier, value T) bagAttribute {
	der, _ := asn1.Marshal(value) // these types always have an encoding
	return bagAttribute{kind, asn1.RawValue{Tag: asn1.TagSet, IsCompound: true, Bytes: der}}
}

// DecodeKeyDB is the reverse of EncodeKeyDB.
func DecodeKeyDB(data []byte, password string) ([]KeyEntry, error) {
	var file pfx
	if !parsesAs(data, &file) || file.MAC.Rounds != keyDBRounds {
		return nil, damagedKDB("its header is malformed")
	}
	if !hmac.Equal(file.sum(password), file.MAC.Digest.Sum) {
		return nil, ErrPassword
	}
	return decodeEntries(file.Safes.Data, password)
}

func decodeEntries(content []byte, password string) (entries []KeyEntry, err error) {
	var safes []plainContent
	var bags []safeBag
	if !parsesAs(content, &safes) || len(safes) != 1 || !parsesAs(safes[0].Data, &bags) {
		return nil, damagedKDB("its list of entries is malformed")
	}
	keys := keyDecrypter{password: password}
	for _, bag := range bags {
		var cert plainContent
		switch {
		case bag.Type.Equal(oidCertBag) && parsesAs(bag.Value.Bytes, &cert):
			entry := KeyEntry{Label: bag.friendlyName()}
			entry.Cert, err = x509.ParseCertificate(cert.Data)
			entries = append(entries, entry)
		case bag.Type.Equal(oidShroudedKey) && len(entries) > 0:
			err = entries[len(entries)-1].readKey(bag, &keys)
		default:
			err = errors.New("it is neither a certificate nor the key of one")
		}
		if err != nil {
			return nil, damagedKDB(fmt.Sprintf("label %q: %v", bag.friendlyName(), err))
		}
	}
	return entries, nil
}

func (e *KeyEntry) readKey(bag safeBag, keys *keyDecrypter) error {
	key, err := keys.decrypt(bag.Value.Bytes, e.Cert)
	if err != nil {
		return err
	}
	var id []byte
	bag.readAttribute(oidLocalKeyID, &id)
	role, _, _ := strings.Cut(string(id), " ")
	_, matches := pairFor(key, []*x509.Certificate{e.Cert})
	if !matches || !slices.Contains([]KeyRole{RolePersonal, RoleDefault, RoleRequest}, KeyRole(role)) {
		return errMalformedKey
	}
	e.Role, e.Key = KeyRole(role), key.(crypto.Signer)
	return nil
}

// KeyStoreOf returns what TLS uses of a key database.
func KeyStoreOf(entries []KeyEntry) *KeyStore {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e KeyEntry) bool { return e.Role == RoleRequest })
	var certs []*x509.Certificate
	for _, e := range entries {
		certs = append(certs, e.Cert)
	}
	s := &KeyStore{}
	for _, e := range entries {
		if e.Key == nil {
			s.Trusted, s.TrustedLabels = append(s.Trusted, e.Cert), append(s.TrustedLabels, e.Label)
			continue
		}
		pair, _ := pairFor(e.Key, append([]*x509.Certificate{e.Cert}, certs...))
		s.Keys = append(s.Keys, LabelledKey{e.Label, pair})
		if e.Role == RoleDefault {
			s.DefaultLabel = e.Label
		}
	}
	return s
}
