package direct

import (
	"net"

	"golang.org/x/sys/unix"
)

// Unsent returns how many written bytes the kernel has yet to send, or 0 if that is unknown.
func Unsent(nc net.Conn) (n int) {
	if t, _ := bare(nc); t != nil {
		if raw, err := t.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQNSD) })
		}
	}
	return n
}
