package keys

// The forms that write files.

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/keydb"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
)

func createDatabase(c *call) error {
	name := c.Flags["-db"]
	secret, err := c.newPassword(name)
	if err != nil {
		return err
	}
	if strings.ContainsFunc(secret, func(r rune) bool { return r > 0xFFFF }) { // go-pkcs12 takes only UCS-2
		fmt.Fprintln(c.Stderr, "warning: the password has a character above U+FFFF, such as an emoji, so this database can hold no keys")
	}
	err = c.create(name, secret, c.Has("-stash"), func(*keydb.DB) error { return nil })
	if err != nil {
		return err
	}
	err = keydb.AddSuffixedName(name, c.Flags["-type"])
	if err != nil { // some file systems have no links
		fmt.Fprintf(c.Stderr, "warning: %s was created, but not all the files beside it: %v\n", name, err)
	}
	return nil
}

func (c *call) create(name, secret string, stash bool, fill func(*keydb.DB) error) error {
	return keydb.Create(name, secret, stash, fill, func(old, kept string) {
		fmt.Fprintf(c.Stderr, "warning: %s still had the database that was removed under its other name; that is now %s\n", old, kept)
	})
}

func (c *call) newPassword(db string) (string, error) {
	switch {
	case !c.Has("-genpw"):
		return c.password(db, "-")
	case !c.Has("-stash") || c.Has("-pw") || c.Has("-stashed"):
		return "", cli.UsageError(errors.New("-genpw needs -stash, and excludes -pw and -stashed"))
	}
	return rand.Text(), nil
}

func changePassword(c *call) error {
	old, err := c.password(c.Flags["-db"], "-")
	if err != nil {
		return err
	}
	return keydb.ChangePassword(c.Flags["-db"], old, c.Flags["-new_pw"], c.Has("-stash"))
}

// convert copies a database under the suffix of another type. All types have the same format here.
func convert(c *call) error {
	source := c.Flags["-db"]
	secret, err := c.password(source, "-")
	if err != nil {
		return err
	}
	from, err := keydb.Open(source, secret)
	if err != nil {
		return err
	}
	if c.Flags["-target"] == "" && c.Flags["-new_format"] == "" {
		return cli.UsageError(errors.New("specify -target or -new_format"))
	}
	target := keydb.NewName(cmp.Or(c.Flags["-target"], strings.TrimSuffix(source, filepath.Ext(source))), c.Flags["-new_format"])
	next := cmp.Or(c.Flags["-new_pw"], secret)
	if next != secret && c.Has("-stash") && keyfile.StashName(target) == keyfile.StashName(source) {
		return fmt.Errorf("%s would no longer open %s; choose another -target, or keep the password", keyfile.StashName(source), source)
	}
	return c.create(target, next, c.Has("-stash"), func(db *keydb.DB) error {
		db.Entries = from.Entries
		return nil
	})
}

func stashPassword(c *call) error {
	db, err := c.open(c.Flags["-db"])
	if err != nil {
		return err
	}
	return db.Stash()
}

func createCertificate(c *call) error {
	entry, err := c.newKey()
	if err != nil {
		return err
	}
	return c.update(func(db *keydb.DB) error {
		if err := db.Add(entry); err != nil || c.Flags["-default_cert"] != "yes" {
			return err
		}
		return db.SetDefault(entry.Label)
	})
}

func createRequest(c *call) error {
	file, err := c.either("-file", "-target")
	if err != nil {
		return err
	}
	entry, err := c.newKey()
	if err != nil {
		return err
	}
	entry.Role = auth.RoleRequest
	request, err := keydb.RequestFor(entry)
	if err != nil {
		return err
	}
	return c.update(func(db *keydb.DB) error {
		if err := db.Add(entry); err != nil {
			return err
		}
		return keydb.WritePublic(file, keydb.Request, request, false)
	})
}

func (c *call) warnOfSkipped(why error) { fmt.Fprintln(c.Stderr, "warning: skipped", why) }

func receive(c *call) error {
	certs, err := keydb.ReadCertificates(c.Flags["-file"], c.warnOfSkipped)
	if err != nil {
		return err
	}
	return c.update(func(db *keydb.DB) error {
		label, err := db.Receive(certs)
		if err != nil || c.Flags["-default_cert"] != "yes" {
			return err
		}
		return db.SetDefault(label)
	})
}

func add(c *call) error {
	certs, err := keydb.ReadCertificates(c.Flags["-file"], c.warnOfSkipped)
	if err != nil {
		return err
	}
	return c.update(c.adding(func(db *keydb.DB) error { return db.Trust(c.Flags["-label"], certs) }))
}

// adding makes a change say so if it finds nothing to add.
func (c *call) adding(change func(*keydb.DB) error) func(*keydb.DB) error {
	return func(db *keydb.DB) error {
		before := len(db.Entries)
		err := change(db)
		if err == nil && len(db.Entries) == before {
			fmt.Fprintln(c.Stdout, "there are no new certificates to add")
		}
		return err
	}
}

func extract(c *call) error {
	entry, err := c.labelled()
	if err != nil {
		return err
	}
	return keydb.WritePublic(c.Flags["-target"], keydb.Certificate, entry.Cert.Raw, c.Flags["-format"] == "binary")
}

// transfer is -import and -export. It creates a target that does not exist.
func transfer(c *call) error {
	source, err := c.either("-file", "-db")
	if err != nil {
		return err
	}
	from, err := c.open(keydb.Existing(source, c.Flags["-type"]))
	if err != nil {
		return err
	}
	target := keydb.Existing(c.Flags["-target"], c.Flags["-target_type"])
	secret, err := c.password(target, "-target_")
	if err != nil {
		return err
	}
	change := c.adding(func(db *keydb.DB) error { return db.Import(from, c.Flags["-label"], c.Flags["-new_label"]) })
	if _, err := os.Stat(target); errors.Is(err, fs.ErrNotExist) {
		return c.create(target, secret, false, change)
	}
	return keydb.Update(target, secret, change)
}

func rename(c *call) error {
	return c.update(func(db *keydb.DB) error { return db.Rename(c.Flags["-label"], c.Flags["-new_label"]) })
}

func setDefault(c *call) error {
	return c.update(func(db *keydb.DB) error { return db.SetDefault(c.Flags["-label"]) })
}

func remove(c *call) error {
	return c.update(func(db *keydb.DB) error { return db.Delete(c.Flags["-label"], c.object == "-certreq") })
}
