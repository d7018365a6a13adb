//go:build !linux

package direct

import "net"

// Unsent returns 0: only Linux tells how many written bytes the kernel has yet to send.
func Unsent(net.Conn) int { return 0 }
