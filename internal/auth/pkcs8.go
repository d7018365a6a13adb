package auth

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"

	pkcs12 "software.sslmate.com/src/go-pkcs12"
)

// maxRounds bounds the key derivations of one key database, in total.
const maxRounds = 5_000_000

var (
	oidPBES2      = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 13}
	oidHMACSHA384 = asn1.ObjectIdentifier{1, 2, 840, 113549, 2, 10}
	oidAES256CBC  = asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 1, 42}
	oidCertBag    = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 3}
	oidX509       = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 22, 1}

	errMalformedKey = errors.New("its encrypted key is malformed")
)

type encryptedKey struct {
	Scheme pkix.AlgorithmIdentifier
	Data   []byte
}

type pbes2 struct{ Derivation, Cipher pkix.AlgorithmIdentifier }

// derivation has the parameters of PBKDF2. Those of PKCS#12's schemes are its first two fields.
type derivation struct {
	Salt      []byte
	Rounds    int
	KeyLength int                      `asn1:"optional"`
	PRF       pkix.AlgorithmIdentifier `asn1:"optional"`
}

// keyDecrypter decrypts the PKCS#8 keys of one file.
type keyDecrypter struct {
	password string
	rounds   int
}

func (k *keyDecrypter) decrypt(der []byte, cert *x509.Certificate) (any, error) {
	var key encryptedKey
	var scheme pbes2
	var d derivation
	if !parsesAs(der, &key) {
		return nil, errMalformedKey
	}
	parameters := key.Scheme.Parameters.FullBytes
	if key.Scheme.Algorithm.Equal(oidPBES2) {
		if !parsesAs(parameters, &scheme) {
			return nil, errMalformedKey
		}
		parameters = scheme.Derivation.Parameters.FullBytes
	}
	if !parsesAs(parameters, &d) || d.Rounds < 1 {
		return nil, errMalformedKey
	}
	if d.Rounds > maxRounds-k.rounds {
		return nil, fmt.Errorf("the keys exceed the limit of %d key-derivation rounds", maxRounds)
	}
	k.rounds += d.Rounds
	if key.Scheme.Algorithm.Equal(oidDraftTripleDES) {
		block, iv, err := draftTripleDES(k.password, d)
		if err != nil {
			return nil, err
		}
		return decryptCBC(block, iv, key.Data)
	}
	iv := scheme.Cipher.Parameters.Bytes
	if key.Scheme.Algorithm.Equal(oidPBES2) && (len(iv) != aes.BlockSize || len(key.Data)%aes.BlockSize != 0) {
		return nil, errMalformedKey
	}
	if !d.PRF.Algorithm.Equal(oidHMACSHA384) || !scheme.Cipher.Algorithm.Equal(oidAES256CBC) {
		return k.decryptAsPKCS12(der, cert)
	}
	secret, err := pbkdf2.Key(sha512.New384, k.password, d.Salt, d.Rounds, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	return decryptCBC(block, iv, key.Data)
}

func decryptCBC(block cipher.Block, iv, data []byte) (any, error) {
	if len(data)%block.BlockSize() != 0 {
		return nil, errMalformedKey
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	var unpadded asn1.RawValue
	if !parsesAs(plain, &unpadded) {
		return nil, errMalformedKey
	}
	key, err := x509.ParsePKCS8PrivateKey(unpadded.FullBytes)
	if err != nil {
		return nil, fmt.Errorf("its key is malformed or of an unsupported type: %w", err)
	}
	return key, nil
}

// decryptAsPKCS12 wraps a key in a store, so that the library decrypts the schemes that it knows.
func (k *keyDecrypter) decryptAsPKCS12(der []byte, cert *x509.Certificate) (any, error) {
	certBag, err := asn1.Marshal(plainContent{oidX509, cert.Raw})
	if err != nil {
		return nil, err
	}
	store, err := storeLayout{otherBags: []safeBag{newBag(oidCertBag, certBag)}}.withOnly(newBag(oidShroudedKey, der), k.password)
	if err != nil {
		return nil, err
	}
	key, _, _, err := pkcs12.DecodeChain(store, k.password)
	return key, err
}

func newBag(kind asn1.ObjectIdentifier, der []byte) safeBag {
	return safeBag{Type: kind, Value: asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: der}}
}
