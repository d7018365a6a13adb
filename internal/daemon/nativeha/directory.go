package nativeha

import (
	"errors"
	"regexp"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/store"
)

// MarkNew records that a directory was just created for an instance, so that the group may replace its store.
func MarkNew(dir string) error { return replica.MarkNew(nil, dir) }

// MarkRestored records that the directory of a stopped instance may be out of date.
func MarkRestored(dir string) error { return replica.MarkRestored(nil, dir) }

// IsReplicated reports whether a directory was created for an instance, or has joined a group.
func IsReplicated(dir string) (bool, error) { return replica.IsReplicated(nil, dir) }

// NeverJoined reports whether a directory was created for an instance, and has not received the group's data.
func NeverJoined(dir string) bool { return replica.NeverJoined(dir) }

// RequireWhole returns an error if a stopped instance has loaded only a part of a copy. It leaves damage to the caller's own check.
func RequireWhole(dir string) error {
	s, err := store.Open(store.Options{Dir: dir, ReadOnly: true})
	if err != nil {
		return nil
	}
	defer s.Close(store.Preempt, nil)
	if err := recovery.RequireWhole(s); !store.IsDamage(err) {
		return err
	}
	return nil
}

// Leave makes a stopped instance, or a restored backup of one, an ordinary store. It calls writeUsers with the password file
// first, so that it can be repeated after a crash.
func Leave(o store.Options, writeUsers func([]byte) error) error {
	readOnly := o
	readOnly.ReadOnly = true
	s, err := store.Open(readOnly)
	if err != nil {
		return err
	}
	file, err := get(s, usersKey)
	if err := errors.Join(err, recovery.RequireWhole(s), s.Close(store.Preempt, nil)); err != nil {
		return err
	}
	if err := writeUsers(file); err != nil {
		return err
	}
	return replica.Standalone(o)
}

var trailingComment = regexp.MustCompile(`[#;].*`)

// DisableStanzas comments out the stanzas for replication in the text of a qm.ini.
func DisableStanzas(ini []byte) (text string, changed bool) {
	text = textfile.DecodeLegacy(ini)
	lines := strings.Split(text, "\n")
	for _, line := range textfile.ScanINI(text, trailingComment) {
		var c Config
		c.BeginStanza(line.Stanza)
		if c.Enabled() {
			lines[line.Number-1], changed = "#"+line.Raw, true
		}
	}
	return strings.Join(lines, "\n"), changed
}
