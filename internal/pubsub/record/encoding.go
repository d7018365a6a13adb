package record

import (
	"encoding/binary"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// The encodings are described in docs/format/distributed-pubsub.md.

const (
	versionFormat = 1
	maxOrigin     = 48
	maxStamp      = 1 << 62 // leaves room to count on
	fixedSize     = 17 + len(mqi.ID{})
)

// packFlags puts the first flag in the lowest bit.
func packFlags(flags ...bool) (b byte) {
	for i, set := range flags {
		if set {
			b |= 1 << i
		}
	}
	return b
}

// AppendTo appends the version, which may be nil, to an encoded message header.
func (v *Version) AppendTo(head []byte) []byte {
	if v == nil {
		return head
	}
	replayed := v.Replayed
	if len(replayed) == 0 {
		replayed = []Mark{{}}
	}
	head = append(head, versionFormat, packFlags(v.Informed, v.Cleared), byte(len(v.Earlier)))
	for _, m := range slices.Concat([]Mark{v.Mark, replayed[0]}, v.Earlier, replayed[1:]) {
		head = binary.AppendUvarint(objdef.AppendText(head, m.Origin), uint64(m.Stamp))
	}
	return head
}

// VersionIn returns the version after a valid encoded message header, or nil if there is none that this release can read.
func VersionIn(head []byte) *Version { return decodeVersion(msghead.Extension(head)) }

func decodeVersion(b []byte) *Version {
	if len(b) < 3 || b[0] != versionFormat || b[2] > maxEarlier {
		return nil
	}
	v, required := &Version{Informed: b[1]&1 != 0, Cleared: b[1]&2 != 0}, 2+int(b[2])
	b = b[3:]
	for i := 0; i < required || len(b) > 0 && len(v.Replayed) < maxReplayed; i++ {
		origin, rest, ok := objdef.TakeText(b)
		stamp, n := binary.Uvarint(rest)
		if !ok || n <= 0 || len(origin) > maxOrigin || stamp >= maxStamp {
			return nil
		}
		b = rest[n:]
		switch m := (Mark{origin, int64(stamp)}); {
		case i == 0:
			v.Mark = m
		case i > 1 && i < required:
			v.Earlier = append(v.Earlier, m)
		case m != Mark{}:
			v.Replayed = append(v.Replayed, m)
		}
	}
	return v
}

// Encode appends the stored form of the record.
func (r *Record) Encode(b []byte) []byte {
	b = append(b, packFlags(r.Body, r.Local, r.Doubtful))
	b = binary.LittleEndian.AppendUint64(b, r.Serial)
	b = binary.LittleEndian.AppendUint64(b, uint64(r.Put.Nanos))
	return r.Version.AppendTo(append(b, r.Put.MsgID[:]...))
}

// Decode returns nil if b is not what Encode appends.
func Decode(b []byte) *Record {
	v := decodeVersion(b[min(len(b), fixedSize):])
	if v == nil {
		return nil
	}
	return &Record{Version: *v, Body: b[0]&1 != 0, Local: b[0]&2 != 0, Doubtful: b[0]&4 != 0, Serial: binary.LittleEndian.Uint64(b[1:]),
		Put: Put{int64(binary.LittleEndian.Uint64(b[9:])), mqi.ID(b[17:fixedSize])}}
}
