package tlsconfig

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/auth"
)

func databaseName(place string) string {
	if auth.IsKDBName(place) {
		return place
	}
	return place + ".kdb"
}

// readDatabase reads the CMS key database that place names. It returns nil if there is none, or it is empty.
func (k *Keys) readDatabase(place string) (*keyring, error) {
	name := databaseName(place)
	if place == "" || !exists(name) {
		return nil, nil
	}
	r := newKeyring()
	r.database = true
	err := errors.Join(k.readStore(r, name), k.readCRLs(r, filepath.Dir(name)))
	if err != nil || !r.hasCertificate() && len(r.trusted) == 0 {
		return nil, err
	}
	return r, nil
}

// databaseAdvice says why the key database that place names is not in use, or is blank.
func (k *Keys) databaseAdvice(place string) string {
	name, r := databaseName(place), k.ring.Load()
	switch {
	case place == "", exists(withoutForeignExtension(place) + ".p12"):
	case name == place && !exists(name):
		return fmt.Sprintf("key database %s does not exist", name)
	case exists(name) && r != nil && !r.database:
		return fmt.Sprintf("key database %s is not in use (it is read only if there are no PEM or PKCS#12 files)", name)
	}
	return ""
}
