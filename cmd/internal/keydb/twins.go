package keydb

// A database that is created without a suffix has two names, such as key and key.kdb. They are hard links, so that either can be copied
// alone. docs/format/keys.md describes them.

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// twins are the two names of a database, in one directory.
type twins struct{ bare, suffixed string }

// possibleTwins returns the pairs that a name can belong to.
func possibleTwins(name string) (pairs []twins) {
	resolved, _, err := paths.FollowOwnLinks(name)
	if err != nil { // using the file reports it
		return nil
	}
	suffix := filepath.Ext(resolved)
	bare := strings.TrimSuffix(resolved, suffix)
	for _, known := range knownSuffixes {
		if filepath.Ext(bare) == "" && (suffix == "" || suffix == known) {
			pairs = append(pairs, twins{bare, bare + known})
		}
	}
	return pairs
}

func findTwins(name string, matches func(twins) bool) (twins, bool) {
	pairs := possibleTwins(name)
	if i := slices.IndexFunc(pairs, matches); i >= 0 {
		return pairs[i], true
	}
	return twins{}, false
}

// record is the file that identifies the suffixed name when the link does not: in a copy of the directory, or after the other is removed.
func (t twins) record() string { return keyfile.LinkRecordName(t.suffixed) }

// recordOf returns nil if the database cannot be read.
func recordOf(database string) []byte {
	data, _, err := readFile(database)
	if err != nil {
		return nil
	}
	return keyfile.LinkRecord(data)
}

// isRecorded reports whether a regular file has the content that both names last had.
func (t twins) isRecorded(name string) bool {
	if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() {
		return false
	}
	record, _, err := readFile(t.record())
	return err == nil && len(record) > 0 && bytes.Equal(record, recordOf(name))
}

func (t twins) isHardLink() bool {
	bare, noBare := os.Lstat(t.bare)
	suffixed, noSuffixed := os.Lstat(t.suffixed)
	return noBare == nil && noSuffixed == nil && bare.Mode().IsRegular() && os.SameFile(bare, suffixed)
}

// isSymlink is true for the databases of 0.8.0, and while a change is under way.
func (t twins) isSymlink() bool {
	target, err := os.Readlink(t.suffixed)
	return err == nil && target == filepath.Base(t.bare)
}

func (t twins) isCopy() bool { return t.isRecorded(t.bare) && t.isRecorded(t.suffixed) }

// isReplaced reports whether a script has replaced the database by its bare name, so that the other name is out of date.
func (t twins) isReplaced() bool { return currentFile(t.suffixed) == t.bare }

func currentFile(name string) string {
	return keyfile.Current(name, func(name string) ([]byte, error) {
		data, _, err := readFile(name)
		return data, err
	})
}

// isRemoved reports whether a script has removed the database by its bare name, and so has left the other.
func (t twins) isRemoved() bool {
	_, err := os.Lstat(t.bare)
	return errors.Is(err, fs.ErrNotExist) && t.isRecorded(t.suffixed)
}

// relink atomically replaces the name to with a link to from. link is os.Link or relativeSymlink.
func (t twins) relink(link func(from, to string) error, from, to string) error {
	return atFile(t.bare, func(at string) error {
		dir := filepath.Dir(at)
		temporary := filepath.Join(dir, fmt.Sprintf(".link-%.12s", rand.Text()))
		if err := link(filepath.Join(dir, filepath.Base(from)), temporary); err != nil {
			return err
		}
		defer os.Remove(temporary) // it stays if the rename fails, or if both are already one file
		return os.Rename(temporary, filepath.Join(dir, filepath.Base(to)))
	})
}

func relativeSymlink(from, to string) error { return os.Symlink(filepath.Base(from), to) }

// useSymlink makes the suffixed name follow the next replacement of the bare one.
func (t twins) useSymlink() error { return t.relink(relativeSymlink, t.bare, t.suffixed) }

func (t twins) useHardLink() error {
	info, err := os.Stat(t.bare)
	if err != nil {
		return err
	}
	if err := t.relink(os.Link, t.bare, t.suffixed); err != nil {
		return fmt.Errorf("%s is only a symbolic link, so back up %s: %w", t.suffixed, t.bare, err)
	}
	return writeFile(t.record(), recordOf(t.bare), 0o644, info)
}

// writeDatabase replaces a database under each of its names. They change in one step, so a crash cannot leave one with old keys.
func writeDatabase(name string, data []byte, like fs.FileInfo) error {
	t, found := findTwins(name, func(t twins) bool { return t.isSymlink() || t.isHardLink() || t.isCopy() || t.isReplaced() })
	if !found {
		return writeFile(name, data, 0o600, like)
	}
	if t.isSymlink() {
		if err := writeFile(t.bare, data, 0o600, like); err != nil {
			return err
		}
		_ = t.useHardLink() // without hard links, the database stays as it was created
		return nil
	}
	if !t.isHardLink() && !t.isReplaced() { // of two copies, the queue manager relies on the group of the suffixed one
		if err := t.relink(os.Link, t.suffixed, t.bare); err != nil {
			return fmt.Errorf("%s and %s are copies of one database, and cannot be linked; remove one of them: %w", t.bare, t.suffixed, err)
		}
	}
	if err := t.useSymlink(); err != nil {
		return err
	}
	return errors.Join(writeFile(t.bare, data, 0o600, like), t.useHardLink())
}

// AddSuffixedName makes a database without a suffix also available under the name that IBM's tools give it, unless that is taken.
func AddSuffixedName(name, storeType string) error {
	if filepath.Ext(name) != "" {
		return nil
	}
	lock, err := lockDirectory(name)
	if err != nil {
		return err
	}
	defer lock.Close()
	suffixed := name + cmp.Or(suffixes[storeType], ".kdb")
	if _, err := os.Lstat(suffixed); err == nil {
		return nil
	}
	if err := atFile(suffixed, func(at string) error { return relativeSymlink(name, at) }); err != nil {
		return err
	}
	if linked, found := findTwins(name, twins.isSymlink); found { // not if name is itself a link into another directory
		err = linked.useHardLink()
	}
	return errors.Join(err, addCompanions(suffixed))
}

// setAside frees the suffixed name of a removed database, which would keep the old keys in use. They may be the only ones, so they
// move to the returned name.
func (t twins) setAside() (kept string, err error) {
	kept = t.suffixed + ".old"
	if stash, info, err := readFile(keyfile.StashName(t.suffixed)); err == nil {
		if err := writeFile(keyfile.StashName(kept), stash, 0o600, info); err != nil {
			return "", err
		}
	}
	if err := t.relink(os.Link, t.suffixed, kept); err != nil {
		return "", err
	}
	return kept, t.useSymlink()
}
