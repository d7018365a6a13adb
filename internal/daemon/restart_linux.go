package daemon

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// holdStopSignals blocks them on this thread, so that they stay pending across an exec until the new program has handlers.
// Linux would otherwise discard them if this is a container's first process.
func holdStopSignals() {
	var set unix.Sigset_t
	set.Val[0] = 1<<(syscall.SIGINT-1) | 1<<(syscall.SIGTERM-1)
	_ = unix.PthreadSigmask(unix.SIG_BLOCK, &set, nil) // it fails only for invalid arguments
}
