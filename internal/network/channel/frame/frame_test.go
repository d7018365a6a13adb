package frame

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"io"
	"testing"

	"github.com/qmgrd/qmgrd/internal/wire"
)

const testLimit = 10_000

func readFrame(b []byte) (Frame, error) {
	r := NewReader(bytes.NewReader(b))
	r.MaxMessage = testLimit
	return r.Read()
}

func roundTrip(t testing.TB, e Encoder, f Frame) []byte {
	t.Helper()
	encoded := e.Append(nil, &f)
	got, err := readFrame(encoded)
	if err != nil || got.Type != f.Type || got.Flags != f.Flags || got.LUWID != f.LUWID || got.Number != f.Number || got.Code != f.Code ||
		!bytes.Equal(got.Data, f.Data) {
		t.Fatalf("%v of %d bytes came back as %v of %d: %v", f.Type, len(f.Data), got.Type, len(got.Data), err)
	}
	return encoded
}

func TestMessagesCrossSegmentBoundaries(t *testing.T) {
	for _, n := range []int{0, 1999, 2000, 2001, 4020, 4021, testLimit} {
		roundTrip(t, Encoder{MaxSegment: wire.MinTransmission}, Frame{Type: wire.Message, Data: bytes.Repeat([]byte("abc"), n)[:n]})
	}
}

func TestCompressedDataCannotExceedTheLimit(t *testing.T) {
	encoded := Encoder{Level: zlib.BestCompression}.Append(nil, &Frame{Type: wire.Message, Data: make([]byte, 1<<20)})
	for _, declared := range []uint32{1 << 20, 100} {
		binary.LittleEndian.PutUint32(encoded[28+16:], declared)
		if _, err := readFrame(encoded); !errors.Is(err, ErrMalformed) {
			t.Errorf("declared length %d: %v", declared, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, seed := range []Frame{
		{Type: wire.InitialData, ID: &wire.ID{FAP: 12, Channel: "A.B"}},
		{Type: wire.Message, LUWID: 1, Number: 2, Data: bytes.Repeat([]byte("data"), 30)},
		{Type: wire.StatusData, Flags: wire.FlagClose, Code: CodeSequence, Number: 3, Data: []byte("why")},
		{Type: wire.Resync, LUWID: 4, Number: 5}, {Type: wire.Reset, Number: 1}, {Type: wire.Ping, Data: []byte("ping")}, {Type: wire.Heartbeat},
	} {
		f.Add(roundTrip(f, Encoder{MaxSegment: 100}, seed))
		f.Add(roundTrip(f, Encoder{Level: zlib.BestSpeed}, seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		switch got, err := readFrame(b); {
		case err == nil:
			roundTrip(t, Encoder{}, got)
		case !errors.Is(err, ErrMalformed) && !errors.Is(err, io.EOF):
			t.Errorf("unclassified error: %v", err)
		}
	})
}
