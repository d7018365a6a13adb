package keydb

// The names of a database and of the files beside it.

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// suffixes are by the value of -type.
var suffixes = map[string]string{"cms": ".kdb", "kdb": ".kdb", "pkcs12": ".p12", "p12": ".p12", "jks": ".jks"}

var knownSuffixes = []string{".kdb", ".p12", ".jks"}

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.IsDir()
}

// Existing returns the database that a name stands for. A file of exactly that name wins; otherwise the name may lack its suffix,
// unless the database was removed under this name. storeType may be blank.
func Existing(name, storeType string) string {
	if name == "" || isFile(name) {
		return name
	}
	if _, removed := findTwins(name, twins.isRemoved); removed {
		return name
	}
	for _, suffix := range append([]string{suffixes[storeType]}, knownSuffixes...) {
		if isFile(name + suffix) {
			return name + suffix
		}
	}
	return name
}

// NewName returns the name of a converted database. A name without a suffix gets that of its type.
func NewName(name, storeType string) string {
	if isFile(name) || filepath.Ext(name) != "" {
		return name
	}
	return name + cmp.Or(suffixes[storeType], ".kdb")
}

// addCompanions creates the empty files that IBM's tools write beside a .kdb file, because scripts copy them and set their modes.
func addCompanions(database string) error {
	if !auth.IsKDBName(database) {
		return nil
	}
	stem := strings.TrimSuffix(database, filepath.Ext(database))
	for name, content := range map[string][]byte{stem + ".rdb": nil, stem + ".crl": auth.EmptyCRLDatabase()} {
		if _, err := os.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := writeFile(name, content, 0o644, nil); err != nil {
			return err
		}
	}
	return nil
}
