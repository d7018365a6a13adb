package ports

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// The segments of a connection are bounded in both directions, with a backlog or without: see maxSegment.
func TestSegmentsAreBounded(t *testing.T) {
	log := zerolog.Nop()
	g := obs.NewGroup(context.Background(), &log)
	defer g.Stop()
	h := NewListeners(g, &log, &Activation{})
	accepted := make(chan net.Conn, 2)
	h.Open(func(_ context.Context, _ string, l net.Listener) error {
		for {
			c, err := l.Accept()
			if err != nil {
				return nil
			}
			accepted <- c
		}
	})
	for name, backlog := range map[string]int{"ONE": 0, "TWO": 10} {
		addr, err := h.Start(name, "127.0.0.1:0", backlog)
		if err != nil {
			t.Fatal(err)
		}
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		s := <-accepted
		defer s.Close()
		for _, end := range []net.Conn{c, s} {
			if n := segment(t, end); n > maxSegment {
				t.Errorf("backlog %d: segments of %d bytes", backlog, n)
			}
		}
	}
}

func segment(t *testing.T, c net.Conn) (n int) {
	t.Helper()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var gerr error
	err = raw.Control(func(fd uintptr) { n, gerr = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG) })
	if err != nil || gerr != nil {
		t.Fatal(err, gerr)
	}
	return n
}

func TestActivationTakesThePortAsked(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	a := &Activation{sockets: []*activatedSocket{{TCPListener: l}}}
	defer a.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for _, other := range []string{"127.0.0.1:1", "10.1.1.1:" + port, ":0", "nonsense"} {
		if a.sockets[0].serves(other) {
			t.Errorf("%s would be given the socket", other)
		}
	}
	for _, addr := range []string{":" + port, "127.0.0.1:" + port} {
		lent, err := a.Listen(addr, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := a.Listen(l.Addr().String(), 0); err == nil {
			t.Error("the socket was lent twice at once")
		}
		lent.Close()
	}
}

// A listener whose gate is shut binds its port and answers nobody.
func TestListenersWaitForTheGate(t *testing.T) {
	var out bytes.Buffer
	log := obs.NewLogger(zerolog.SyncWriter(&out), zerolog.InfoLevel, "QM1", nil)
	g := obs.NewGroup(context.Background(), log)
	h := NewListeners(g, log, &Activation{})
	addr, err := h.Start("L", "127.0.0.1:0", 7)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := h.Start("L", "127.0.0.1:0", 0); err == nil {
		t.Error("one name was bound twice")
	}
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.SetReadDeadline(time.Now().Add(50 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("before the gate opened: %v", err)
	}
	h.Open(func(_ context.Context, name string, l net.Listener) error {
		in, err := l.Accept()
		if err != nil {
			return err
		}
		log.Info().Msgf("served by %s", name)
		return in.Close()
	})
	if err := c.SetReadDeadline(time.Now().Add(testTimeout)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection was left open")
	}
	if err := h.Stop("L"); err != nil {
		t.Fatal(err)
	}
	if err := h.Stop("L"); err == nil {
		t.Error("a listener was stopped twice")
	}
	if len(h.Bound()) != 0 {
		t.Errorf("still bound: %v", h.Bound())
	}
	g.Stop()
	if err := g.Wait(); err != nil {
		t.Error(err)
	}
	if !strings.Contains(out.String(), "served by L") {
		t.Errorf("the connection was not served: %s", out.String())
	}
}
