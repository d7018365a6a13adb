//go:build !linux

package vfs

import "golang.org/x/sys/unix"

func blockSize(st *unix.Statfs_t) uint64 { return uint64(st.Bsize) }

// WithSmallExtents concerns btrfs, which only Linux has.
func WithSmallExtents(f File) File { return f }

// AwaitFreed concerns btrfs, which only Linux has.
func AwaitFreed(string) {}

// CopiesOnWrite concerns btrfs, which only Linux has.
func CopiesOnWrite(string) bool { return false }

// DisableCopyOnWrite concerns btrfs, which only Linux has.
func DisableCopyOnWrite(string) error { return nil }
