// Package websocket carries MQTT in WebSockets: the handshake, the origins that may connect, and frames as a stream of bytes.
// It has no deadlines of its own for data, and starts no goroutine for it.
package websocket

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/coder/websocket"

	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

const (
	// maxRequest leaves room for cookies, which a browser sends to every port of a host.
	maxRequest = 32 << 10
	// writeBuffer is the longest frame that takes one write. A longer one takes two, and is not copied beyond this length.
	writeBuffer = 4 << 10
)

// subprotocols are the names of MQTT. Clients of MQTT 3.1 use the second.
var subprotocols = []string{"mqtt", "mqttv3.1"}

// Begins reports whether a client's first byte is that of a handshake's GET. No MQTT packet can begin with it.
func Begins(first byte) bool { return first == 'G' }

// Accept answers a client's handshake. admit gets its origin, and refuses it with an error, which Accept returns.
// Any other error is a *packet.Error or that of the socket. The caller must End the stream.
func Accept(socket io.ReadWriteCloser, maxFrame int, admit func(origin string) error) (*Stream, error) {
	s := &Stream{socket: socket, in: frames{socket: socket, max: maxFrame}, status: websocket.StatusNormalClosure}
	w := &response{stream: s, header: http.Header{}}
	r, err := s.readRequest()
	if err != nil {
		return nil, w.refuse(http.StatusBadRequest, err)
	}
	if r.Header.Get("Upgrade") == "" {
		w.header.Set("Upgrade", "websocket")
		return nil, w.refuse(http.StatusUpgradeRequired, violation("its HTTP request asks for a page, but the port serves only MQTT"))
	}
	if err := admit(strings.Join(r.Header.Values("Origin"), ",")); err != nil {
		return nil, w.refuse(http.StatusForbidden, err)
	}
	// The library's own check of the origin always admits the request's Host.
	s.conn, err = websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: subprotocols, InsecureSkipVerify: true})
	if err != nil {
		return nil, w.refuse(w.status, violation("%.300v", err))
	}
	s.conn.SetReadLimit(-1) // a message is never in memory as a whole
	if offered := r.Header.Get("Sec-WebSocket-Protocol"); offered != "" && s.conn.Subprotocol() == "" {
		w.header = http.Header{}
		err = w.refuse(http.StatusBadRequest, violation("it offers the WebSocket subprotocol %.100q instead of mqtt", offered))
	} else {
		err = w.send("")
	}
	if err != nil {
		s.release()
		return nil, err
	}
	return s, nil
}

func violation(format string, a ...any) error {
	return packet.Errorf(packet.ProtocolError, format, a...)
}

// readRequest leaves what follows the request to the stream.
func (s *Stream) readRequest() (*http.Request, error) {
	limited := &requestReader{socket: s.socket, left: maxRequest}
	in := bufio.NewReader(limited)
	r, err := http.ReadRequest(in)
	switch {
	case err == nil:
		rest, _ := in.Peek(in.Buffered()) // that cannot fail
		s.in.add(bytes.Clone(rest))
		return r, nil
	case limited.err != nil:
		return nil, limited.err
	}
	return nil, violation("it has sent neither the CONNECT of MQTT nor a valid HTTP request") // err can quote a cookie
}

// requestReader limits a request, and keeps the error that net/http would report as a malformed line.
type requestReader struct {
	socket io.Reader
	left   int
	err    error
}

func (r *requestReader) Read(p []byte) (n int, err error) {
	if r.left == 0 {
		r.err = packet.Errorf(packet.TooLarge, "its WebSocket handshake exceeds the limit of %d bytes", maxRequest)
	}
	if r.err == nil {
		n, r.err = r.socket.Read(p[:min(len(p), r.left)])
		r.left -= n
	}
	return n, r.err
}

// response collects the library's answer to the handshake, and hands it the stream's socket.
type response struct {
	stream *Stream
	header http.Header
	status int
}

func (w *response) Header() http.Header    { return w.header }
func (w *response) WriteHeader(status int) { w.status = status }

// Write drops the text of the library's error, which refuse sends.
func (w *response) Write(p []byte) (int, error) { return len(p), nil }

func (w *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c := hijacked{stream: w.stream}
	return c, bufio.NewReadWriter(bufio.NewReaderSize(c, maxFrameHeader), bufio.NewWriterSize(c, writeBuffer)), nil
}

func (w *response) send(body string) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "HTTP/1.1 %d %s\r\n", w.status, http.StatusText(w.status))
	_ = w.header.Write(&b) // a buffer takes everything
	b.WriteString("\r\n" + body)
	_, err := w.stream.socket.Write(b.Bytes())
	return err
}

// refuse returns cause, and sends it to the client unless it is an error of the socket.
func (w *response) refuse(status int, cause error) error {
	if !isReport(cause) {
		return cause
	}
	body := "The MQTT channel has refused the client: " + cause.Error() + "\n"
	w.status = status
	w.header.Set("Connection", "close")
	w.header.Set("Content-Type", "text/plain; charset=utf-8")
	w.header.Set("X-Content-Type-Options", "nosniff")
	w.header.Set("Content-Length", fmt.Sprint(len(body)))
	_ = w.send(body) // the connection ends in any case
	return cause
}

// hijacked is the socket as the library sees it. That uses no other method of net.Conn.
type hijacked struct {
	net.Conn
	stream *Stream
}

func (c hijacked) Read(p []byte) (int, error)  { return c.stream.in.Read(p) }
func (c hijacked) Write(p []byte) (int, error) { return c.stream.socket.Write(p) }

// Close is called after the client's close frame, and to interrupt a control frame that takes too long.
func (c hijacked) Close() error {
	if c.stream.ending.Load() {
		return nil
	}
	return c.stream.socket.Close()
}
