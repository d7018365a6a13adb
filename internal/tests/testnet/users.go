package testnet

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/argon2"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// SetUser is Users.Set with the cheapest hash that a users file may have. A real one takes tens of milliseconds to create and to check.
func SetUser(table *auth.Users, name, password string, groups ...string) error {
	const memory, passes, threads, length = 8, 1, 1, 32
	salt, encode := []byte(rand.Text()), base64.RawStdEncoding.EncodeToString
	sum := argon2.IDKey([]byte(password), salt, passes, memory, threads, length)
	parsed, err := auth.ParseUsers(fmt.Appendf(nil, "%s:$argon2id$v=%d$m=%d,t=%d,p=%d$%s$%s:%s", name, argon2.Version,
		memory, passes, threads, encode(salt), encode(sum), strings.Join(slices.Sorted(slices.Values(groups)), ",")))
	if err != nil {
		return err
	}
	table.Add(parsed.List()[0])
	return nil
}
