package auth

import (
	"encoding/base64"
	"errors"
	"regexp"
	"strings"
)

// encodedPrefix marks a stored password that can be recovered. The encoding is not encryption.
const encodedPrefix = "$base64$"

// ErrHashedSecret reports a password that an earlier release stored as a hash.
var ErrHashedSecret = errors.New("was stored as a hash by an earlier release")

// StoreSecret returns the stored form of a password attribute. The passwords that the queue manager must present are
// recoverable, and the others are hashed.
func StoreSecret(keyword, secret string) string {
	if keyword == "LDAPPWD" || keyword == "KEYRPWD" {
		return EncodeSecret(secret)
	}
	hash, _ := newHash(secret) // the random source does not fail
	return hash
}

// EncodeSecret returns the form that RecoverSecret reads.
func EncodeSecret(secret string) string {
	return encodedPrefix + base64.RawStdEncoding.EncodeToString([]byte(secret))
}

var hardwarePassword = regexp.MustCompile(`^([^;]*;[^;]*;)[^;]+`)

// MaskHardwarePassword removes the token's password, which is never used, from a value of SSLCRYP.
func MaskHardwarePassword(value string) string {
	return hardwarePassword.ReplaceAllString(value, "${1}*")
}

// RecoverSecret reverses StoreSecret.
func RecoverSecret(stored string) (string, error) {
	encoded, ok := strings.CutPrefix(stored, encodedPrefix)
	if !ok && stored != "" {
		return "", ErrHashedSecret
	}
	secret, err := base64.RawStdEncoding.DecodeString(encoded)
	return string(secret), err
}

// IsHashOf reports whether a stored password is a hash of secret.
func IsHashOf(stored, secret string) bool { return matchesHash("", stored, secret) }
