// Package frame encodes and decodes what the two ends of a message channel exchange. docs/internals/protocol.md describes the
// format.
package frame

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/wire"
)

// LUWID identifies a batch. Zero means none.
type LUWID uint64

func (l LUWID) String() string { return fmt.Sprintf("%016X", uint64(l)) }

// Status codes that only message channels use.
const (
	CodeSequence     wire.Code = 4
	CodeDisconnect   wire.Code = 8 // DISCINT expired
	CodeBatchFailed  wire.Code = 17
	CodeSeqWrap      wire.Code = 21
	CodeInUse        wire.Code = 200
	CodeShortenBatch wire.Code = 201 // the batch was backed out; Number messages would have fitted
)

// Draining is the Number of a closing status whose sender still delivers the fast messages that are on their way.
const Draining = 1

// Frame is one transmission, reassembled from its segments.
type Frame struct {
	Type   wire.Type
	Flags  byte // wire.FlagConfirm, FlagError, FlagClose
	LUWID  LUWID
	Number int32     // the sequence number (0 for a fast message), or the value of a status
	Code   wire.Code // of a status
	Data   []byte    // MQXQH and message data, ping data, or the text of a status
	ID     *wire.ID  // of INITIAL_DATA
	// Header, in a message to be sent, is an MQXQH that precedes Data. It must fit the first segment.
	Header []byte
	// Encoding is the encoding of a received MQXQH.
	Encoding int32
}

// Len returns the length of a message with its MQXQH.
func (f *Frame) Len() int { return len(f.Header) + len(f.Data) }

// ErrMalformed is wrapped by every decoding error.
var ErrMalformed = errors.New("malformed data")

func malformed(format string, a ...any) error {
	return fmt.Errorf("%w: %s", ErrMalformed, fmt.Sprintf(format, a...))
}

const (
	sizeMSH = 20
	// maxControl limits frames other than messages. The largest is a ping with DATALEN(32768).
	maxControl = 33 << 10
	// flagCompressed is in the second flag byte of a segment.
	flagCompressed = 0x02
)
