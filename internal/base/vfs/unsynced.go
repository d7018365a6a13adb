package vfs

import (
	"io/fs"
)

// Unsynced is OS for data that need not outlast the machine: it never waits for the disk.
func Unsynced() FS { return unsyncedFS{} }

// SkipsSyncs reports whether a library that syncs its own files should not.
func SkipsSyncs(n Native) bool {
	_, unsynced := n.(unsyncedFS)
	return unsynced
}

type (
	unsyncedFS   struct{ osFS }
	unsyncedFile struct{ osFile }
)

func (u unsyncedFS) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	f, err := u.OpenNative(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return unsyncedFile{osFile{f}}, nil
}

func (unsyncedFS) SyncDir(string) error { return nil }
func (unsyncedFile) Sync() error        { return nil }

func (unsyncedFS) forgetFailedWrites(string) {}
