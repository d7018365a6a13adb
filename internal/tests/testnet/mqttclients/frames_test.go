package mqttclients_test

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// The first bytes of frames.
const firstFragment, lastFragment, textFrame, binaryFrame, closeFrame, pingFrame = 0x02, 0x80, 0x81, 0x82, 0x88, 0x89

const (
	pageOrigin = "https://app.example.com"
	originsINI = "MQTT:\n WebSocketOrigins=" + pageOrigin + "\n"
)

// webSocket is a client's end, which sends a frame for each Write. It is written by hand, so that it can also break the rules.
type webSocket struct {
	net.Conn
	in     *bufio.Reader
	left   uint64 // of the current frame
	pongs  int
	status uint16 // of the server's close frame
}

// handshake leaves out a blank origin.
func handshake(origin string) string {
	if origin != "" {
		origin = "Origin: " + origin + "\r\n"
	}
	return "GET /mqtt HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: keep-alive, Upgrade\r\n" + origin +
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n"
}

func upgrade(nc net.Conn, request string) (*webSocket, error) {
	_ = nc.SetReadDeadline(time.Now().Add(testnet.Timeout)) // the read reports a closed socket
	_, _ = io.WriteString(nc, request)
	w := &webSocket{Conn: nc, in: bufio.NewReader(nc)}
	r, err := http.ReadResponse(w.in, nil)
	if err == nil && r.StatusCode != http.StatusSwitchingProtocols {
		body, failure := io.ReadAll(r.Body)
		err = errors.Join(fmt.Errorf("%s: %s", r.Status, strings.TrimSpace(string(body))), failure)
		nc.Close()
	}
	return w, err
}

func frameHeader(first byte, length uint64) []byte {
	b := []byte{first, 0x80 | byte(length)}
	if length > 0xffff {
		b = binary.BigEndian.AppendUint64([]byte{first, 0x80 | 127}, length)
	} else if length > 125 {
		b = binary.BigEndian.AppendUint16([]byte{first, 0x80 | 126}, uint16(length))
	}
	return append(b, 1, 2, 3, 4) // the mask
}

func frame(first byte, payload []byte) []byte {
	b := frameHeader(first, uint64(len(payload)))
	for i, c := range payload {
		b = append(b, c^byte(1+i%4))
	}
	return b
}

func (w *webSocket) Write(p []byte) (int, error) {
	_, err := w.Conn.Write(frame(binaryFrame, p))
	return len(p), err
}

func (w *webSocket) Read(p []byte) (int, error) {
	for w.left == 0 {
		if err := w.nextFrame(); err != nil {
			return 0, err
		}
	}
	n, err := w.in.Read(p[:min(uint64(len(p)), w.left)])
	w.left -= uint64(n)
	return n, err
}

// nextFrame reads the header of a binary frame, or a whole control frame.
func (w *webSocket) nextFrame() error {
	var header [2]byte
	_, err := io.ReadFull(w.in, header[:])
	switch length := uint16(header[1]); {
	case err != nil:
	case header[0] == closeFrame:
		if err = binary.Read(w.in, binary.BigEndian, &w.status); err == nil {
			err = io.EOF
		}
	case header[0] == pingFrame+1:
		w.pongs++
		_, err = w.in.Discard(int(length))
	case header[0] != binaryFrame:
		err = fmt.Errorf("the server has sent the frame %#x", header)
	case length == 127:
		err = binary.Read(w.in, binary.BigEndian, &w.left)
	case length == 126:
		err = binary.Read(w.in, binary.BigEndian, &length)
		fallthrough
	default:
		w.left = uint64(length)
	}
	return err
}

func (w *webSocket) CloseWrite() error { return w.Conn.(*net.TCPConn).CloseWrite() }

// writeFrames sends bytes that are already framed. It ignores errors, because the next read has one too.
func (c *client) writeFrames(b []byte) { _, _ = c.nc.(*webSocket).Conn.Write(b) }
