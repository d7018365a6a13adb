package ports

import (
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"
)

func (a *Activation) ports() (ports []int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.sockets {
		ports = append(ports, s.Addr().(*net.TCPAddr).Port)
	}
	return ports
}

// ShutDownSockets ends the TCP listeners and the connections of every protocol, as exec would, without needing the goroutines that
// own them. It spares the listeners from systemd and on Unix sockets, and the standard streams.
func (a *Activation) ShutDownSockets() {
	keepPorts := a.ports()
	for _, listeners := range []bool{true, false} { // so that no connection is accepted behind its back
		descriptors, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			descriptors, _ = os.ReadDir("/dev/fd") // otherwise exec closes them
		}
		for _, entry := range descriptors {
			if fd, _ := strconv.Atoi(entry.Name()); fd > syscall.Stderr && servesClients(fd, listeners, keepPorts) {
				_ = syscall.Shutdown(fd, syscall.SHUT_RDWR) // it may have been closed since
			}
		}
	}
}

func servesClients(fd int, listener bool, keepPorts []int) bool {
	kind, _ := syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_TYPE)
	listening, _ := syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_ACCEPTCONN)
	if kind != syscall.SOCK_STREAM || (listening != 0) != listener {
		return false
	}
	switch local, _ := syscall.Getsockname(fd); local := local.(type) {
	case *syscall.SockaddrInet4:
		return !listener || !slices.Contains(keepPorts, local.Port)
	case *syscall.SockaddrInet6:
		return !listener || !slices.Contains(keepPorts, local.Port)
	case *syscall.SockaddrUnix:
		return !listener && len(local.Name) > 1 // accepted on admin.sock
	}
	return false
}
