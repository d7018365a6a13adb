package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// fakeRole is lost after the given number of checks. With silent, only the file server can tell.
type fakeRole struct {
	err    error
	checks int
	silent bool
}

func (r *fakeRole) Confirm() error { return r.err }

func (r *fakeRole) Err() error {
	r.checks--
	if r.silent || r.checks >= 0 {
		return nil
	}
	return r.err
}

func TestSharedChangesNothingDuringAnOutage(t *testing.T) {
	name, lost := filepath.Join(t.TempDir(), "segment"), errors.New("lost")
	if err := os.WriteFile(name, []byte("the successor's"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, lateOpen := Shared(&fakeRole{err: lost, checks: 1}).OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	silent := Shared(&fakeRole{err: lost, silent: true})
	for i, err := range []error{lateOpen, silent.Rename(name, name+"2"), silent.Remove(name), silent.RemoveAll(name)} {
		if !errors.Is(err, lost) {
			t.Errorf("change %d: %v", i, err)
		}
	}
	if text, _ := os.ReadFile(name); string(text) != "the successor's" {
		t.Errorf("the file has %q", text)
	}
	f, err := Shared(&fakeRole{}).OpenFile(name, os.O_RDWR|os.O_TRUNC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if size, err := f.Size(); size != 0 || err != nil {
		t.Errorf("with the role, O_TRUNC left %d bytes: %v", size, err)
	}
}

func TestSharedChangesNothingAfterTheRoleIsLost(t *testing.T) {
	dir, lost := t.TempDir(), errors.New("lost")
	name := filepath.Join(dir, "segment")
	if err := os.WriteFile(name, []byte("the successor's"), 0o600); err != nil {
		t.Fatal(err)
	}
	fsys := Shared(&fakeRole{err: lost})
	_, truncated := fsys.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	_, native := fsys.(Native).OpenNative(name, os.O_RDWR, 0o600)
	for i, err := range []error{truncated, native, fsys.Rename(name, name+"2"), fsys.Remove(name), fsys.RemoveAll(dir), fsys.MkdirAll(name+"3", 0o700)} {
		if !errors.Is(err, lost) {
			t.Errorf("change %d: %v", i, err)
		}
	}
	names, _ := fsys.List(dir)
	if text, _ := os.ReadFile(name); string(text) != "the successor's" || len(names) != 1 {
		t.Errorf("the directory has %v, and the file %q", names, text)
	}
}

func TestConfirmLockNeedsTheOpenLock(t *testing.T) {
	lock, err := OS().Lock(filepath.Join(t.TempDir(), "lock"))
	if err != nil {
		t.Fatal(err)
	}
	if err := ConfirmLock(lock); err != nil {
		t.Error(err)
	}
	lock.Close()
	if ConfirmLock(lock) == nil {
		t.Error("a released lock was confirmed")
	}
}
