//go:build !linux

package adminsock

import (
	"syscall"
	"time"
)

// limitSilence leaves unacknowledged data to the system's own limit.
func limitSilence(syscall.RawConn, time.Duration) error { return nil }
