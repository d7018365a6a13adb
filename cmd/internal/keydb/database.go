// Package keydb creates and changes the key databases of runmqakm. Its functions must not run concurrently as root, because they
// then change the working directory.
package keydb

import (
	"cmp"
	"crypto"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
)

// DB is the content of a key database.
type DB struct {
	Entries []auth.KeyEntry

	name, password string
	file           fs.FileInfo // nil for a new database
	foreign        bool        // another tool wrote it
}

// Create writes a new database, which fill may add entries to, and on request its stash file. It calls moved if it renames what
// is left of a removed database.
func Create(name, password string, stash bool, fill func(*DB) error, moved func(old, kept string)) error {
	if password == "" {
		return errors.New("a new key database needs a password")
	}
	lock, err := lockDirectory(name)
	if err != nil {
		return err
	}
	defer lock.Close()
	left, removed := findTwins(name, twins.isRemoved)
	if _, err := os.Stat(name); err == nil && !removed {
		return fmt.Errorf("%s already exists; remove it first", name)
	}
	db := &DB{name: name, password: password}
	if err := fill(db); err != nil {
		return err
	}
	if removed {
		kept, err := left.setAside()
		if err != nil {
			return err
		}
		moved(left.suffixed, kept)
	}
	if stash {
		if err := db.Stash(); err != nil {
			return err
		}
	}
	if err := addCompanions(name); err != nil {
		return err
	}
	return db.save()
}

// Open reads a database, or any key store that the queue manager can read.
func Open(name, password string) (*DB, error) {
	data, info, err := readFile(currentFile(name))
	if err != nil {
		return nil, err
	}
	db := &DB{name: name, password: password, file: info, foreign: !auth.IsOwnKeyDB(data)}
	if db.foreign {
		db.Entries, err = foreignEntries(name, data, password)
	} else {
		db.Entries, err = auth.DecodeKeyDB(data, password)
	}
	if errors.Is(err, auth.ErrPassword) {
		return nil, fmt.Errorf("%s: the password is wrong, or the file is damaged", name)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return db, nil
}

// foreignEntries labels trusted certificates, and keys without a name, by their subjects.
func foreignEntries(name string, data []byte, password string) ([]auth.KeyEntry, error) {
	store, err := auth.ReadKeyStore(name, data, password)
	if err != nil {
		return nil, err
	}
	var db DB
	a := db.startAdding()
	for _, key := range store.Keys {
		signer, canSign := key.Pair.PrivateKey.(crypto.Signer)
		if !canSign {
			return nil, fmt.Errorf("the key %q is of an unsupported type", key.Label)
		}
		role := auth.RolePersonal
		if key.Label != "" && key.Label == store.DefaultLabel {
			role = auth.RoleDefault
		}
		label := cmp.Or(key.Label, a.labelFor(key.Pair.Leaf))
		a.append(auth.KeyEntry{Label: label, Role: role, Cert: key.Pair.Leaf, Key: signer})
	}
	a.trustMissing(store.Trusted)
	return db.Entries, nil
}

// Update changes a database, unless change fails. It refuses another tool's file, which may hold more than qmgrd reads.
func Update(name, password string, change func(*DB) error) error {
	lock, err := lockDirectory(name)
	if err != nil {
		return err
	}
	defer lock.Close()
	db, err := Open(name, password)
	if err != nil {
		return err
	}
	if db.foreign {
		return fmt.Errorf("%s was written by another tool, and is never changed; copy its content to a new database with "+
			"-cert -import -file %[1]s -pw PASSWORD -target NEW.kdb -target_pw PASSWORD", name)
	}
	if err := change(db); err != nil {
		return err
	}
	return db.save()
}

// ChangePassword changes a database's password, and its stash file if that has the old password or stash is set. The stash file comes
// last, so the new password is in no file if that step fails.
func ChangePassword(name, old, next string, stash bool) error {
	if next == "" {
		return errors.New("a key database needs a password")
	}
	var changed *DB
	err := Update(name, old, func(db *DB) error {
		db.password, changed = next, db
		return nil
	})
	if err != nil {
		return err
	}
	stashed, noStash := Stashed(name)
	if !stash && (noStash != nil || stashed != old) {
		return nil
	}
	if err := changed.Stash(); err != nil {
		return fmt.Errorf("%s has the new password, but its stash file does not: %w", name, err)
	}
	return nil
}

func (db *DB) save() error {
	data, err := auth.EncodeKeyDB(db.Entries, db.password)
	if err != nil {
		return err
	}
	return writeDatabase(db.name, data, db.file)
}

// Stashed returns the password in a database's stash file.
func Stashed(name string) (string, error) {
	data, _, err := readFile(keyfile.StashName(name))
	if err != nil {
		return "", err
	}
	password, err := keyfile.DecodeStash(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", keyfile.StashName(name), err)
	}
	return password, nil
}

// Stash writes the stash file. It does not replace one of IBM's, which may be the only record of a password.
func (db *DB) Stash() error {
	if db.password == "" {
		return fmt.Errorf("%s has no password to stash", db.name)
	}
	if _, err := Stashed(db.name); errors.Is(err, keyfile.ErrForeignStash) || errors.Is(err, fs.ErrPermission) {
		return err
	}
	return writeFile(keyfile.StashName(db.name), keyfile.EncodeStash(db.password), 0o600, db.file)
}
