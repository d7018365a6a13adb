package websocket

import (
	"encoding/binary"
	"io"

	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// The buffer follows the traffic, so that an idle connection holds little.
const (
	minBuffer = 512
	maxBuffer = 64 << 10
)

// The parts of a frame's header, from RFC 6455, section 5.2.
const (
	maxFrameHeader     = 14
	controlBit         = 0x08 // of the first byte
	maskBit            = 0x80 // of the second
	length16, length64 = 126, 127
)

// frames buffers the socket for the library, and follows the lengths of the frames. The library tells neither how long a frame is
// nor how much it can return without waiting.
type frames struct {
	socket io.Reader
	max    int // of a frame's payload

	buf      []byte
	unread   []byte
	lastRead int
	err      error // follows unread
	failed   bool  // Read has returned err

	header    [maxFrameHeader]byte
	headerLen int
	left      int  // of the last frame's payload
	isData    bool // that frame is not a control frame
	ready     int  // bytes of data that have arrived, and that the stream has yet to return
}

func (f *frames) Read(p []byte) (int, error) {
	for len(f.unread) == 0 {
		if f.failed = f.err != nil; f.failed {
			return 0, f.err
		}
		f.fill()
	}
	n := copy(p, f.unread)
	f.unread = f.unread[n:]
	return n, nil
}

func (f *frames) fill() {
	size := len(f.buf)
	if f.lastRead == size {
		size *= 4
	} else if f.lastRead < size/32 {
		size /= 4
	}
	if size = min(max(size, minBuffer), maxBuffer); size != len(f.buf) {
		f.buf = make([]byte, size)
	}
	f.unread = nil // an empty slice would keep the earlier buffer during the wait
	f.lastRead, f.err = f.socket.Read(f.buf)
	f.add(f.buf[:f.lastRead])
}

// add makes input available, up to the header of a frame that is too long.
func (f *frames) add(input []byte) {
	f.unread = input
	for at := 0; at < len(input); {
		if n := min(f.left, len(input)-at); n > 0 {
			if f.isData {
				f.ready += n
			}
			f.left, at = f.left-n, at+n
			continue
		}
		f.header[f.headerLen] = input[at]
		f.headerLen, at = f.headerLen+1, at+1
		length, complete := payloadLength(f.header[:f.headerLen])
		if !complete {
			continue
		}
		if length > uint64(f.max) {
			f.unread = input[:max(at-f.headerLen, 0)]
			f.err = packet.Errorf(packet.TooLarge, "its WebSocket frame of %d bytes exceeds the limit of %d", length, f.max)
			return
		}
		f.headerLen, f.left, f.isData = 0, int(length), f.header[0]&controlBit == 0
	}
}

// payloadLength returns what a header declares, once that is complete.
func payloadLength(header []byte) (length uint64, complete bool) {
	if len(header) < 2 {
		return 0, false
	}
	extended := len(header) - 2
	if header[1]&maskBit != 0 {
		extended -= 4
	}
	switch short := header[1] &^ maskBit; {
	case short == length16 && extended == 2:
		return uint64(binary.BigEndian.Uint16(header[2:])), true
	case short == length64 && extended == 8:
		return binary.BigEndian.Uint64(header[2:]), true
	default:
		return uint64(short), short < length16 && extended == 0
	}
}
