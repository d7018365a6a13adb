// Package keyfile reads the files of key stores, for the server and the clients.
package keyfile

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// Read returns the content of a key repository, unless it is too large.
func Read(name string) ([]byte, error) { return readFile(Source(name)) }

func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadOpen(f)
}

// ReadOpen is Read for an open file.
func ReadOpen(f *os.File) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(f, auth.MaxKeyStoreSize+1))
	if len(data) > auth.MaxKeyStoreSize {
		return nil, fmt.Errorf("key repository %s exceeds the limit of %d MiB", f.Name(), auth.MaxKeyStoreSize>>20)
	}
	return data, err
}

// Decode opens the content of the named key store. Without a password it uses the stash file.
func Decode(name string, data []byte, password string) (*auth.KeyStore, error) {
	content, err := auth.ReadKeyStore(name, data, password)
	if password != "" || !errors.Is(err, auth.ErrPassword) {
		return content, err
	}
	stashed, unread := Stashed(name)
	if unread != nil {
		return nil, err // StashNote has the cause
	}
	return auth.ReadKeyStore(name, data, stashed)
}

// IsOwnDatabase reports whether qmgrd's runmqakm wrote a file. Such a .kdb file takes precedence over the PEM and PKCS#12 files that
// scripts leave beside it.
func IsOwnDatabase(name string) bool {
	data, err := Read(name)
	return err == nil && auth.IsOwnKeyDB(data)
}
