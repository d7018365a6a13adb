package codec

import (
	"encoding/binary"
	"io"
)

// Protocol headers.
const (
	HeaderAMQP = "AMQP\x00\x01\x00\x00"
	HeaderSASL = "AMQP\x03\x01\x00\x00"
)

// Frame types.
const (
	FrameAMQP = 0
	FrameSASL = 1
)

const (
	// MinFrameSize is the frame size that every peer must accept.
	MinFrameSize = 512
	// FrameHeaderSize is the size of an empty frame.
	FrameHeaderSize = 8

	// The read buffer grows while reads fill it, and shrinks when they do not.
	minBuffer = 1 << 10
	maxBuffer = 256 << 10
)

// Frame is one frame. Its slices are valid until the next read.
type Frame struct {
	Type    byte
	Channel uint16
	Body    Value // nil in an empty frame
	Payload []byte
}

// AppendFrame appends an encoded frame to dst.
func AppendFrame(dst []byte, f Frame) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(FrameHeaderSize+len(f.Body)+len(f.Payload)))
	dst = binary.BigEndian.AppendUint16(append(dst, FrameHeaderSize/4, f.Type), f.Channel)
	return append(append(dst, f.Body...), f.Payload...)
}

// Reader reads protocol headers and frames.
type Reader struct {
	Source   io.Reader
	MaxFrame uint32

	buffer   []byte
	unread   []byte // the end of buffer's content
	lastRead int    // bytes in the buffer after the last read
}

// Header reads a protocol header.
func (r *Reader) Header() (string, error) {
	if err := r.fill(len(HeaderAMQP)); err != nil {
		return "", err
	}
	header := string(r.unread[:len(HeaderAMQP)])
	r.unread = r.unread[len(HeaderAMQP):]
	return header, nil
}

// HasFrame reports whether Next will return without reading from the source.
func (r *Reader) HasFrame() bool {
	return len(r.unread) >= FrameHeaderSize && uint64(binary.BigEndian.Uint32(r.unread)) <= uint64(len(r.unread))
}

// HasUnread reports whether anything is buffered.
func (r *Reader) HasUnread() bool { return len(r.unread) > 0 }

// Next reads a frame. It checks the declared size before it reads the content.
func (r *Reader) Next() (f Frame, err error) {
	if err := r.fill(FrameHeaderSize); err != nil {
		return f, err
	}
	size, offset := binary.BigEndian.Uint32(r.unread), 4*uint32(r.unread[4])
	switch {
	case size > r.MaxFrame:
		return f, Errorf(FramingError, "a frame of %d bytes exceeds the maximum of %d", size, r.MaxFrame)
	case offset < FrameHeaderSize || offset > size:
		return f, Errorf(FramingError, "a frame of %d bytes cannot have its body at offset %d", size, offset)
	}
	if err := r.fill(int(size)); err != nil {
		return f, err
	}
	b := r.unread[:size]
	r.unread = r.unread[size:]
	f.Type, f.Channel = b[5], binary.BigEndian.Uint16(b[6:])
	if offset < size {
		f.Body, f.Payload, err = Parse(b[offset:])
	}
	return f, err
}

// fill reads until n bytes are unread.
func (r *Reader) fill(n int) error {
	if len(r.unread) >= n {
		return nil
	}
	size := len(r.buffer)
	if r.lastRead == size {
		size = min(4*size, maxBuffer)
	} else if r.lastRead < size/16 {
		size /= 4
	}
	if size = max(size, n, minBuffer); size != len(r.buffer) {
		r.buffer = make([]byte, size)
	}
	kept := copy(r.buffer, r.unread)
	read, err := io.ReadAtLeast(r.Source, r.buffer[kept:], n-kept)
	r.lastRead = kept + read
	r.unread = r.buffer[:r.lastRead]
	return err
}
