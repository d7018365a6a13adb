package qmdir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestTakeoverRecord(t *testing.T) {
	dir, uid := t.TempDir(), os.Geteuid()
	name := filepath.Join(dir, takeoverName)
	check := func(what string, err error, want bool) {
		t.Helper()
		if err != nil {
			t.Fatal(what, err)
		}
		if got, ok := takenOverBy(dir); ok != want || ok && got != uid {
			t.Errorf("%s: uid %d, %v", what, got, ok)
		}
	}
	check("no record", os.Chmod(dir, 0o770), false)
	check("a record that names another user than its owner", RecordTakeover(dir, uid+1), false)
	if text, _ := os.ReadFile(name); string(text) != takeoverText(uid+1) {
		t.Errorf("recorded %q", text)
	}
	if uid == 0 {
		uid = 2002
	}
	check("a valid record", errors.Join(os.WriteFile(name, []byte(takeoverText(uid)), 0o600), os.Chown(name, uid, -1)), true)
	check("a private directory", os.Chmod(dir, 0o700), false)
	check("a hard link", errors.Join(os.Chmod(dir, 0o770), os.Link(name, name+"2")), false)
	check("a symbolic link", errors.Join(os.Remove(name), os.Symlink(name+"2", name)), false)
	check("the record is back", os.Rename(name+"2", name), true)
	check("the directory's owner runs it again", RecordTakeover(dir, os.Geteuid()), false)
}
