package auth

// go-pkcs12 decrypts a store with one key only, and does not return friendly names. The list of key bags is not
// encrypted (RFC 7292), so a larger store is repackaged in memory as one store per key, and the library does the rest.

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"unicode/utf16"

	pkcs12 "software.sslmate.com/src/go-pkcs12"
)

var (
	oidData         = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 1}
	oidShroudedKey  = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 2}
	oidFriendlyName = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 20}
	oidSHA256       = asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 2, 1}
)

// plainContent is an unencrypted ContentInfo.
type plainContent struct {
	Type asn1.ObjectIdentifier
	Data []byte `asn1:"tag:0,explicit"`
}

type pfx struct {
	Version int
	Safes   plainContent
	MAC     struct {
		Digest struct {
			Algorithm pkix.AlgorithmIdentifier
			Sum       []byte
		}
		Salt   []byte
		Rounds int `asn1:"optional"`
	} `asn1:"optional"`
}

type safeBag struct {
	Raw        asn1.RawContent
	Type       asn1.ObjectIdentifier
	Value      asn1.RawValue
	Attributes []bagAttribute `asn1:"set,optional"`
}

type bagAttribute struct {
	Type   asn1.ObjectIdentifier
	Values asn1.RawValue
}

// readAttribute leaves value unchanged if the bag lacks the attribute.
func (b safeBag) readAttribute(kind asn1.ObjectIdentifier, value any) {
	for _, a := range b.Attributes {
		if a.Type.Equal(kind) && parsesAs(a.Values.Bytes, value) {
			return
		}
	}
}

func (b safeBag) friendlyName() (name string) {
	b.readAttribute(oidFriendlyName, &name)
	return name
}

func parsesAs(der []byte, v any) bool {
	_, err := asn1.Unmarshal(der, v)
	return err == nil
}

// storePart is a PKCS#12 file with at most one key.
type storePart struct {
	label string
	data  []byte
}

// storeLayout is a store taken apart without decrypting it.
type storeLayout struct {
	keys, otherBags []safeBag
	encrypted       []any
}

func layoutOf(data []byte) (l storeLayout, err error) {
	var file pfx
	var safes []asn1.RawValue
	if !parsesAs(data, &file) || !parsesAs(file.Safes.Data, &safes) {
		return l, errors.New("not a DER-encoded PKCS#12 file; keytool -importkeystore converts other key stores")
	}
	for _, safe := range safes {
		var content plainContent
		var bags []safeBag
		if !parsesAs(safe.FullBytes, &content) || !parsesAs(content.Data, &bags) {
			l.encrypted = append(l.encrypted, safe)
		}
		for _, bag := range bags {
			if bag.Type.Equal(oidShroudedKey) || bag.Type.Equal(oidKeyBag) {
				l.keys = append(l.keys, bag)
			} else {
				l.otherBags = append(l.otherBags, bag)
			}
		}
	}
	return l, nil
}

func splitPKCS12(data []byte, password string) ([]storePart, error) {
	l, err := layoutOf(data)
	switch {
	case err != nil:
		return nil, err
	case len(l.keys) == 0:
		return []storePart{{data: data}}, nil
	case len(l.keys) == 1:
		return []storePart{{l.keys[0].friendlyName(), data}}, nil
	}
	// The library checks the MAC of the original before it objects to the second key.
	if _, _, _, err := pkcs12.DecodeChain(data, password); err != nil && !strings.Contains(err.Error(), "one key bag") {
		return nil, err
	}
	parts := make([]storePart, len(l.keys))
	for i, key := range l.keys {
		parts[i].label = key.friendlyName()
		if parts[i].data, err = l.withOnly(key, password); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// withOnly encodes the store with one of its keys.
func (l storeLayout) withOnly(key safeBag, password string) ([]byte, error) {
	bags, err := asn1.Marshal(append([]safeBag{key}, l.otherBags...))
	if err != nil {
		return nil, err
	}
	// This MAC needs no salt: it only satisfies the library, and never leaves memory.
	return sealPKCS12(append([]any{plainContent{oidData, bags}}, l.encrypted...), password, nil, 1)
}

// sealPKCS12 encodes a file with its MAC.
func sealPKCS12(safes []any, password string, salt []byte, rounds int) ([]byte, error) {
	content, err := asn1.Marshal(safes)
	if err != nil {
		return nil, err
	}
	file := pfx{Version: 3, Safes: plainContent{oidData, content}}
	file.MAC.Salt, file.MAC.Rounds = salt, rounds
	file.MAC.Digest.Algorithm.Algorithm, file.MAC.Digest.Sum = oidSHA256, file.sum(password)
	return asn1.Marshal(file)
}

// sum computes the MAC with SHA-256, and the key derivation of RFC 7292 appendix B.
func (file *pfx) sum(password string) []byte {
	const purposeMAC = 3
	wholeBlocks := func(b []byte) []byte {
		blocks := (len(b) + sha256.BlockSize - 1) / sha256.BlockSize
		return bytes.Repeat(b, sha256.BlockSize/max(len(b), 1)+2)[:blocks*sha256.BlockSize]
	}
	key := sha256.Sum256(slices.Concat(wholeBlocks([]byte{purposeMAC}), wholeBlocks(file.MAC.Salt), wholeBlocks(bmpString(password+"\x00"))))
	for range file.MAC.Rounds - 1 {
		key = sha256.Sum256(key[:])
	}
	mac := hmac.New(sha256.New, key[:])
	mac.Write(file.Safes.Data)
	return mac.Sum(nil)
}

func bmpString(text string) (b []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		b = binary.BigEndian.AppendUint16(b, unit)
	}
	return b
}
