package adminsock

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// limitSilence also ends a connection that has unacknowledged data, to which keepalive does not apply.
func limitSilence(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) { // the connection also works without the limit
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(silenceLimit.Milliseconds()))
	})
}
