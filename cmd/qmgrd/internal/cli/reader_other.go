//go:build !linux

package cli

import "os"

// endsUnread cannot tell on this system.
func endsUnread(*os.File, int) bool { return false }
