package direct

import (
	"encoding/binary"
	"errors"
	"time"
)

// The sizes of the messages, in bytes.
const (
	MaxUnit  = 1 << 20
	MaxFrame = 4 * MaxUnit

	// MaxEncoded bounds an encoded frame.
	MaxEncoded = MaxFrame + 1024

	lengthSize = 4
)

var errFrame = errors.New("the frame is malformed")

// Header says who sends a frame, and what the target must have seen before it delivers it.
type Header struct {
	ID             string
	Sender, Target string
	Run            string        // the process of the target that the frame is for
	Fence          int64         // the sender's
	Revision       int64         // covers everything that the sender has written to etcd
	Hold           time.Duration // how long the target may wait before it begins to deliver
}

// Message is a message of the shared transmission queue.
type Message struct{ Head, Body []byte }

// Size is the space that a message takes in a frame.
func Size(head, body int) int { return 2*lengthSize + head + body }

// Frame is the units of work that a target commits together. One without messages is a probe.
type Frame struct {
	Header
	Messages []Message
}

// Answer is the byte with which a target replies to a frame.
type Answer byte

// With any answer but Delivered, the target has delivered nothing of the frame.
const (
	Refused Answer = iota
	Delivered
	Busy // the target is working off messages that are ahead of the frame
)

// Append encodes a frame, after its length in four bytes.
func (f *Frame) Append(b []byte) []byte {
	start := len(b)
	b = append(b, make([]byte, lengthSize)...)
	for _, n := range [...]int64{f.Fence, f.Revision, int64(f.Hold)} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	for _, text := range [...]string{f.ID, f.Sender, f.Target, f.Run} {
		b = appendField(b, text)
	}
	for _, m := range f.Messages {
		b = appendField(appendField(b, m.Head), m.Body)
	}
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-lengthSize))
	return b
}

func appendField[T string | []byte](b []byte, field T) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(field))), field...)
}

// Decode reads a frame without its length. The messages refer to b.
func Decode(b []byte) (f Frame, err error) {
	if len(b) < 24 {
		return f, errFrame
	}
	number := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	f.Fence, f.Revision, f.Hold, b = number(0), number(1), time.Duration(number(2)), b[24:]
	field := func() (value []byte) {
		if len(b) < lengthSize || int64(binary.BigEndian.Uint32(b)) > int64(len(b)-lengthSize) {
			b, err = nil, errFrame
			return nil
		}
		end := lengthSize + int(binary.BigEndian.Uint32(b))
		value, b = b[lengthSize:end:end], b[end:]
		return value
	}
	f.ID, f.Sender, f.Target, f.Run = string(field()), string(field()), string(field()), string(field())
	for len(b) > 0 {
		f.Messages = append(f.Messages, Message{field(), field()})
	}
	if f.Hold < 0 || f.Hold > maxLimit {
		err = errFrame
	}
	return f, err
}
