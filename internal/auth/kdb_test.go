package auth

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"

	pkcs12 "software.sslmate.com/src/go-pkcs12"

	"github.com/qmgrd/qmgrd/internal/tests/certtest"
)

const kdbPassword = "secret"

func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func rawDER(v any) asn1.RawValue { return asn1.RawValue{FullBytes: orPanic(asn1.Marshal(v))} }

func selfSigned(name string) certtest.Certificate {
	return orPanic(certtest.Issue(&x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour)}, nil, nil))
}

func encodeRecord(tag int, content []byte, label string, flags byte) []byte {
	return rawDER(kdbRecord{1, asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: tag, IsCompound: true, Bytes: content},
		asn1.RawValue{Tag: 26, Bytes: []byte(label)}, asn1.BitString{Bytes: []byte{flags}, BitLength: 2}}).FullBytes
}

// draftKeyRecord has a key that is encrypted as runmqakm does it.
func draftKeyRecord(label string, rounds int) []byte {
	c, d := selfSigned(label), derivation{Salt: []byte("8 bytes!"), Rounds: 5}
	data := orPanic(x509.MarshalPKCS8PrivateKey(c.PrivateKey))
	padding := 8 - len(data)%8
	data = append(data, bytes.Repeat([]byte{byte(padding)}, padding)...)
	block, iv, _ := draftTripleDES(kdbPassword, d)
	cipher.NewCBCEncrypter(block, iv).CryptBlocks(data, data)
	d.Rounds = rounds
	key := rawDER(encryptedKey{pkix.AlgorithmIdentifier{Algorithm: oidDraftTripleDES, Parameters: rawDER(d)}, data})
	return encodeRecord(kdbTagKey, rawDER([]asn1.RawValue{{FullBytes: c.Leaf.Raw}, key}).FullBytes, label, 0x80)
}

func TestKDBOpensKeysOfRunmqakm(t *testing.T) {
	if s, err := ReadKeyStore("k.kdb", encodeKDB(4, draftKeyRecord("qm1", 5)), kdbPassword); err != nil || len(s.Keys) != 1 {
		t.Errorf("%+v, %v", s, err)
	}
}

// The library's keys have the standard scheme, which differs only in the encoding of the password.
func TestDerivationMatchesTheLibrary(t *testing.T) {
	c := selfSigned("a")
	for _, password := range []string{"s", kdbPassword, strings.Repeat("long", 20)} {
		var key encryptedKey
		var d derivation
		der := orPanic(layoutOf(orPanic(pkcs12.LegacyDES.Encode(c.PrivateKey, c.Leaf, nil, password)))).keys[0].Value.Bytes
		if !parsesAs(der, &key) || !parsesAs(key.Scheme.Parameters.FullBytes, &d) {
			t.Fatal("the library's key is malformed")
		}
		block, iv, _ := draftTripleDES("\x00"+strings.Join(strings.Split(password, ""), "\x00")+"\x00\x00", d)
		if _, err := decryptCBC(block, iv, key.Data); err != nil {
			t.Errorf("password %q: %v", password, err)
		}
	}
}

func FuzzCRLDatabase(f *testing.F) {
	f.Add(append([]byte("\x37\x48\x04\x01\x00\x00\x00\x00X509CRL\x00"), make([]byte, 72)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		if is, empty := CRLDatabase(data); empty && (!is || len(data) > kdbHeaderSize+2*sha512.Size384) {
			t.Errorf("a file of %d bytes counts as empty", len(data))
		}
	})
}

func FuzzDraftTripleDES(f *testing.F) {
	f.Add("secret", []byte("salt"), uint8(5), make([]byte, 16))
	f.Add("", []byte{}, uint8(0), []byte{1})
	f.Fuzz(func(t *testing.T, password string, salt []byte, rounds uint8, data []byte) {
		scheme := pkix.AlgorithmIdentifier{Algorithm: oidDraftTripleDES, Parameters: rawDER(derivation{Salt: salt, Rounds: int(rounds)})}
		if key, err := (&keyDecrypter{password: password}).decrypt(rawDER(encryptedKey{scheme, data}).FullBytes, nil); err == nil && key == nil {
			t.Error("neither a key nor an error")
		}
	})
}

// keyRecord has a certificate whose name is its label. The key of version 6 opens only if rounds is 1.
func keyRecord(version byte, label string, flags byte, rounds int) []byte {
	c := selfSigned(label)
	key := orPanic(layoutOf(orPanic(pkcs12.LegacyDES.Encode(c.PrivateKey, c.Leaf, nil, kdbPassword)))).keys[0].Value.Bytes
	if version == 6 {
		data, iv := orPanic(x509.MarshalPKCS8PrivateKey(c.PrivateKey)), make([]byte, 16)
		padding := 16 - len(data)%16
		data = append(data, bytes.Repeat([]byte{byte(padding)}, padding)...)
		cipher.NewCBCEncrypter(orPanic(aes.NewCipher(orPanic(pbkdf2.Key(sha512.New384, kdbPassword, iv, 1, 32)))), iv).CryptBlocks(data, data)
		d := derivation{Salt: iv, Rounds: rounds, PRF: pkix.AlgorithmIdentifier{Algorithm: oidHMACSHA384}}
		scheme := pbes2{pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 12}, Parameters: rawDER(d)},
			pkix.AlgorithmIdentifier{Algorithm: oidAES256CBC, Parameters: rawDER(iv)}}
		key = rawDER(encryptedKey{pkix.AlgorithmIdentifier{Algorithm: oidPBES2, Parameters: rawDER(scheme)}, data}).FullBytes
	}
	return encodeRecord(kdbTagKey, rawDER([]asn1.RawValue{{FullBytes: c.Leaf.Raw}, {FullBytes: key}}).FullBytes, label, flags)
}

func encodeKDB(version byte, records ...[]byte) []byte {
	const slotSize = 1000
	header, slots := make([]byte, kdbHeaderSize), make([]byte, slotSize*len(records))
	copy(header, []byte{0x37, 0x48, version, 2})
	copy(header[8:], "X509KEY")
	binary.BigEndian.PutUint32(header[16:], slotSize)
	binary.BigEndian.PutUint32(header[20:], uint32(len(records)))
	for i, record := range records {
		slot := slots[i*slotSize:]
		slot[3], slot[7] = kdbSlotInUse, byte(i+1)
		binary.BigEndian.PutUint32(slot[8:], uint32(len(record)))
		copy(slot[kdbSlotHeaderSize:], record)
	}
	for _, rest := range [][]byte{nil, slots} {
		mac := hmac.New(kdbHashes[version], []byte(kdbPassword))
		mac.Write(slices.Concat(header, rest))
		header = mac.Sum(header)
	}
	return append(header, slots...)
}

// kdbWithKeys makes the last key the default. It wrote tlsconfig/testdata/two-keys.kdb.
func kdbWithKeys(first, last string) []byte {
	return encodeKDB(6, keyRecord(6, first, 0x80, 1), keyRecord(6, last, 0xc0, 1))
}

func TestKDBYieldsOnlyTrustedRecords(t *testing.T) {
	ca := selfSigned("ca").Leaf
	for version := range kdbHashes {
		s := orPanic(ReadKeyStore("k.kdb", encodeKDB(version, keyRecord(version, "own", 0xc0, 1), keyRecord(version, "untrusted", 0, 1),
			encodeRecord(kdbTagCertificate, ca.Raw, "ca", 0x80), encodeRecord(kdbTagCertificate, selfSigned("x").Leaf.Raw, "x", 0)), kdbPassword))
		if len(s.Keys) != 1 || s.Keys[0].Label != "own" || s.DefaultLabel != "own" || len(s.Trusted) != 1 || !s.Trusted[0].Equal(ca) {
			t.Errorf("version %d: %+v", version, s)
		}
	}
}

func TestEmptyKDBOpens(t *testing.T) {
	if _, err := ReadKeyStore("k.kdb", encodeKDB(6), kdbPassword); err != nil {
		t.Error(err)
	}
}

func TestKDBErrorsNameTheirCause(t *testing.T) {
	good := kdbWithKeys("a", "b")
	for want, data := range map[string][]byte{
		"version 3":      slices.Concat(good[:2], []byte{3}, good[3:]),
		"length":         good[:500],
		"header":         good[:20],
		"integrity":      slices.Concat(good[:len(good)-1], []byte{1}),
		"rounds":         encodeKDB(6, keyRecord(6, "a", 0x80, 1), keyRecord(6, "b", 0x80, maxRounds)),
		"derivation":     encodeKDB(4, draftKeyRecord("a", maxRounds+1)),
		"malformed":      encodeKDB(4, draftKeyRecord("a", 6)),
		"no certificate": encodeKDB(4, keyRecord(4, "untrusted", 0, 1)),
	} {
		if _, err := ReadKeyStore("k.kdb", data, kdbPassword); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestPKCS12WithoutKeysIsATrustStore(t *testing.T) {
	ca := selfSigned("ca").Leaf
	data := orPanic(storeLayout{}.withOnly(newBag(oidCertBag, rawDER(plainContent{oidX509, ca.Raw}).FullBytes), kdbPassword))
	if s := orPanic(ReadPKCS12(data, kdbPassword)); len(s.Keys) != 0 || len(s.Trusted) != 1 || !s.Trusted[0].Equal(ca) {
		t.Errorf("got %+v", s)
	}
	if _, err := ReadPKCS12(data, "wrong"); err == nil {
		t.Error("a wrong password opened it")
	}
}

// FuzzKDB uses its input as a file, and as a record behind valid HMACs.
func FuzzKDB(f *testing.F) {
	f.Add(kdbWithKeys("a", "b"))
	f.Add(keyRecord(4, "a", 0x80, 1))
	f.Add(keyRecord(6, "a", 0x80, 1))
	f.Add(draftKeyRecord("a", 5))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, file := range [][]byte{data, encodeKDB(6, data)} {
			if s, err := ReadKeyStore("k.kdb", file, kdbPassword); err == nil && slices.ContainsFunc(s.Keys, func(k LabelledKey) bool { return k.Pair.Leaf == nil }) {
				t.Error("a key has no certificate")
			}
		}
	})
}
