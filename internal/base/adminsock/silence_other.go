//go:build !linux

package adminsock

import "syscall"

// limitSilence leaves unacknowledged data to the system's own limit.
func limitSilence(_, _ string, _ syscall.RawConn) error { return nil }
