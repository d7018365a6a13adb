package keyfile

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A database that is created as key is also key.kdb. docs/format/keys.md describes the record that ties the two names together.

// LinkRecordName returns the file of that record.
func LinkRecordName(suffixed string) string {
	dir, base := filepath.Split(suffixed)
	return dir + "." + base + ".link"
}

// LinkRecord returns the record for the content of a database.
func LinkRecord(data []byte) []byte {
	return fmt.Appendf(nil, "qmgrd-link-1\n%x\n", sha256.Sum256(data))
}

// Current returns the file that has the keys of a database. That is its name without the suffix, if a script has replaced only that
// one, and otherwise name itself. read reads a file.
func Current(name string, read func(name string) ([]byte, error)) string {
	bare := strings.TrimSuffix(name, filepath.Ext(name))
	if info, err := os.Stat(bare); bare == name || err != nil || !info.Mode().IsRegular() {
		return name
	}
	record, err := read(LinkRecordName(name))
	if err != nil {
		return name
	}
	old, noOld := read(name)
	replacement, _ := read(bare) // if it cannot be read, the caller must fail rather than use the old keys
	if noOld == nil && bytes.Equal(record, LinkRecord(old)) && !bytes.Equal(old, replacement) {
		return bare
	}
	return name
}

// Source returns the file that Read reads.
func Source(name string) string { return Current(name, readFile) }
