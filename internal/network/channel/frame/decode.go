package frame

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/spool"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// Reader decodes frames. It allocates memory as data arrives, never on the strength of a length field.
type Reader struct {
	// MaxMessage is the length of the longest message accepted, with its MQXQH.
	MaxMessage int
	// Spiller, if set, holds a large message while it arrives. Reserve, if set, is called before it is loaded.
	Spiller store.Spiller
	Reserve func(n int) error
	// Await, if set, is called when the disk has no space for a spool, and returns once the spool may grow.
	Await func(*spool.Spool) error

	in *bufio.Reader
}

// NewReader returns a Reader that accepts no messages until MaxMessage is set.
func NewReader(r io.Reader) *Reader {
	return &Reader{in: bufio.NewReaderSize(r, wire.DefaultTransmission)}
}

// Read returns the next frame. The caller owns its data.
func (r *Reader) Read() (Frame, error) {
	h, part, err := r.segment()
	if err != nil {
		return Frame{}, err
	}
	if h.Flags&wire.FlagFirst == 0 {
		return Frame{}, malformed("%v lacks its first segment", h.Type)
	}
	size := 0 // of a compressed message once it is expanded
	if h.Type == wire.Message && h.Flags2&flagCompressed != 0 && len(part) >= sizeMSH {
		size = min(max(0, int(wordAt(&h, part, 4))), r.MaxMessage)
	}
	body := assembly{small: bytes.Clone(part), size: len(part)}
	defer func() { body.large.Free() }()
	if err := r.rest(&h, &body); err != nil {
		return Frame{}, err
	}
	if size = max(size, body.size); size > membudget.Large() && r.Reserve != nil {
		if err := r.Reserve(size); err != nil {
			return Frame{}, err
		}
	}
	whole, err := body.bytes()
	if err != nil {
		return Frame{}, err
	}
	return r.decode(&h, whole)
}

// rest reads the segments that follow the first.
func (r *Reader) rest(h *wire.Header, body *assembly) error {
	limit := maxControl
	if h.Type == wire.Message {
		limit = sizeMSH + r.MaxMessage
	}
	for h.Flags&wire.FlagLast == 0 && body.size <= limit {
		next, part, err := r.segment()
		if err != nil {
			return err
		}
		if next.Type != h.Type || next.Flags&wire.FlagFirst != 0 || len(part) == 0 {
			return malformed("%v lacks its last segment", h.Type)
		}
		body.add(part, r.Spiller)
		h.Flags |= next.Flags
		if body.large != nil && body.large.MustWait() && r.Await != nil {
			if err := r.Await(body.large); err != nil {
				return err
			}
		}
	}
	if body.size > limit {
		return malformed("%v is longer than %d bytes", h.Type, limit)
	}
	return nil
}

// assembly collects the segments of a frame, in a spool once they are large.
type assembly struct {
	size  int
	small []byte
	large *spool.Spool
}

func (a *assembly) add(part []byte, to store.Spiller) {
	if a.size += len(part); a.size <= membudget.Large() {
		a.small = append(a.small, part...)
		return
	}
	if a.large == nil {
		a.large = spool.New(to)
		a.large.Append(a.small)
		a.small = nil
	}
	a.large.Append(part)
}

func (a *assembly) bytes() ([]byte, error) {
	if a.large == nil {
		return a.small, nil
	}
	whole := make(fixedBuffer, 0, a.size)
	err := a.large.Drain(&whole)
	return whole, err
}

func wordAt(h *wire.Header, b []byte, i int) int32 {
	if h.Order == wire.Big {
		return int32(binary.BigEndian.Uint32(b[4*i:]))
	}
	return int32(binary.LittleEndian.Uint32(b[4*i:]))
}

// segment returns the next segment, which is valid until the next call.
func (r *Reader) segment() (wire.Header, []byte, error) {
	for need := 8; ; {
		b, err := r.in.Peek(need)
		if err != nil {
			return wire.Header{}, nil, err
		}
		h, body, size, whole, err := wire.CutSegment(b, wire.DefaultTransmission)
		if err != nil {
			return h, nil, malformed("%v", err)
		}
		if whole {
			_, err = r.in.Discard(size)
			return h, body, err
		}
		need = size
	}
}

func (r *Reader) decode(h *wire.Header, b []byte) (f Frame, err error) {
	f = Frame{Type: h.Type, Flags: h.Flags &^ wire.FlagWhole, LUWID: LUWID(binary.BigEndian.Uint64(h.LUWID[:])), Encoding: h.Encoding}
	word := func(i int) int32 { return wordAt(h, b, i) }
	switch t, n := h.Type, len(b); {
	case t == wire.InitialData:
		f.ID, err = decodeID(h, b)
	case t == wire.Message && n >= sizeMSH && string(b[:4]) == "MSH ":
		f.Number = word(1)
		f.Data, err = r.messageData(b[sizeMSH:], int(word(4)), h.Flags2&flagCompressed != 0)
	case t == wire.StatusData && n >= 12:
		f.Code, f.Number, f.Data = wire.Code(word(1)), word(2), b[12:]
	case t == wire.StatusData && n == 8:
		f.Code = wire.Code(word(1))
	case (t == wire.Resync || t == wire.Reset) && n == 8:
		f.Number = word(1)
	case t == wire.Ping && n >= 4:
		f.Data = b[4:]
	case t == wire.Heartbeat, t == wire.StatusData && n == 0:
	default:
		err = malformed("%v of %d bytes", t, n)
	}
	return f, err
}

func decodeID(h *wire.Header, b []byte) (*wire.ID, error) {
	codec, ok := h.Codec()
	if !ok {
		return nil, malformed("unsupported CCSID %d", h.CCSID)
	}
	_, id, err := wire.Decode(h.Type, b, codec)
	if err != nil {
		return nil, malformed("%v", err)
	}
	return id.(*wire.ID), nil
}

func (r *Reader) messageData(b []byte, length int, compressed bool) (_ []byte, err error) {
	if length < 0 || length > r.MaxMessage {
		return nil, malformed("message length %d is outside MAXMSGL(%d)", length, r.MaxMessage)
	}
	if compressed {
		if b, err = decompress(b, length); err != nil {
			return nil, malformed("%v", err)
		}
	}
	if len(b) != length {
		return nil, malformed("message has %d bytes, its header says %d", len(b), length)
	}
	return b, nil
}
