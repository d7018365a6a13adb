package vfs_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

func wantContent(t *testing.T, name, want string) {
	t.Helper()
	if got, err := os.ReadFile(name); err != nil || string(got) != want {
		t.Errorf("%s has %q, %v; want %q", name, got, err, want)
	}
}

func TestFailedReplaceLeavesOnlyTheOldFile(t *testing.T) {
	dir := t.TempDir()
	name, failure := filepath.Join(dir, strings.Repeat("n", 255)), errors.New("no more input")
	if err := vfs.ReplaceBytes(name, 0o600, []byte("old")); err != nil {
		t.Fatal(err)
	}
	err := vfs.Replace(name, 0o600, func(f *os.File) error {
		_, err := f.WriteString("half")
		return errors.Join(err, failure)
	})
	if entries, _ := os.ReadDir(dir); !errors.Is(err, failure) || len(entries) != 1 {
		t.Errorf("error %v, files %v", err, entries)
	}
	wantContent(t, name, "old")
}

func TestReplaceDoesNotFollowALink(t *testing.T) {
	target, link := filepath.Join(t.TempDir(), "target"), filepath.Join(t.TempDir(), "link")
	if err := errors.Join(os.WriteFile(target, []byte("old"), 0o644), os.Symlink(target, link),
		vfs.ReplaceBytes(link, 0o600, []byte("new"))); err != nil {
		t.Fatal(err)
	}
	wantContent(t, target, "old")
	wantContent(t, link, "new")
	if info, err := os.Lstat(link); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v; want a private file", info, err)
	}
}
