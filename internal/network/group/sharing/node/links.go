package node

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// A link for direct delivery arrives at the group's port, which belongs to the child. The child knows it by the protocol that its
// TLS hello names, and passes the socket and the hello to the queue manager, which completes the handshake.
const (
	linkProtocol = "qmgrd-direct/1"
	linkSocket   = "links.sock"
	maxHello     = 16 << 10
	passLimit    = time.Second
)

var (
	errNoLinks = errors.New("direct delivery needs the embedded etcd")
	errPassed  = errors.New("the socket was passed to the queue manager")
)

// Links connects the queue managers of a group. Both ends have shown the group's key.
type Links interface {
	// DialLink connects to the member at an address.
	DialLink(ctx context.Context, address string) (net.Conn, error)
	// ServeLinks calls serve for each link and then closes it. It returns when ctx has ended and all calls have returned.
	ServeLinks(ctx context.Context, serve func(net.Conn)) error
}

func (c Config) linkTLS() (*tls.Config, error) {
	if c.External() {
		return nil, errNoLinks
	}
	settings, err := c.groupTLS()
	if err == nil {
		settings.NextProtos, settings.SessionTicketsDisabled, settings.DynamicRecordSizingDisabled = []string{linkProtocol}, true, true
	}
	return settings, err
}

// link closes without the alert of TLS, whose write could wait for a silent peer.
type link struct{ *tls.Conn }

func (l link) Close() error { return l.NetConn().Close() }

// DialLink implements Links.
func (f *failover) DialLink(ctx context.Context, address string) (net.Conn, error) {
	settings, err := f.config.linkTLS()
	if err != nil {
		return nil, err
	}
	conn, err := resolve.DialTLS(ctx, address, requestLimit, settings)
	if err != nil {
		return nil, err
	}
	return link{conn.(*tls.Conn)}, nil
}

// ServeLinks implements Links.
func (f *failover) ServeLinks(ctx context.Context, serve func(net.Conn)) error {
	settings, err := f.config.linkTLS()
	if err != nil {
		return err
	}
	_ = os.Remove(f.config.Path(linkSocket)) // left by a crash
	listener, err := paths.ListenUnix(f.config.Path(linkSocket))
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	var unproven handshakes
	wg.Go(func() { <-ctx.Done(); listener.Close() })
	for ctx.Err() == nil {
		socket, err := receiveSocket(listener.UnixListener)
		if err != nil {
			sharing.Sleep(ctx, superviseInterval)
			continue
		}
		conn := tls.Server(socket, settings)
		unproven.track(conn, http.StateNew)
		wg.Go(func() {
			defer socket.Close()
			limited, cancel := context.WithTimeout(ctx, requestLimit)
			err := conn.HandshakeContext(limited)
			cancel()
			if unproven.track(conn, http.StateActive); err == nil {
				serve(link{conn})
			}
		})
	}
	wg.Wait()
	return nil
}

// replayConn reads what the child has read before it reads the socket.
type replayConn struct {
	net.Conn
	in io.Reader
}

func (c replayConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func receiveSocket(listener *net.UnixListener) (net.Conn, error) {
	child, err := listener.AcceptUnix()
	if err != nil {
		return nil, err
	}
	defer child.Close()
	_ = child.SetDeadline(time.Now().Add(passLimit)) // the read reports a closed connection
	control := make([]byte, syscall.CmsgSpace(4))
	_, n, _, _, err := child.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return nil, err
	}
	var fds []int
	if messages, _ := syscall.ParseSocketControlMessage(control[:n]); len(messages) == 1 {
		fds, _ = syscall.ParseUnixRights(&messages[0])
	}
	if len(fds) == 0 {
		return nil, errors.New("the child passed no socket")
	}
	file := os.NewFile(uintptr(fds[0]), "link")
	defer file.Close()
	hello, err := io.ReadAll(io.LimitReader(child, maxHello))
	if err != nil {
		return nil, err
	}
	socket, err := net.FileConn(file)
	if err != nil {
		return nil, err
	}
	return replayConn{socket, io.MultiReader(bytes.NewReader(hello), socket)}, nil
}

// helloListener accepts connections that record their TLS hello.
type helloListener struct{ writeLimitListener }

func (l helloListener) Accept() (net.Conn, error) {
	c, err := l.writeLimitListener.Accept()
	if err != nil {
		return nil, err
	}
	return &helloConn{Conn: c, socket: c.(writeLimitConn).Conn.(syscall.Conn), recording: true}, nil
}

type helloConn struct {
	net.Conn
	socket            syscall.Conn
	hello             []byte
	recording, passed bool // change only during the handshake
}

func (c *helloConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.recording && len(c.hello) <= maxHello {
		c.hello = append(c.hello, p[:n]...)
	}
	return n, err
}

// Write keeps the child's alert from a socket that it has passed on.
func (c *helloConn) Write(p []byte) (int, error) {
	if c.passed {
		return 0, errPassed
	}
	return c.Conn.Write(p)
}

// passLinks is the GetConfigForClient hook of a server that accepts from a helloListener.
func (c Config) passLinks(info *tls.ClientHelloInfo) (*tls.Config, error) {
	conn := info.Conn.(*helloConn)
	hello := conn.hello
	if conn.hello, conn.recording = nil, false; !slices.Contains(info.SupportedProtos, linkProtocol) || len(hello) > maxHello {
		return nil, nil
	}
	conn.passed = true
	return nil, errors.Join(errPassed, c.passSocket(info.Context(), conn.socket, hello))
}

func (c Config) passSocket(ctx context.Context, socket syscall.Conn, hello []byte) error {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	parent, err := paths.DialUnix(ctx, c.Path(linkSocket))
	if err != nil {
		return err
	}
	defer parent.Close()
	_ = parent.SetDeadline(time.Now().Add(passLimit)) // the write reports a closed connection
	send := func(fd uintptr) {
		_, _, err = parent.(*net.UnixConn).WriteMsgUnix([]byte{0}, syscall.UnixRights(int(fd)), nil)
	}
	if closed := raw.Control(send); closed != nil || err != nil {
		return errors.Join(closed, err)
	}
	_, err = parent.Write(hello)
	return err
}
