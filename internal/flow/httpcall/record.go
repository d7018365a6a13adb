package httpcall

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// RecordFormat is the Format of a message that holds a Record. docs/format/aggregation.md describes it.
const RecordFormat = objdef.HTTPRequestFormat

const (
	recordVersion = 1
	maxFields     = maxHeaderBytes / 4
	maxSeconds    = 1 << 31
)

var errDamaged = errors.New("the record of an HTTP request is damaged")

// Never is the Deadline of a request whose aggregation has no timeout.
const Never = 1 << 53

// Record is a request that waits on its queue.
type Record struct {
	Request
	Deadline int64 // of its aggregation, in Unix milliseconds; 0 if it belongs to none
}

// NodeID is the CorrelId of a node's requests. Its first half stands for the flow, and its second for the node.
func NodeID(flow, node string) (id mqi.ID) {
	ofFlow, ofNode := sha256.Sum256([]byte(flow)), sha256.Sum256([]byte(node))
	copy(id[:], ofFlow[:len(id)/2])
	copy(id[len(id)/2:], ofNode[:])
	return id
}

// FlowID is what the NodeIDs of one flow have in common.
func FlowID(node mqi.ID) mqi.ID {
	clear(node[len(node)/2:])
	return node
}

// Encode returns the stored form. It has no spare room, because the store's cache keeps the slice.
func (r *Record) Encode() []byte {
	data := append(make([]byte, 0, 512), recordVersion)
	data = binary.AppendUvarint(data, uint64(r.Deadline))
	data = binary.AppendUvarint(data, uint64(r.Timeout/time.Second))
	data = appendText(appendText(data, r.Method), r.URL)
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		for _, value := range r.Header[name] {
			data = appendText(appendText(data, name), value)
		}
	}
	return slices.Concat(appendText(data, ""), r.Body)
}

func appendText(data []byte, text string) []byte {
	return append(binary.AppendUvarint(data, uint64(len(text))), text...)
}

// DecodeRecord reads a stored request, and checks its method and headers again. The Body is a part of data.
func DecodeRecord(format string, data []byte) (*Record, error) {
	switch {
	case format != RecordFormat || len(data) == 0:
		return nil, errors.New("the message is not the record of an HTTP request")
	case data[0] != recordVersion:
		return nil, fmt.Errorf("the record of an HTTP request has the unknown version %d", data[0])
	}
	in := &reader{rest: data[1:]}
	r := &Record{Deadline: int64(in.number(1 << 62))}
	r.Timeout = time.Duration(in.number(maxSeconds)) * time.Second
	r.Method, r.URL, r.Header = in.text(), in.text(), http.Header{}
	for count, name := 0, in.text(); name != ""; count, name = count+1, in.text() {
		if count > maxFields || addHeader(r.Header, name, in.text()) != nil {
			return nil, errDamaged
		}
	}
	if in.failed || !slices.Contains(methods, r.Method) {
		return nil, errDamaged
	}
	r.Body = in.rest
	return r, nil
}

// DeadlineLength is how much of a record DeadlineOf needs.
const DeadlineLength = 1 + binary.MaxVarintLen64

// DeadlineOf returns the deadline in the first bytes of a record. It is zero if there is none, or if the record is damaged.
func DeadlineOf(data []byte) time.Time {
	if len(data) == 0 || data[0] != recordVersion {
		return time.Time{}
	}
	if millis := (&reader{rest: data[1:]}).number(1 << 62); millis != 0 && millis != Never {
		return time.UnixMilli(int64(millis))
	}
	return time.Time{}
}

// reader returns zero values once it has failed.
type reader struct {
	rest   []byte
	failed bool
}

func (r *reader) number(limit uint64) uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || n > limit {
		r.rest, r.failed = nil, true
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *reader) text() string {
	length := r.number(maxHeaderBytes)
	if length > uint64(len(r.rest)) {
		r.rest, r.failed = nil, true
		return ""
	}
	text := string(r.rest[:length])
	r.rest = r.rest[length:]
	return text
}
