package adminsock

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// limitSilence also ends a connection that has unacknowledged data, to which keepalive does not apply.
func limitSilence(c syscall.RawConn, limit time.Duration) error {
	return c.Control(func(fd uintptr) { // the connection also works without the limit
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
	})
}
