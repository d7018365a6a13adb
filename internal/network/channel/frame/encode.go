package frame

import (
	"cmp"
	"encoding/binary"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// Encoder holds the negotiated settings for writing frames. The zero value suits the initial exchange.
type Encoder struct {
	MaxSegment int
	Level      int // zlib.BestSpeed, zlib.BestCompression, or 0 for no compression
}

// Append appends a frame as one or more segments.
func (e Encoder) Append(dst []byte, f *Frame) []byte {
	return e.Stream(dst, f, func(b []byte) []byte { return b })
}

// Stream is Append, but passes the buffer to a sink after each segment, and continues with the one that it returns.
func (e Encoder) Stream(dst []byte, f *Frame, sink wire.Sink) []byte {
	h := wire.Header{Order: wire.Little, Type: f.Type, Encoding: mqi.MQENC_NATIVE, CCSID: 819}
	binary.BigEndian.PutUint64(h.LUWID[:], uint64(f.LUWID))
	room := cmp.Or(e.MaxSegment, wire.DefaultTransmission) - h.Size()
	prefix, data := make([]byte, 0, sizeMSH), f.Data
	switch f.Type {
	case wire.InitialData:
		codec, _ := h.Codec()
		data = wire.Encode(nil, f.Type, wire.API{}, f.ID, codec, 0)
	case wire.Message:
		header := f.Header
		if packed := compress(header, data, e.Level); len(packed) < len(data) {
			header, data, h.Flags2 = nil, packed, flagCompressed
		}
		prefix = appendWords(append(prefix, "MSH "...), f.Number, int32(min(len(header)+len(data), room-sizeMSH)), 0, int32(f.Len()))
		prefix = append(prefix, header...)
	case wire.StatusData:
		prefix = appendWords(prefix, 12, int32(f.Code), f.Number)
	case wire.Resync, wire.Reset:
		prefix = appendWords(prefix, 8, f.Number)
	case wire.Ping:
		prefix = appendWords(prefix, int32(4+len(data)))
	}
	for h.Flags = f.Flags | wire.FlagFirst; ; h.Flags = f.Flags {
		n := min(len(data), room-len(prefix))
		if n == len(data) {
			h.Flags |= wire.FlagLast
		}
		dst = sink(append(append(h.Append(dst, len(prefix)+n), prefix...), data[:n]...))
		if prefix, data = nil, data[n:]; len(data) == 0 {
			return dst
		}
	}
}

func appendWords(dst []byte, words ...int32) []byte {
	for _, w := range words {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(w))
	}
	return dst
}
