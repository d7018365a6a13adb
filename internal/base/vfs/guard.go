package vfs

import (
	"io/fs"
	"os"
	"path/filepath"
	"sync"
)

// guards maps a path to its Role. Like a file lock, an entry concerns the whole process: logs and sockets have many owners, and
// none of them needs to know of instances.
var guards sync.Map

// Guard makes MayChange and OpenLog ask role about path and everything below it, until end is called.
func Guard(path string, role Role) (end func()) {
	path = filepath.Clean(path)
	guards.Store(path, role)
	return func() { guards.CompareAndDelete(path, role) }
}

// guardOf returns nil for a file that no other host can take over.
func guardOf(name string) Role {
	for name, below := filepath.Clean(name), ""; name != below; name, below = filepath.Dir(name), name {
		if role, ok := guards.Load(name); ok {
			return role.(Role)
		}
	}
	return nil
}

// MayChange must precede the renaming, removal or rewriting of a file that another host may have taken over, unless that goes through
// Shared. It blocks while the file server does.
func MayChange(name string) error {
	if role := guardOf(name); role != nil {
		return role.Confirm()
	}
	return nil
}

// OpenLog opens a file for appending. Under a Guard it locks the file, or the entries that were written during an outage would later
// overwrite the successor's.
func OpenLog(name string, perm fs.FileMode) (*os.File, error) {
	if role := guardOf(name); role != nil {
		return openInRole(role, name, os.O_CREATE|os.O_APPEND|os.O_RDWR, perm, lockFileShared)
	}
	return openFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, perm)
}
