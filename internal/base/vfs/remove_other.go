//go:build !linux

package vfs

import "os"

func isOnlyUser(*os.File) bool { return false }
