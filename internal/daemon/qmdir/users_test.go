package qmdir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// The users file is replaced as a whole, is the owner's alone, and is not followed through a link.
func TestUsersFile(t *testing.T) {
	dir := t.TempDir()
	add := func(name string) error {
		return EditUsersFile(dir, func(u *auth.Users) error { return u.Set(name, "the password", []string{"g"}) })
	}
	if err := add("app"); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(dir, usersName)
	st, err := os.Stat(name)
	if err != nil || st.Mode().Perm() != 0o600 {
		t.Fatal(st.Mode(), err)
	}
	if err := add("a:b"); err == nil {
		t.Error("a bad name was taken")
	}
	u, err := ReadUsers(dir)
	if err != nil {
		t.Fatal(err)
	}
	if right, err := u.Check(t.Context(), "app", "the password"); !right || len(u.List()) != 1 {
		t.Fatal(u, err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, ".users-*")); len(left) != 0 {
		t.Errorf("left: %v", left)
	}
	if err := os.Chmod(name, 0o640); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadUsers(dir); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Error(err)
	}
	other := filepath.Join(t.TempDir(), "x")
	if err := os.Rename(name, other); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(other, name); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadUsers(dir); err == nil {
		t.Error("a link was followed")
	}
}
