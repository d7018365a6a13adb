package agent

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
)

// The protocol between the library and the agent is private, and libmqm/src/library.h is its other half. Numbers have
// 32 bits and the machine's byte order.
//
// On the control socket, the library sends protocolVersion, the agent's generation and the program's process ID, and the agent
// replies with its own version. Each later message passes a stream socket: a channel, which carries one call at a time.
//
//	request: verb, connection handle, thread, argument count, maxArguments × (room, length), the bytes of each argument
//	frame:   kind, completion code, reason, message length, write count, and for each write: argument, length, bytes
//
// An argument is an area of the program's memory, of which a write may replace the first room bytes. Room is -1 if the argument
// is absent. Each verb has its arguments in a fixed order, and the areas that a structure points to follow it.
const (
	protocolVersion = 1
	maxArguments    = 16
	maxRequest      = 128 << 20 // MAX_REQUEST_LENGTH in library.h
	// channelBuffer is the size of a channel's read and write buffers, and maxKept that of the largest request buffer it reuses.
	channelBuffer = 16 << 10
	maxKept       = 256 << 10
)

type verb int32

const (
	verbConn verb = iota + 1
	verbDisc
	verbOpen
	verbClose
	verbPut
	verbPut1
	verbGet
	verbInq
	verbSet
	verbBegin
	verbCmit
	verbBack
	verbSub
	verbSubRq
	verbStat
	verbCB
	verbCtl
	verbDispatch // from the callback thread that the library creates after MQOP_START
	verbCrtMH    // this verb and the rest use message handles
	verbDltMH
	verbSetMP
	verbInqMP
	verbDltMP
	verbMHBuf
	verbBufMH
)

// Kinds of frames.
const (
	frameResult   = iota // ends the call
	frameCallback        // runs a callback, after which the library returns the MQCBC
	frameIfLost          // is a callback for the library to run if the agent dies during this call
	frameStarted         // lets MQOP_START return
)

var (
	native     = binary.NativeEndian
	errRequest = errors.New("malformed request")
)

func intAt(b []byte, index int) int32 { return int32(native.Uint32(b[4*index:])) }

func appendInts(b []byte, numbers ...int32) []byte {
	for _, n := range numbers {
		b = native.AppendUint32(b, uint32(n))
	}
	return b
}

// write replaces the start of an argument.
type write struct {
	index int32
	data  []byte
}

type channel struct {
	in      *bufio.Reader
	out     *bufio.Writer
	header  [4 * (4 + 2*maxArguments)]byte
	data    []byte
	request request
}

func newChannel(socket io.ReadWriter) *channel {
	return &channel{in: bufio.NewReaderSize(socket, channelBuffer), out: bufio.NewWriterSize(socket, channelBuffer)}
}

// readRequest returns the next request. It and its arguments are valid until sendResult.
func (ch *channel) readRequest() (*request, error) {
	h, r := ch.header[:], &ch.request
	if _, err := io.ReadFull(ch.in, h); err != nil {
		return nil, err
	}
	r.channel, r.ctx = ch, context.Background()
	r.verb, r.hconn, r.thread, r.count = verb(intAt(h, 0)), intAt(h, 1), thread(intAt(h, 2)), int(intAt(h, 3))
	if r.verb < verbConn || r.verb > verbBufMH || r.thread == 0 || r.count < 0 || r.count > maxArguments {
		return nil, errRequest
	}
	sizes, total := h[16:], 0
	for i := range r.count {
		n := int(intAt(sizes, 2*i+1))
		if n < 0 || n > maxRequest-total {
			return nil, errRequest
		}
		total += n
	}
	data := slices.Grow(ch.data[:0], total)[:total]
	if total <= maxKept {
		ch.data = data
	}
	if _, err := io.ReadFull(ch.in, data); err != nil {
		return nil, err
	}
	for i := range r.count {
		room, n := int(intAt(sizes, 2*i)), intAt(sizes, 2*i+1)
		r.arguments[i] = argument{request: r, index: int32(i), present: room >= 0, room: max(room, 0), data: data[:n:n]}
		data = data[n:]
	}
	return r, nil
}

func (ch *channel) sendResult(r *request, result error) error {
	err := ch.send(frameResult, result, 0, r.writes)
	clear(r.writes)
	*r = request{writes: r.writes[:0]} // an idle channel holds no message
	return err
}

// send leaves it to Flush to report the writer's first error.
func (ch *channel) send(kind int32, result error, length int, writes []write) error {
	cc, rc := codes(result)
	ch.out.Write(appendInts(ch.out.AvailableBuffer(), kind, cc, rc, int32(length), int32(len(writes))))
	for _, w := range writes {
		ch.out.Write(appendInts(ch.out.AvailableBuffer(), w.index, int32(len(w.data))))
		ch.out.Write(w.data)
	}
	return ch.out.Flush()
}

// invocation is one call of a function of the program.
type invocation struct {
	function abi.Pointer
	context  abi.MQCBC
	md       abi.MQMD
	gmo      abi.MQGMO
	data     []byte
}

func (ch *channel) sendInvocation(kind int32, v *invocation) error {
	writes := []write{{0, native.AppendUint64(nil, uint64(v.function))}, {1, v.context.Bytes()}, {2, v.md.Bytes()}, {3, v.gmo.Bytes()}}
	if len(v.data) > 0 {
		writes = append(writes, write{4, v.data})
	}
	return ch.send(kind, nil, len(v.data), writes)
}

// invoke runs a callback on the thread that waits on this channel, and updates v.context.
func (ch *channel) invoke(v *invocation) error {
	if err := ch.sendInvocation(frameCallback, v); err != nil {
		return err
	}
	_, err := io.ReadFull(ch.in, v.context.Bytes())
	return err
}
