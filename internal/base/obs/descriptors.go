package obs

import (
	"errors"
	"syscall"
)

// NoDescriptors is how every message describes an error for which LacksDescriptors is true.
const NoDescriptors = "the process has no free file descriptors (raise ulimit -n, or LimitNOFILE in systemd)"

// LacksDescriptors reports whether an open or an accept failed for lack of file descriptors.
func LacksDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}
