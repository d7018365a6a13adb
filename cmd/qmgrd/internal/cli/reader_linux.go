package cli

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// endsUnread reports whether the reader of a pipe ends within readerWait, and before it has read anything.
func endsUnread(pipe *os.File, written int) bool {
	fd, most := int(pipe.Fd()), max(written, 1)
	closed := []unix.PollFd{{Fd: int32(fd)}}
	for began := time.Now(); time.Since(began) < readerWait; {
		unread, err := unix.IoctlGetInt(fd, unix.TIOCINQ) // FIONREAD
		if err != nil || unread < most {
			return false
		}
		if closed[0].Revents&unix.POLLERR != 0 {
			return true
		}
		most = unread
		_, _ = unix.Poll(closed, 1) // an interrupted wait is repeated
	}
	return false
}
