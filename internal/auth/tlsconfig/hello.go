package tlsconfig

import (
	"crypto/tls"
	"net"
	"slices"
)

// Hello undoes the edit of a ClientHello by which a TLS 1.3 suite is selected (preferSuite). If the server asks for
// another curve, crypto/tls reads a second ClientHello and requires it to equal the first.
type Hello struct {
	edited, original []uint16
	received         bool
}

// Watch wraps the configuration of one inbound connection.
func (h *Hello) Watch(config *tls.Config) *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		h.edited, h.original, h.received = hello.CipherSuites, slices.Clone(hello.CipherSuites), true
		return config.GetConfigForClient(hello)
	}}
}

// Restore must be called before each read from the connection.
func (h *Hello) Restore() {
	if h.edited != nil {
		copy(h.edited, h.original)
		h.edited, h.original = nil, nil
	}
}

// NewListener is tls.NewListener for the configurations of this package.
func NewListener(l net.Listener, config *tls.Config) net.Listener { return &listener{l, config} }

type listener struct {
	net.Listener
	config *tls.Config
}

func (l *listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := &helloConn{Conn: nc}
	return tls.Server(conn, conn.Watch(l.config)), nil
}

// HandshakeError returns why the handshake of a closed connection from NewListener failed. It is nil if the peer sent no
// ClientHello, as in a port check.
func HandshakeError(closed net.Conn) error {
	t, ok := closed.(*tls.Conn)
	if !ok {
		return nil
	}
	if below, ok := t.NetConn().(*helloConn); !ok || !below.received {
		return nil
	}
	return t.Handshake() // it repeats its first result
}

type helloConn struct {
	net.Conn
	Hello
}

func (c *helloConn) Read(p []byte) (int, error) {
	c.Restore()
	return c.Conn.Read(p)
}

// NetConn returns the underlying connection, as tls.Conn does.
func (c *helloConn) NetConn() net.Conn { return c.Conn }
