package aggr

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// Kind is the last qualifier of a storage queue's name.
type Kind string

// The storage queues. docs/format/aggregation.md describes their records.
const (
	ControlQueue Kind = "CONTROL"
	RequestQueue Kind = "REQUEST"
	ReplyQueue   Kind = "REPLY"
	UnknownQueue Kind = "UNKNOWN"
	TimeoutQueue Kind = "TIMEOUT"
)

// Kinds lists the storage queues.
var Kinds = [...]Kind{ControlQueue, RequestQueue, ReplyQueue, UnknownQueue, TimeoutQueue}

const (
	// QueuePrefix starts the name of every storage queue.
	QueuePrefix = objdef.AggregationPrefix
	// IndexedBytes is how much of a record Store.Added needs.
	IndexedBytes = 1024

	recordFormat  = "QMGDAGGR"
	recordVersion = 1
)

// QueueName returns the name of a storage queue for a QPREFIX, which may be empty.
func QueueName(prefix string, kind Kind) string {
	if prefix != "" {
		prefix += "."
	}
	return QueuePrefix + prefix + string(kind)
}

var (
	errDamaged = errors.New("BIP4430: an aggregation record is damaged")
	mdCoding   = mqi.Coding{Encoding: mqi.MQENC_NATIVE, CCSID: 1208}
)

// record is the body of a message on any storage queue. Each queue uses some of the fields.
type record struct {
	created, deadline, expect int64
	name, folder, domain      string
	source                    string // of a reply; it is stored in the descriptor
	replyID                   mqi.ID
	payload                   []byte // MQMD and data of a reply, or the Caller of a control record
}

// encode returns the stored form. It has no spare room, because the store's cache keeps the slice.
func (r *record) encode() []byte {
	b := append(make([]byte, 0, 256), recordVersion)
	for _, n := range []int64{r.created, r.deadline, r.expect} {
		b = binary.AppendVarint(b, n)
	}
	for _, s := range []string{r.name, r.folder, r.domain} {
		b = append(binary.AppendUvarint(b, uint64(len(s))), s...)
	}
	return slices.Concat(b, r.replyID[:], r.payload)
}

func decodeRecord(b []byte) (r record, err error) {
	if len(b) == 0 {
		return r, errDamaged
	}
	if b[0] != recordVersion {
		return r, fmt.Errorf("an aggregation record has version %d; this release reads version %d", b[0], recordVersion)
	}
	b = b[1:]
	for _, field := range []*int64{&r.created, &r.deadline, &r.expect} {
		n, width := binary.Varint(b)
		if width <= 0 {
			return r, errDamaged
		}
		*field, b = n, b[width:]
	}
	for _, field := range []*string{&r.name, &r.folder, &r.domain} {
		n, width := binary.Uvarint(b)
		if width <= 0 || n > uint64(len(b)-width) {
			return r, errDamaged
		}
		*field, b = string(b[width:width+int(n)]), b[width+int(n):]
	}
	if copy(r.replyID[:], b) < len(r.replyID) {
		return r, errDamaged
	}
	r.payload = b[len(r.replyID):]
	return r, nil
}

// Reply is a reply message. Its CorrelId is the reply identifier.
type Reply struct {
	MD     mqi.MD
	Data   []byte
	Domain string // parser of the body
	Folder string // set once the reply has been matched
	Source string // the input queue, whose NPMCLASS applies while the reply is stored

	Serial mover.Serial // of a message that has not been stored, for a move that keeps it
}

// Persistent reports whether the reply survives a restart.
func (r *Reply) Persistent() bool { return r.MD.Persistence != mqi.MQPER_NOT_PERSISTENT }

func (r *Reply) record(name string) (record, error) {
	md, err := mqi.AppendMD(nil, &r.MD, mdCoding)
	return record{name: name, folder: r.Folder, domain: r.Domain, source: r.Source, payload: append(md, r.Data...)}, err
}

func (r *record) reply() (Reply, error) {
	md, data, err := mqi.ParseMD(r.payload, mdCoding)
	if err != nil {
		return Reply{}, fmt.Errorf("%w: %v", errDamaged, err)
	}
	return Reply{MD: md, Data: data, Domain: r.domain, Folder: r.folder}, nil
}
