package auth

import (
	"bytes"
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha512"
	"crypto/x509"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"path/filepath"
	"slices"
	"strings"
)

// MaxKeyStoreSize limits the file of a key store.
const MaxKeyStoreSize = 32 << 20

const (
	maxKDBRecords     = 4096
	kdbHeaderSize     = 48 // before the two HMACs
	kdbSlotHeaderSize = 12 // type, number and length
	kdbSlotInUse      = 1

	kdbTagCertificate, kdbTagKey = 1, 2
	kdbBitTrusted, kdbBitDefault = 0, 1

	kdbConvert = "convert it to PKCS#12 with IBM's runmqakm -keydb -convert"
)

var kdbHashes = map[byte]func() hash.Hash{4: sha1.New, 6: sha512.New384}

// kdbRecord is one entry of a CMS key database.
type kdbRecord struct {
	Number         int
	Content, Label asn1.RawValue
	Flags          asn1.BitString
}

// IsKDBName reports whether a file name is that of a CMS key database.
func IsKDBName(name string) bool { return strings.EqualFold(filepath.Ext(name), ".kdb") }

// CRLDatabase recognizes the .crl file that runmqakm creates beside a key database, and reports whether it has no records.
func CRLDatabase(data []byte) (is, empty bool) {
	if len(data) < kdbHeaderSize || string(data[:2]) != "\x37\x48" || string(data[8:16]) != "X509CRL\x00" {
		return false, false
	}
	checkSize := map[byte]int{3: md5.Size, 4: sha1.Size, 6: sha512.Size384}[data[2]]
	return true, binary.BigEndian.Uint32(data[20:]) == 0 && checkSize > 0 && len(data) == kdbHeaderSize+2*checkSize
}

// EmptyCRLDatabase returns a file that CRLDatabase recognizes as empty. Its checksums are zero, so IBM's tools do not read it.
func EmptyCRLDatabase() []byte {
	data := make([]byte, kdbHeaderSize+2*sha1.Size)
	copy(data, "\x37\x48\x04")
	copy(data[8:], "X509CRL")
	return data
}

// ReadKeyStore decodes a CMS key database or a PKCS#12 file. The content decides which; the name only chooses the error.
func ReadKeyStore(name string, data []byte, password string) (*KeyStore, error) {
	if len(data) >= kdbHeaderSize && string(data[:2]) == "\x37\x48" && string(data[8:16]) == "X509KEY\x00" {
		return readKDB(data, password)
	}
	if _, err := layoutOf(data); err != nil && IsKDBName(name) {
		return nil, damagedKDB("it lacks the header of IBM's CMS format")
	}
	return ReadPKCS12(data, password)
}

func damagedKDB(cause string) error {
	return fmt.Errorf("the key database is damaged: %s; restore it, or copy it again in binary mode", cause)
}

// kdbSlots checks the password and the integrity of a file with a complete header.
func kdbSlots(data []byte, password string) ([][]byte, error) {
	newHash := kdbHashes[data[2]]
	if newHash == nil {
		return nil, fmt.Errorf("the key database has version %d, and only 4 and 6 can be read: %s", data[2], kdbConvert)
	}
	mac := hmac.New(newHash, []byte(password))
	second, start := kdbHeaderSize+mac.Size(), kdbHeaderSize+2*mac.Size()
	size, count := uint64(binary.BigEndian.Uint32(data[16:])), uint64(binary.BigEndian.Uint32(data[20:]))
	if size < kdbSlotHeaderSize || size > MaxKeyStoreSize || uint64(start)+size*count != uint64(len(data)) {
		return nil, damagedKDB("its length does not match its header")
	}
	if count > maxKDBRecords {
		return nil, fmt.Errorf("the key database exceeds the limit of %d records", maxKDBRecords)
	}
	mac.Write(data[:kdbHeaderSize])
	if !hmac.Equal(mac.Sum(nil), data[kdbHeaderSize:second]) {
		return nil, ErrPassword
	}
	mac.Write(data[kdbHeaderSize:second])
	mac.Write(data[start:])
	if !hmac.Equal(mac.Sum(nil), data[second:start]) {
		return nil, damagedKDB("its integrity check fails")
	}
	return slices.Collect(slices.Chunk(data[start:], int(size))), nil
}

// readKDB returns the records that are marked as trusted.
func readKDB(data []byte, password string) (*KeyStore, error) {
	slots, err := kdbSlots(data, password)
	if err != nil {
		return nil, err
	}
	s, keys := &KeyStore{}, &keyDecrypter{password: password}
	for i, slot := range slots {
		if binary.BigEndian.Uint32(slot) != kdbSlotInUse {
			continue
		}
		var record kdbRecord
		if !parsesAs(slot[kdbSlotHeaderSize:], &record) {
			return nil, damagedKDB(fmt.Sprintf("record %d is malformed", i+1))
		}
		if record.Flags.At(kdbBitTrusted) == 0 {
			continue
		}
		if err := s.addRecord(record, keys); err != nil {
			return nil, fmt.Errorf("record %q: %w; remove it from the key database, or %s", record.Label.Bytes, err, kdbConvert)
		}
	}
	issuers := slices.Clone(s.Trusted)
	for _, k := range s.Keys {
		issuers = append(issuers, k.Pair.Leaf)
	}
	if len(issuers) == 0 && len(slots) > 0 {
		return nil, errors.New("the key database has no certificate that is marked as trusted")
	}
	for i, k := range s.Keys {
		s.Keys[i].Pair, _ = pairFor(k.Pair.PrivateKey, append([]*x509.Certificate{k.Pair.Leaf}, issuers...))
	}
	return s, nil
}

func (s *KeyStore) addRecord(record kdbRecord, keys *keyDecrypter) error {
	label := string(bytes.TrimRight(record.Label.Bytes, "\x00"))
	if record.Content.Tag == kdbTagCertificate {
		cert, err := x509.ParseCertificate(record.Content.Bytes)
		if err == nil {
			s.Trusted, s.TrustedLabels = append(s.Trusted, cert), append(s.TrustedLabels, label)
		}
		return err
	}
	var personal struct{ Certificate, Key asn1.RawValue }
	if record.Content.Tag != kdbTagKey || !parsesAs(record.Content.Bytes, &personal) {
		return errors.New("it is neither a certificate nor a key")
	}
	cert, err := x509.ParseCertificate(personal.Certificate.FullBytes)
	if err != nil {
		return err
	}
	key, err := keys.decrypt(personal.Key.FullBytes, cert)
	if err != nil {
		return err
	}
	pair, ok := pairFor(key, []*x509.Certificate{cert})
	if !ok {
		return errors.New("its certificate does not match its key")
	}
	s.Keys = append(s.Keys, LabelledKey{label, pair})
	if record.Flags.At(kdbBitDefault) == 1 {
		s.DefaultLabel = label
	}
	return nil
}
