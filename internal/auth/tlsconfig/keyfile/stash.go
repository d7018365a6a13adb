package keyfile

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// stashHeading is the first word of qmgrd's stash format. The second is the password in Base64.
const stashHeading = "qmgrd-stash-1"

// ErrForeignStash is the result for a stash file that is not in qmgrd's format.
var ErrForeignStash = errors.New("stash files (.sth) are not read in IBM's format: " +
	"move the file away, and write a new one with qmgrd's runmqakm -keydb -stashpw -db FILE -pw PASSWORD")

// StashName returns the name of a key store's stash file.
func StashName(store string) string { return strings.TrimSuffix(store, filepath.Ext(store)) + ".sth" }

// EncodeStash returns the content of a stash file. Only the file's mode protects the password.
func EncodeStash(password string) []byte {
	return []byte(stashHeading + "\n" + base64.StdEncoding.EncodeToString([]byte(password)) + "\n")
}

// DecodeStash returns the password in a stash file.
func DecodeStash(data []byte) (string, error) {
	words := strings.Fields(textfile.DecodeLegacy(data))
	if len(words) == 0 {
		return "", errors.New("stash files (.sth) must not be empty: write it again with runmqakm -keydb -stashpw")
	}
	if words[0] != stashHeading {
		return "", ErrForeignStash
	}
	password, err := base64.StdEncoding.DecodeString(strings.Join(words[1:], ""))
	if err != nil || len(password) == 0 {
		return "", errors.New("the stash file is damaged: write it again with runmqakm -keydb -stashpw")
	}
	return string(password), nil
}

// Stashed returns the password in a key store's stash file.
func Stashed(store string) (string, error) {
	data, err := Read(StashName(store))
	if err != nil {
		return "", err
	}
	return DecodeStash(data)
}

// StashNote returns an addition to an error about the given password, if the key store has a stash file.
func StashNote(store, given string) string {
	switch _, err := Stashed(store); {
	case errors.Is(err, fs.ErrNotExist):
		return ""
	case err != nil:
		return "; " + err.Error()
	case given != "":
		return fmt.Sprintf("; %s is read only if no password is given", StashName(store))
	}
	return fmt.Sprintf("; the password in %s is wrong", StashName(store))
}
