package websocket

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"

	"github.com/coder/websocket"

	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// Stream is the data of a connection's binary messages, without their boundaries. One goroutine may read while another writes.
type Stream struct {
	socket io.ReadWriteCloser
	conn   *websocket.Conn
	ending atomic.Bool // the socket's owner will close it

	// These belong to the goroutine that reads.
	in      frames
	message io.Reader // nil between messages
	err     error
	status  websocket.StatusCode // for the close frame
}

// Read waits for one byte, and then returns all data that has arrived. So publications in separate frames can share a commit.
// Its error is a *packet.Error or that of the socket. A close frame gives io.EOF.
func (s *Stream) Read(p []byte) (n int, err error) {
	for n < len(p) && s.err == nil && (n == 0 || s.HasData()) {
		got, err := s.readMessage(p[n:min(n+max(s.in.ready, 1), len(p))]) // the library waits until it has filled the slice
		if err != nil {
			s.err = s.explain(err)
			break
		}
		n, s.in.ready = n+got, s.in.ready-got
	}
	if n > 0 {
		return n, nil
	}
	return 0, s.err
}

// HasData reports whether data has arrived that Read has yet to return.
func (s *Stream) HasData() bool { return s.in.ready > 0 }

// readMessage returns 0 at the end of a message.
func (s *Stream) readMessage(p []byte) (int, error) {
	if s.message == nil {
		kind, message, err := s.conn.Reader(context.Background()) // a context that can end would cost a callback for each frame
		if err != nil {
			return 0, err
		}
		if kind != websocket.MessageBinary {
			s.status = websocket.StatusUnsupportedData
			return 0, violation("it has sent a WebSocket text frame, but MQTT needs binary ones")
		}
		s.message = message
	}
	n, err := s.message.Read(p)
	if err == io.EOF {
		s.message, err = nil, nil
	}
	return n, err
}

// explain replaces the library's error with its cause.
func (s *Stream) explain(err error) error {
	_, ofSocket := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, context.DeadlineExceeded): // a control frame or its reply has taken too long
		return os.ErrDeadlineExceeded
	case s.in.failed:
		if isReport(s.in.err) {
			s.status = websocket.StatusMessageTooBig
		}
		return s.in.err
	case websocket.CloseStatus(err) != -1:
		return io.EOF
	case ofSocket, isReport(err), errors.Is(err, net.ErrClosed):
		return err
	}
	s.status = websocket.StatusProtocolError
	return violation("its WebSocket frames are not valid: %v", err)
}

func isReport(err error) bool {
	_, ok := errors.AsType[*packet.Error](err)
	return ok
}

// Write sends p as one frame.
func (s *Stream) Write(p []byte) (int, error) {
	if err := s.conn.Write(context.Background(), websocket.MessageBinary, p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// End sends the close frame. It does not wait for the client's, and leaves the socket open. No Read or Write may be in progress.
func (s *Stream) End() {
	if s.in.failed && s.in.err == io.EOF { // the client has vanished, and could not reply
		s.release()
		return
	}
	s.ending.Store(true)
	s.in.unread, s.in.err = nil, net.ErrClosed
	_ = s.conn.Close(s.status, "") // the client may have gone
}

// release is End without a close frame. Both remove the library's finalizer, which would keep the connection in memory.
func (s *Stream) release() {
	s.ending.Store(true)
	_ = s.conn.CloseNow() // it fails if the connection has been closed before
}
