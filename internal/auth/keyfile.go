package auth

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// ReadKeyFile returns the content of a key repository, unless it is too large.
func ReadKeyFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxKeyStoreSize+1))
	if len(data) > maxKeyStoreSize {
		return nil, fmt.Errorf("key repository %s exceeds the limit of %d MiB", name, maxKeyStoreSize>>20)
	}
	return data, err
}

// IsKDBName reports whether a file name is that of a CMS key database.
func IsKDBName(name string) bool { return strings.EqualFold(filepath.Ext(name), ".kdb") }

// StashNote returns an addition to an error about a password, if the key store has a stash file.
func StashNote(name string) string {
	if _, err := os.Stat(strings.TrimSuffix(name, filepath.Ext(name)) + ".sth"); err != nil {
		return ""
	}
	return "; stash files (.sth) are not read"
}
