package socketbuffers

import (
	"crypto/tls"
	"net"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/wire/coalesce"
)

func TestOnlyTheFirstOpenSocketsMayGrow(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var p pool
	add := func(wantFixed bool) net.Conn {
		t.Helper()
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		p.bound(tls.Server(&coalesce.Conn{Conn: c}, nil), 2*limitPerGrowing)
		raw, _ := c.(*net.TCPConn).SyscallConn()
		var size int
		_ = raw.Control(func(fd uintptr) { size, _ = syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF) })
		if fixed := size == 2*minFixed; fixed != wantFixed {
			t.Errorf("the send buffer has %d bytes", size)
		}
		return c
	}
	first := add(false)
	add(false)
	add(true)
	first.Close()
	add(false)
	add(true)
}
