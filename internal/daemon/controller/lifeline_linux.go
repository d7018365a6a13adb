package controller

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

func newLifeline() (own, childs *os.File, err error) {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	return os.NewFile(uintptr(ends[0]), "lifeline"), os.NewFile(uintptr(ends[1]), "lifeline"), nil
}

// killOnClose has the kernel send SIGKILL to a process when the other end of its lifeline is closed.
func killOnClose(end *os.File, pid int) error {
	_, noOwner := unix.FcntlInt(end.Fd(), unix.F_SETOWN, pid)
	_, noSignal := unix.FcntlInt(end.Fd(), unix.F_SETSIG, int(unix.SIGKILL))
	if err := errors.Join(noOwner, noSignal); err != nil {
		return err
	}
	_, err := unix.FcntlInt(end.Fd(), unix.F_SETFL, unix.O_ASYNC)
	return err
}
